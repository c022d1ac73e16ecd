/*
 * run_command.c - run the user's commands from an event loop.
 */
#include "raftctl/command/process/run_command.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/output/output.h"

#define EXIT_OS 71

/* ---- programs that cannot start ------------------------------------------ */

/* Return true if the file is a script whose first line ends with CRLF. */
static bool
is_broken_script(const char *path)
{
	char text[256];
	const char *end =
	    strchr(text_peek(text, sizeof(text), "%s", path), '\n');

	return strncmp(text, "#!", 2) == 0 && end != NULL && end[-1] == '\r';
}

static void
report_program(const char *name, const char *cause)
{
	output_message("cannot run '%s': %s", name, cause);
}

bool
run_check_program(const char *name)
{
	char path[PATH_MAX];

	if (!child_find(name, path))
		report_program(name, "not found or not executable");
	else if (is_broken_script(path))
		report_program(
		    name, "the script has CRLF line ends: save it with LF");
	else
		return true;
	return false;
}

static void
report_start_error(const struct run *r)
{
	const char *name =
	    r->guard.image == NULL ? NULL : r->guard.image->argv[0];
	char path[PATH_MAX];

	if (name == NULL || r->status == EXIT_OS)
		fprintf(stderr, "raftctl: cannot start a process: %s\n",
		    strerror(r->start_error));
	else if (r->start_error != ENOENT || !child_find(name, path))
		report_program(name, strerror(r->start_error));
	else if (run_check_program(name))
		report_program(name, "its interpreter was not found");
}

/* ---- runs ---------------------------------------------------------------- */

static void
set_result(struct run *r, int status)
{
	r->status = child_status(status);
	r->signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

static void
close_guard(struct run *r)
{
	if (event_initialized(&r->ready))
		(void)event_del(&r->ready);
	guard_close(&r->guard);
}

/* Return true if another command of the runner has the terminal. */
static bool
is_terminal_taken(const struct run *r)
{
	const struct run *other;

	SLIST_FOREACH (other, &r->runner->runs, link)
		if (other != r && other->is_running &&
		    other->guard.has_terminal)
			return true;
	return false;
}

static void
handle_stop(struct run *r, int status)
{
	const int sig = WSTOPSIG(status);

	r->awaits_terminal =
	    (sig == SIGTTIN || sig == SIGTTOU) && is_terminal_taken(r);
	if (!r->awaits_terminal)
		guard_suspend(&r->guard, status);
}

/* Resume the commands that wait for the terminal, so that they ask again. */
static void
offer_terminal(struct runner *runner)
{
	struct run *r;

	SLIST_FOREACH (r, &runner->runs, link) {
		if (r->is_running && r->awaits_terminal)
			guard_signal(&r->guard, SIGCONT);
		r->awaits_terminal = false;
	}
}

static void
end_run(struct run *r, enum guard_event event)
{
	if (r->guard.image != NULL)
		r->start_error = guard_start_error(&r->guard);
	if (r->start_error != 0 && event == GUARD_DIED) {
		set_result(r, W_EXITCODE(EXIT_OS, 0));
		event = GUARD_ENDED;
	}
	if (r->start_error != 0)
		report_start_error(r);
	if (!r->guard.is_idle)
		close_guard(r);
	r->is_running = r->awaits_terminal = false;
	if (r->guard.has_terminal)
		offer_terminal(r->runner);
	r->cb(event, r->ctx);
}

static void
guard_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct run *r = ctx;
	int status = 0;
	const enum guard_event event =
	    r->guard.pid == 0 ? GUARD_DIED
			      : guard_read_event(&r->guard, &status);

	(void)fd;
	(void)what;
	if (event == GUARD_NOTHING)
		return;
	if (!r->is_running) { /* an idle guard was killed */
		close_guard(r);
		return;
	}
	if (event == GUARD_STOPPED) {
		handle_stop(r, status);
		return;
	}
	if (event != GUARD_TIME_UP)
		set_result(r, event == GUARD_DIED ? SIGKILL : status);
	if (event == GUARD_ENDED || event == GUARD_DIED)
		end_run(r, event);
	else
		r->cb(event, r->ctx);
}

static void
listen_to_guard(struct run *r)
{
	const bool has_guard = r->guard.pid != 0;

	(void)event_assign(&r->ready, r->runner->base,
	    has_guard ? r->guard.fd : -1, has_guard ? EV_READ | EV_PERSIST : 0,
	    guard_cb, r);
	if (has_guard)
		(void)event_add(&r->ready, NULL);
	else
		event_active(&r->ready, EV_READ, 0);
}

void
run_attach(struct run *r, struct runner *runner,
    void (*cb)(enum guard_event, void *ctx), void *ctx)
{
	r->runner = runner;
	r->cb = cb;
	r->ctx = ctx;
	SLIST_INSERT_HEAD(&runner->runs, r, link);
	if (r->is_running)
		listen_to_guard(r);
}

void
run_start(struct run *r, const struct guard_job *job)
{
	r->is_running = true;
	r->start_error = 0;
	if (guard_restart(&r->guard, job))
		return;
	close_guard(r);
	r->start_error = -guard_start(&r->guard, job);
	listen_to_guard(r);
}

int
run_interruption(const struct run *r)
{
	return r->guard.has_terminal &&
		       (r->signal == SIGINT || r->signal == SIGQUIT)
		   ? r->signal
		   : 0;
}

