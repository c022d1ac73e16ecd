/*
 * guard_process.c - run a command, and kill all its processes at a deadline.
 */
#include "raftctl/command/process/guard_process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/cli/use_agent.h"
#include "raftctl/command/process/descendants.h"
#include "raftctl/command/process/descriptors.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/time_units.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/standard_streams.h"

#define EXIT_OS 71
#define EXIT_WRAPPER 125
/*
 * Time from SIGTERM to SIGKILL for processes that the command left running.
 * This default applies if the command has no deadline.
 */
#define GRACE_NS (5 * SECOND_NS)
/*
 * The guard sends SIGKILL repeatedly, at growing intervals, until all processes
 * have ended.  This is necessary because new processes can be forked in the
 * meantime, and some processes cannot be killed immediately.
 */
#define KILL_MS_MIN 1	/* first interval */
#define KILL_MS_MAX 100 /* longest interval */

/* A message to the guard. */
struct guard_request {
	enum { REQUEST_DEADLINES, REQUEST_SIGNAL, REQUEST_START } kind;
	int sig;
	uint64_t term_ns, kill_ns;
};

/* A message from the guard. */
struct guard_report {
	enum guard_event event;
	int status;
	pid_t group;  /* of the command */
	bool is_idle; /* GUARD_ENDED: the guard waits for another command */
};

/* ---- the guard --------------------------------------------------------- */

struct guard_state {
	const struct guard_job *job; /* the first one */
	struct program_image *image;
	bool has_terminal;
	pid_t self, command;
	int fd, timer, signals;
	uint64_t term_ns, kill_ns;
	bool wait_for_all; /* wait for all processes that the command started */
	bool sigterm_sent; /* term_ns has passed, and SIGTERM was sent */
	/* a termination signal was forwarded to the command */
	bool end_requested;
	/* SIGTERM was sent to all processes, or to the command's group */
	bool has_sent_all_sigterm, has_sent_group_sigterm;
	bool is_terminating; /* the remaining processes are being terminated */
	bool is_killing;     /* all processes are being killed */
	bool has_ended;	     /* the command has ended */
	bool has_children;
	int status, kill_ms;
};

static bool
is_handler(const struct guard_state *w)
{
	return guard_is_handler(w->job->mode);
}

/* Return true if the guard can run another command after this one. */
static bool
is_reusable(const struct guard_state *w)
{
	return is_handler(w) && !w->has_children && w->fd >= 0;
}

static void
send_event(struct guard_state *w, enum guard_event event, int status)
{
	struct guard_report r = {event, status, w->command, is_reusable(w)};

	if (w->fd >= 0)
		(void)send(w->fd, &r, sizeof(r), MSG_NOSIGNAL);
}

/*
 * Send a signal to all descendants.  With SIGTERM, also send SIGCONT, so that
 * stopped processes can handle the SIGTERM.
 */
static void
signal_all(int sig)
{
	descendants_signal(getpid(), 0, sig);
	if (sig == SIGTERM)
		descendants_signal(getpid(), 0, SIGCONT);
}

/*
 * Send SIGTERM to the processes that have not got it yet.  A second one would
 * interrupt their cleanup.
 */
static void
send_first_sigterm(struct guard_state *w)
{
	if (w->has_sent_all_sigterm)
		return;
	w->has_sent_all_sigterm = true;
	descendants_signal(
	    getpid(), w->has_sent_group_sigterm ? w->command : 0, SIGTERM);
	signal_all(SIGCONT);
}

static void
signal_command(struct guard_state *w, int sig)
{
	if (is_handler(w) || w->has_ended) {
		signal_all(sig);
		return;
	}
	(void)kill(-w->command, sig);
	if (sig == SIGTERM) {
		w->has_sent_group_sigterm = true;
		(void)kill(-w->command, SIGCONT);
	}
}

static void
set_timer(const struct guard_state *w)
{
	uint64_t next = w->sigterm_sent ? GUARD_NEVER : w->term_ns;
	struct itimerspec its = {.it_interval = {0, 0}};

	if (!w->is_killing && w->kill_ns < next)
		next = w->kill_ns;
	if (next != GUARD_NEVER) {
		its.it_value.tv_sec = (time_t)(next / SECOND_NS);
		its.it_value.tv_nsec = (long)(next % SECOND_NS) + 1;
		if (its.it_value.tv_nsec >= (long)SECOND_NS)
			its.it_value.tv_nsec = (long)SECOND_NS - 1;
	}
	(void)timerfd_settime(w->timer, TFD_TIMER_ABSTIME, &its, NULL);
}

