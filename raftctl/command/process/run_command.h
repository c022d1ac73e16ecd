/*
 * run_command.h - run the user's commands from an event loop.
 *
 * `lock`, `elect`, `put`, `watch`, `tail` and `job run` all use this module.  A
 * runner receives the signals of this process, and reaps orphans if this is the
 * first process of a container.  Each run supervises one command at a time
 * through a guard (guard_process.h).
 *
 * Ownership: the caller owns both structs, which must not move while they are
 * open.  A run that is filled with zeroes has no command.
 */
#ifndef RAFTCTL_COMMAND_PROCESS_RUN_COMMAND_H
#define RAFTCTL_COMMAND_PROCESS_RUN_COMMAND_H

#include <event2/event.h>
#include <event2/event_struct.h>
#include <signal.h>
#include <sys/queue.h>

#include "raftctl/command/process/guard_process.h"

/* The signals that a runner reports, unless they were ignored at the start. */
enum runner_signals {
	/* SIGINT, SIGTERM, SIGHUP and SIGQUIT.  ^Z also stops the commands. */
	RUNNER_HANDLES,
	RUNNER_WORKS, /* the same, and SIGUSR1 */
	/* The four, SIGUSR1 and SIGUSR2.  SIGINT and SIGQUIT never stay
	 * ignored: a shell starts every background process with these signals
	 * ignored, but a script may send them to end this process. */
	RUNNER_WRAPS,
};

struct runner {
	struct event_base *base;
	struct event signals;
	sigset_t old_mask;
	void (*signal_cb)(int sig, void *ctx);
	void *ctx;
	SLIST_HEAD(, run) runs;
};

struct run {
	struct guard guard;
	bool is_running; /* the command or processes that it started */
	/* The result, from GUARD_COMMAND_EXITED or the end on: */
	int status;	 /* exit status; 128 + n after signal n */
	int signal;	 /* that has ended the command, or 0 */
	int start_error; /* errno if it could not start; already printed */
	/* private: */
	struct runner *runner;
	struct event ready;
	bool awaits_terminal; /* stopped until another command has ended */
	void (*cb)(enum guard_event, void *ctx);
	void *ctx;
	SLIST_ENTRY(run) link;
};

/* Return a negative number, or print an error and return the exit status. */
int runner_open(struct runner *, struct event_base *, enum runner_signals,
    void (*signal_cb)(int sig, void *ctx), void *ctx);
/*
 * Detach all runs, and restore the signals.  A command that is still running
 * continues, and its run can be attached to another runner.
 */
void runner_close(struct runner *);

/*
 * Let the runner serve a run.  `cb` gets each event of the guard except
 * GUARD_STOPPED.  The last one is GUARD_ENDED or GUARD_DIED, after is_running
 * has become false.  The callback may start the next command.
 */
void run_attach(struct run *, struct runner *,
    void (*cb)(enum guard_event, void *ctx), void *ctx);
/* Start a command.  If that fails, `cb` gets GUARD_ENDED later. */
void run_start(struct run *, const struct guard_job *);
/*
 * Return the signal if the user has interrupted the command at the terminal,
 * which this process did not notice.  Otherwise, return 0.
 */
int run_interruption(const struct run *);

/*
 * Run one command with a runner of its own, pass all signals on to it, and wait
 * for its end.  If `tick` is not NULL, call it at the start, and then after the
 * number of ms that it returns.  Return the last signal, or 0.
 */
int run_to_end(struct run *, const struct guard_job *,
    uint64_t (*tick)(void *ctx), void *ctx);

/*
 * Print a message and return false if the program is missing, or is a script
 * that its line ends will break.
 */
bool run_check_program(const char *name);

#endif
