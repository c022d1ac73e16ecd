/*
 * guard_process.h - run a command, and kill all its processes at a deadline.
 *
 * The command is a child of a separate process, the guard.  All processes that
 * the command starts remain descendants of the guard, even if their parents
 * have ended (PR_SET_CHILD_SUBREAPER) or if they change their process group or
 * session.  Therefore, the guard finds each of them.
 *
 * The owner of the guard is the process that talks to the cluster.  The owner
 * sets the times at which the guard sends SIGTERM and then SIGKILL.  After each
 * renewal of the lock, the owner postpones these times.  The times use
 * CLOCK_BOOTTIME, which keeps running while the machine sleeps.  After that
 * SIGTERM, the job lasts until all its processes have ended, in every mode.
 *
 * If the owner is stopped, the guard still acts in time.  If the owner dies,
 * the guard immediately kills all processes.  If the guard itself is killed,
 * the kernel kills the command (PR_SET_PDEATHSIG), and the guard's parent
 * process kills the rest.  guard_read_event() reports when all processes have
 * ended.
 *
 * The guard cannot kill processes of other users, such as those that sudo(8)
 * starts.  It waits for them.
 */
#ifndef RAFTCTL_COMMAND_PROCESS_GUARD_PROCESS_H
#define RAFTCTL_COMMAND_PROCESS_GUARD_PROCESS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "raftctl/command/process/program_image.h"

#define GUARD_NEVER UINT64_MAX

/* In each mode, the command runs in a new process group. */
enum guard_mode {
	/* The command gets the terminal if we have it.  Its process group gets
	 * the signals from guard_signal(). */
	GUARD_COMMAND,
	/* the same, but the job lasts until all its processes have ended */
	GUARD_ALL,
	/* The command is one of many that we run, such as a job of a queue.  It
	 * gets the terminal only if it uses it, so that ^C reaches us.  All its
	 * processes get the signals.  Its remaining processes are terminated if
	 * it has failed or got a termination signal. */
	GUARD_HANDLER,
	/* The same, but a failure leaves the remaining processes running: the
	 * handler of a watch may fail until its daemon is ready. */
	GUARD_WATCH_HANDLER,
};

static inline bool
guard_is_handler(enum guard_mode mode)
{
	return mode == GUARD_HANDLER || mode == GUARD_WATCH_HANDLER;
}

struct guard_job {
	char **command;
	const struct image_variable *variables; /* can be NULL */
	/* standard input of the command; negative: the command inherits ours */
	int in;
	enum guard_mode mode;
	uint64_t term_ns, kill_ns; /* as boot_ns(); GUARD_NEVER: no limit */
};

/* A guard that is filled with zeroes is closed. */
struct guard {
	pid_t pid, group;
	int fd; /* when this descriptor is readable, call guard_read_event() */
	struct program_image *image;
	bool has_terminal;
	/* SIGHUP was sent, because the command cannot get the terminal */
	bool got_sighup;
	bool is_idle; /* a handler has ended, and the guard can run another */
};

enum guard_event {
	GUARD_NOTHING,
	GUARD_TIME_UP, /* the SIGTERM deadline has passed */
	/* The command has ended, and *status is its status from waitpid(2).
	 * But processes that the command started are still running. */
	GUARD_COMMAND_EXITED,
	/* same as GUARD_COMMAND_EXITED, but the guard is terminating the
	 * remaining processes */
	GUARD_TERMINATING,
	/* the job has ended; *status is the command's status from waitpid(2) */
	GUARD_ENDED,
	/* the guard and all processes of the job were killed */
	GUARD_DIED,
	/* the command was stopped, as by ^Z: call guard_suspend() */
	GUARD_STOPPED,
};

/* Start a guard and the command.  Return 0 or -errno. */
int guard_start(struct guard *, const struct guard_job *);
/*
 * Start another handler, which is much faster.  It inherits the same standard
 * input as the first one.  Return false if the guard cannot run it.
 */
bool guard_restart(struct guard *, const struct guard_job *);
/*
 * Return the errno if the command that has ended could not start, else 0.  Its
 * exit status is then 126 or 127, or 71 if no process could be created.
 */
int guard_start_error(const struct guard *);
void guard_set_times(struct guard *, uint64_t term_ns, uint64_t kill_ns);
/*
 * Pass a signal on to the command.  After GUARD_COMMAND_EXITED, a termination
 * signal such as SIGINT makes the guard terminate the remaining processes.
 */
void guard_signal(struct guard *, int sig);
enum guard_event guard_read_event(struct guard *, int *status);
/*
 * Handle GUARD_STOPPED.  `status` comes from guard_read_event().  If the
 * terminal has stopped the command, also stop this process, because the shell
 * expects the whole job to stop.  When the shell resumes the job, resume the
 * command and return.  The deadlines of the guard still apply while the job is
 * stopped.
 */
void guard_suspend(struct guard *, int status);
/* Release the guard after GUARD_ENDED or GUARD_DIED, unless it is closed. */
void guard_close(struct guard *);
/*
 * Start a process that replaces this one as the owner of the guard.  The return
 * value is that of fork(2).  The new process has no terminal, and keeps only
 * the descriptor of the guard open.  Therefore, it does not delay programs that
 * wait until a pipe is closed or a session ends.  Signals for the caller's
 * process group do not reach the new process.
 */
pid_t guard_fork(struct guard *);

#endif