static void
check_deadlines(struct guard_state *w)
{
	uint64_t now = boot_ns();

	if (!w->sigterm_sent && now >= w->term_ns) {
		send_event(w, GUARD_TIME_UP, 0);
		/* A script exits at once, but the program that it has started
		 * needs the grace time, too. */
		w->sigterm_sent = w->wait_for_all = true;
		w->has_sent_all_sigterm = true;
		if (now < w->kill_ns)
			signal_all(SIGTERM);
	}
	if (now >= w->kill_ns)
		w->is_killing = true;
	set_timer(w);
}

/*
 * Set the time at which to kill the processes that the command left running.
 * These processes have already received SIGTERM.  Their grace period is the
 * time between the SIGTERM and SIGKILL deadlines, as when a lock is lost.
 */
static void
terminate_rest(struct guard_state *w)
{
	uint64_t grace_ns =
	    w->kill_ns != GUARD_NEVER ? w->kill_ns - w->term_ns : GRACE_NS;

	if (w->is_terminating || w->sigterm_sent)
		return;
	w->is_terminating = true;
	w->term_ns = GUARD_NEVER;
	if (boot_ns() + grace_ns < w->kill_ns)
		w->kill_ns = boot_ns() + grace_ns;
}

/*
 * Return true for a signal that asks for termination.  SIGHUP does not count
 * while a command other than a handler runs, because many daemons treat SIGHUP
 * as a request to reload their configuration.
 */
static bool
is_termination(const struct guard_state *w, int sig)
{
	return sig == SIGTERM || sig == SIGINT || sig == SIGQUIT ||
	       (sig == SIGHUP && (w->has_ended || is_handler(w)));
}

static void
handle_request(struct guard_state *w)
{
	struct guard_request o;
	ssize_t n = recv(w->fd, &o, sizeof(o), 0);

	if (n < 0 && errno == EINTR)
		return;
	if (n != (ssize_t)sizeof(o)) {
		/*
		 * The owner of the guard has died, and nothing renews the lock.
		 */
		w->is_killing = true;
		(void)close(w->fd);
		w->fd = -1;
	} else if (o.kind == REQUEST_SIGNAL && is_termination(w, o.sig) &&
		   w->has_ended) {
		signal_all(SIGTERM);
		terminate_rest(w);
	} else if (o.kind == REQUEST_SIGNAL) {
		w->end_requested = w->end_requested || is_termination(w, o.sig);
		w->has_sent_all_sigterm |= is_handler(w) && o.sig == SIGTERM;
		signal_command(w, o.sig);
	} else if (!(w->sigterm_sent || w->is_terminating) || o.kill_ns == 0) {
		w->term_ns = o.term_ns;
		w->kill_ns = o.kill_ns;
	}
}

static void
reap_children(struct guard_state *w)
{
	struct signalfd_siginfo info;
	int status;
	pid_t pid;

	(void)read(w->signals, &info, sizeof(info));
	while ((pid = waitpid(-1, &status, WNOHANG | WUNTRACED)) > 0) {
		if (pid != w->command)
			continue;
		if (WIFSTOPPED(status)) {
			send_event(w, GUARD_STOPPED, status);
			continue;
		}
		w->has_ended = true;
		w->status = status;
	}
	/* The guard adopts orphaned processes.  Therefore, if it has no
	 * children, it has no descendants at all. */
	w->has_children = pid == 0;
	if (!w->has_ended || !w->has_children)
		return;
	/* A job that has failed and a handler that was interrupted run again,
	 * and must not meet the processes of their last run. */
	if ((w->job->mode == GUARD_HANDLER && w->status != 0) ||
	    (is_handler(w) && w->end_requested))
		w->wait_for_all = w->end_requested = true;
	if (!w->wait_for_all)
		return;
	if (w->end_requested && !w->is_terminating) {
		send_first_sigterm(w);
		terminate_rest(w);
	}
	send_event(w,
	    w->is_terminating || w->sigterm_sent || w->is_killing
		? GUARD_TERMINATING
		: GUARD_COMMAND_EXITED,
	    w->status);
}

static bool
has_finished(const struct guard_state *w)
{
	return w->has_ended &&
	       (!w->has_children || (!w->wait_for_all && !w->is_killing));
}

/*
 * If w->is_killing is set, send SIGKILL to all descendants.  Return the timeout
 * for poll(2).
 */