/* ---- signals ------------------------------------------------------------- */

static void
signal_commands(struct runner *runner, int sig)
{
	struct run *r;

	SLIST_FOREACH (r, &runner->runs, link)
		if (r->is_running)
			guard_signal(&r->guard, sig);
}

/* Stop this process and its commands, as ^Z does in one process group. */
static void
suspend_all(struct runner *runner)
{
	sigset_t stop;

	(void)sigemptyset(&stop);
	(void)sigaddset(&stop, SIGTSTP);
	signal_commands(runner, SIGSTOP);
	(void)raise(SIGTSTP);
	(void)sigprocmask(SIG_UNBLOCK, &stop, NULL);
	(void)sigprocmask(SIG_BLOCK, &stop, NULL);
	signal_commands(runner, SIGCONT);
}

static void
reap_orphans(void)
{
	while (getpid() == 1 && waitpid(-1, NULL, WNOHANG) > 0)
		continue;
}

static void
signals_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct runner *runner = ctx;
	struct signalfd_siginfo info;

	(void)what;
	while (read(fd, &info, sizeof(info)) == sizeof(info))
		if (info.ssi_signo == SIGCHLD)
			reap_orphans();
		else if (info.ssi_signo == SIGTSTP)
			suspend_all(runner);
		else
			runner->signal_cb((int)info.ssi_signo, runner->ctx);
}

static void
choose_signals(enum runner_signals which, sigset_t *set)
{
	const bool wraps = which == RUNNER_WRAPS;
	const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT,
	    wraps ? SIGUSR2 : SIGTSTP, which != RUNNER_HANDLES ? SIGUSR1 : 0};

	(void)sigemptyset(set);
	for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++) {
		const int sig = signals[i];

		if (sig != 0 &&
		    (!child_was_ignored(sig) ||
			(wraps && (sig == SIGINT || sig == SIGQUIT))))
			(void)sigaddset(set, sig);
	}
	if (getpid() == 1)
		(void)sigaddset(set, SIGCHLD);
}

int
runner_open(struct runner *runner, struct event_base *base,
    enum runner_signals which, void (*signal_cb)(int sig, void *ctx), void *ctx)
{
	sigset_t set;
	int fd;

	choose_signals(which, &set);
	fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	if (fd < 0) {
		fprintf(stderr, "raftctl: cannot catch signals: %s\n",
		    strerror(errno));
		return EXIT_OS;
	}
	*runner =
	    (struct runner){.base = base, .signal_cb = signal_cb, .ctx = ctx};
	(void)sigprocmask(SIG_BLOCK, &set, &runner->old_mask);
	(void)event_assign(&runner->signals, base, fd, EV_READ | EV_PERSIST,
	    signals_cb, runner);
	(void)event_add(&runner->signals, NULL);
	reap_orphans();
	return -1;
}

void
runner_close(struct runner *runner)
{
	const int fd = event_get_fd(&runner->signals);
	struct run *r;

	/* A pending signal must not kill this process when it is unblocked. */
	signals_cb(fd, EV_READ, runner);
	SLIST_FOREACH (r, &runner->runs, link) {
		if (r->is_running)
			(void)event_del(&r->ready);
		else
			close_guard(r);
		memset(&r->ready, 0, sizeof(r->ready));
	}
	(void)event_del(&runner->signals);
	(void)close(fd);
	(void)sigprocmask(SIG_SETMASK, &runner->old_mask, NULL);
}

/* ---- a single command ---------------------------------------------------- */

struct single {
	struct run *run;
	struct event timer;
	uint64_t (*tick)(void *ctx);
	void *ctx;
	int signal;
};

static void
single_signal_cb(int sig, void *ctx)
{
	struct single *s = ctx;

	s->signal = sig;
	if (s->run->is_running)
		guard_signal(&s->run->guard, sig);
}

static void
single_event_cb(enum guard_event event, void *ctx)
{
	const struct single *s = ctx;

	(void)event;
	if (!s->run->is_running)
		(void)event_base_loopbreak(s->run->runner->base);
}

static void
single_timer_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct single *s = ctx;
	const uint64_t ms = s->tick(s->ctx);

	(void)fd;
	(void)what;
	(void)event_base_update_cache_time(s->run->runner->base);
	(void)event_loop_set_timer(&s->timer, ms);
}

int
run_to_end(struct run *r, const struct guard_job *job,
    uint64_t (*tick)(void *ctx), void *ctx)
{
	struct single s = {.run = r, .tick = tick, .ctx = ctx};
	struct event_base *base = event_base_new();
	struct runner runner;

	r->status = EXIT_OS;
	if (base == NULL)
		return 0;
	if (runner_open(&runner, base,
		guard_is_handler(job->mode) ? RUNNER_HANDLES : RUNNER_WRAPS,
		single_signal_cb, &s) < 0) {
		(void)evtimer_assign(&s.timer, base, single_timer_cb, &s);
		if (tick != NULL)
			(void)event_loop_set_timer(&s.timer, 0);
		run_attach(r, &runner, single_event_cb, &s);
		run_start(r, job);
		(void)event_base_dispatch(base);
		(void)event_del(&s.timer);
		runner_close(&runner);
		r->runner = NULL;
	}
	event_base_free(base);
	return s.signal != 0 ? s.signal : run_interruption(r);
}