static int
kill_all(struct guard_state *w)
{
	if (!w->is_killing)
		return -1;
	signal_all(SIGKILL);
	w->kill_ms = w->kill_ms == 0 ? KILL_MS_MIN : w->kill_ms * 2;
	if (w->kill_ms > KILL_MS_MAX)
		w->kill_ms = KILL_MS_MAX;
	return w->kill_ms;
}

/* Supervise the command's processes until all have ended. */
static void
run_guard_loop(struct guard_state *w)
{
	struct pollfd p[3];

	/* Check the deadlines even after the command has exited, because a
	 * guard that was suspended cannot tell whether the command exited in
	 * time. */
	for (check_deadlines(w); !has_finished(w); check_deadlines(w)) {
		p[0] = (struct pollfd){.fd = w->signals, .events = POLLIN};
		p[1] = (struct pollfd){.fd = w->timer, .events = POLLIN};
		p[2] = (struct pollfd){.fd = w->fd, .events = POLLIN};
		if (poll(p, 3, kill_all(w)) < 0)
			continue;
		if (p[0].revents != 0)
			reap_children(w);
		if (p[2].revents != 0)
			handle_request(w);
	}
}

/* ---- the command ------------------------------------------------------- */

/*
 * Execute the command in the child process, and return an exit status if that
 * fails.  NOTE: the child shares the guard's memory until then.
 */
static int
exec_command(void *ctx)
{
	const struct guard_state *w = ctx;

	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != w->self)
		return EXIT_WRAPPER;
	(void)setpgid(0, 0);
	/* tcsetpgrp() does not stop this background process, because SIGTTOU is
	 * blocked. */
	if (w->has_terminal)
		(void)tcsetpgrp(STDIN_FILENO, getpid());
	if (w->job->in >= 0)
		(void)dup2(w->job->in, STDIN_FILENO);
	child_restore();
	return image_execute(w->image) == ENOENT ? 127 : 126;
}

/* Start the child, as posix_spawn(3) does: fork(2) takes twice as long. */
static pid_t
spawn_command(struct guard_state *w)
{
#ifdef SANITIZED /* sanitizers do not know the child's stack */
	const pid_t pid = fork();

	if (pid == 0)
		_exit(exec_command(w));
	if (pid > 0)
		(void)setpgid(pid, pid);
	return pid;
#else
	return clone(exec_command, image_stack(w->image),
	    CLONE_VM | CLONE_VFORK | SIGCHLD, w);
#endif
}

static void
run_command(struct guard_state *w)
{
	/* After a stall, another client may have the lock or the job. */
	if (boot_ns() >= w->term_ns) {
		send_event(w, GUARD_TIME_UP, 0);
		w->status = W_EXITCODE(0, SIGTERM);
		w->has_children = false;
		return;
	}
	w->command = spawn_command(w);
	if (w->command < 0) {
		w->image->error = errno;
		w->status = W_EXITCODE(EXIT_OS, 0);
		w->has_children = false;
		return;
	}
	if (!is_handler(w))
		descriptors_close_others(
		    (int[]){w->fd, w->timer, w->signals}, 3);
	run_guard_loop(w);
}

/* Wait for the next command.  Return false if the guard was closed. */
static bool
await_command(struct guard_state *w, const struct guard_state *first)
{
	struct guard_request o = {.kind = REQUEST_SIGNAL};

	/* Skip requests that were meant for the last command. */
	while (o.kind != REQUEST_START)
		if (recv(w->fd, &o, sizeof(o), 0) != (ssize_t)sizeof(o))
			return false;
	*w = *first;
	w->term_ns = o.term_ns;
	w->kill_ns = o.kill_ns;
	return true;
}

/* ---- start of the guard ----------------------------------------------- */

/*
 * Set up the calling process, which is the guard or the guard's parent.  Adopt
 * orphaned descendants.  Change the process name, so that `killall raftctl`
 * does not match.  Start a new process group, to avoid signals sent to
 * raftctl's process group.
 */
static void
init_guard_process(void)
{
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	(void)prctl(PR_SET_NAME, GUARD_NAME);
	(void)setpgid(0, 0);
}

/* Run the guard.  Does not return. */
static void
run_guard(struct guard_state *first)
{
	struct guard_state w;
	sigset_t child;

	init_guard_process();
	/* Each guard must see the end of its socket when the owner dies. */
	if (is_handler(first))
		descriptors_close_private(
		    (int[]){first->fd, first->job->in}, 2);
	(void)sigemptyset(&child);
	(void)sigaddset(&child, SIGCHLD);
	first->self = getpid();
	first->signals = signalfd(-1, &child, SFD_CLOEXEC);
	first->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
	if (first->signals < 0 || first->timer < 0) {
		first->image->error = errno;
		_exit(EXIT_OS);
	}
	w = *first;
	do {
		run_command(&w);
		send_event(&w, GUARD_ENDED, w.status);
	} while (is_reusable(&w) && await_command(&w, first));
	_exit(0);
}

/*
 * Run the parent process of the guard.  If the guard is killed, kill the
 * command's remaining processes.  Keep w->fd open until they have exited,
 * because raftctl waits for that descriptor to close.  Does not return.
 */
static void
run_outer_guard(struct guard_state *w)
{
	int status = 0, ms = KILL_MS_MIN;
	pid_t guard, pid;

	init_guard_process();
	guard = fork();
	if (guard == 0)
		run_guard(w);
	if (guard < 0)
		w->image->error = errno;
	descriptors_close_others(&w->fd, 1);
	while (guard > 0 && waitpid(guard, &status, 0) < 0 && errno == EINTR)
		continue;
	if (guard < 0 || (WIFEXITED(status) && WEXITSTATUS(status) == 0))
		_exit(0);
	for (;;) {
		while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
			continue;
		if (pid < 0 && errno == ECHILD)
			_exit(1);
		descendants_signal(getpid(), 0, SIGKILL);
		(void)poll(NULL, 0, ms);
		ms = ms * 2 < KILL_MS_MAX ? ms * 2 : KILL_MS_MAX;
	}
}

/* ---- functions for the caller ----------------------------------------- */

static bool
send_request(const struct guard *g, struct guard_request o)
{
	return send(g->fd, &o, sizeof(o), MSG_NOSIGNAL) == (ssize_t)sizeof(o);
}

static int
fork_guard(struct guard *g, const struct guard_job *job)
{
	struct guard_state w = {.job = job,
	    .image = g->image,
	    .has_terminal = g->has_terminal,
	    .term_ns = job->term_ns,
	    .kill_ns = job->kill_ns,
	    .wait_for_all = job->mode == GUARD_ALL,
	    .has_children = true};
	sigset_t all, old;
	int fds[2], error;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	(void)fflush(NULL);
	/*
	 * Prevent signal handlers of this process from running in the children.
	 */
	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &old);
	g->pid = fork();
	if (g->pid == 0) {
		(void)close(fds[0]);
		w.fd = fds[1];
		run_outer_guard(&w);
	}
	error = g->pid < 0 ? -errno : 0;
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	(void)close(fds[1]);
	g->fd = fds[0];
	if (error < 0) {
		(void)close(fds[0]);
		g->pid = 0;
	}
	return error;
}

int
guard_start(struct guard *g, const struct guard_job *job)
{
	int error;

	*g = (struct guard){.image = image_new(job->command, job->variables),
	    .has_terminal = !guard_is_handler(job->mode) &&
			    isatty(STDIN_FILENO) &&
			    tcgetpgrp(STDIN_FILENO) == getpgrp()};
	error = g->image == NULL ? -ENOMEM : fork_guard(g, job);
	if (error < 0)
		guard_close(g);
	return error;
}

bool
guard_restart(struct guard *g, const struct guard_job *job)
{
	if (!g->is_idle || !image_fill(g->image, job->command, job->variables))
		return false;
	g->is_idle = g->has_terminal = g->got_sighup = false;
	return send_request(g, (struct guard_request){REQUEST_START, 0,
				   job->term_ns, job->kill_ns});
}

int
guard_start_error(const struct guard *g)
{
	return g->image->error;
}

void
guard_set_times(struct guard *g, uint64_t term_ns, uint64_t kill_ns)
{
	(void)send_request(
	    g, (struct guard_request){REQUEST_DEADLINES, 0, term_ns, kill_ns});
}

void
guard_signal(struct guard *g, int sig)
{
	(void)send_request(
	    g, (struct guard_request){.kind = REQUEST_SIGNAL, .sig = sig});
}

/* Open our terminal.  Standard input may be redirected, or /dev be missing. */
static int
open_terminal(void)
{
	const int fd = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	return fd >= 0 ? fd : STDIN_FILENO;
}

static void
close_terminal(int fd)
{
	if (fd != STDIN_FILENO)
		(void)close(fd);
}

/* Return the process group in the foreground, or -1 without a terminal. */
static pid_t
get_terminal_group(void)
{
	const int fd = open_terminal();
	const pid_t group = tcgetpgrp(fd);

	close_terminal(fd);
	return group;
}

/*
 * Give the terminal to a process group.  Block SIGTTOU during the call, because
 * that signal would stop a background process.
 */
static void
set_terminal_group(pid_t group)
{
	const int fd = open_terminal();
	sigset_t set, old;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTTOU);
	(void)sigprocmask(SIG_BLOCK, &set, &old);
	(void)tcsetpgrp(fd, group);
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	close_terminal(fd);
}

/*
 * Make our process group the terminal's foreground group again.  Do nothing if
 * the shell has meanwhile moved this job to the background.
 */
static void
take_back_terminal(struct guard *g)
{
	pid_t group = g->has_terminal ? get_terminal_group() : -1;

	/* If the guard was killed, only its command's group can be empty. */
	if (group > 0 &&
	    (group == g->group || (g->group == 0 && kill(-group, 0) < 0)))
		set_terminal_group(getpgrp());
}

enum guard_event
guard_read_event(struct guard *g, int *status)
{
	struct guard_report r;
	ssize_t n = recv(g->fd, &r, sizeof(r), MSG_DONTWAIT);

	if (n < 0 && (errno == EINTR || errno == EAGAIN))
		return GUARD_NOTHING;
	if (n != (ssize_t)sizeof(r))
		r = (struct guard_report){
		    .event = GUARD_DIED, .group = g->group};
	g->group = r.group;
	g->is_idle = r.event == GUARD_ENDED && r.is_idle;
	/* Take back the terminal, so that ^C reaches this process. */
	if (r.event != GUARD_TIME_UP && r.event != GUARD_STOPPED)
		take_back_terminal(g);
	*status = r.status;
	return r.event;
}

static volatile sig_atomic_t was_continued;

static void
continued_cb(int sig)
{
	(void)sig;
	was_continued = 1;
}

/*
 * Suspend the whole job with signal `sig`, as the terminal would.  Return false
 * if the job was not suspended.  The kernel ignores the signal if no shell can
 * resume the job.
 */
static bool
stop_job(int sig)
{
	sigset_t set, old;

	was_continued = 0;
	(void)signal(SIGCONT, continued_cb);
	/* The caller may block SIGTSTP, to handle it in its event loop. */
	(void)sigemptyset(&set);
	(void)sigaddset(&set, sig);
	(void)sigprocmask(SIG_UNBLOCK, &set, &old);
	(void)kill(0, sig);
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	(void)signal(SIGCONT, SIG_DFL);
	return was_continued != 0;
}

void
guard_suspend(struct guard *g, int status)
{
	int sig = WSTOPSIG(status);
	bool wants_terminal = sig == SIGTTIN || sig == SIGTTOU;

	/* Another process has stopped the command, but not the rest of the job.
	 * Keep running, so that the lock stays held. */
	if (sig == SIGSTOP && !g->has_terminal)
		return;
	take_back_terminal(g);
	/* Stop the job.  Exception: the command stopped only because it needs
	 * the terminal, and the job is now in the foreground. */
	if (!(wants_terminal && get_terminal_group() == getpgrp()) &&
	    !stop_job(sig) && wants_terminal) {
		/* The command needs the terminal, but no shell can move the job
		 * to the foreground, so terminate the command.  It could not
		 * have used the terminal without raftctl either. */
		guard_signal(g, g->got_sighup ? SIGKILL : SIGHUP);
		g->got_sighup = true;
	}
	if (get_terminal_group() == getpgrp()) {
		set_terminal_group(g->group);
		g->has_terminal = true;
	}
	(void)kill(-g->group, SIGCONT);
}

void
guard_close(struct guard *g)
{
	if (g->pid != 0) {
		(void)close(g->fd);
		(void)child_wait(g->pid);
	}
	image_free(g->image);
	g->image = NULL;
	g->pid = 0;
	g->is_idle = false;
}

pid_t
guard_fork(struct guard *g)
{
	const struct timespec now = {0, 0};
	sigset_t all, old;
	pid_t pid;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, &old);
	pid = fork();
	if (pid == 0) {
		(void)setsid();
		/* Discard signals that the old process group got before
		 * setsid(). */
		while (sigtimedwait(&all, NULL, &now) > 0)
			continue;
		(void)prctl(PR_SET_NAME, GUARD_NAME);
		descriptors_close_others(&g->fd, 1);
		streams_init();
		g->has_terminal = false;
	}
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	return pid;
}
