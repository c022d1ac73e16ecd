/*
 * child.h - start programs with the original signals, descriptors and limits.
 *
 * A child program gets the signals, descriptors and limits that it would have
 * if the user had started it directly.  To make this possible, this module
 * saves the initial state before main().
 *
 * The module then makes two changes that raftkit's programs need.  First,
 * SIGCHLD gets its default action, because a process that ignores SIGCHLD
 * cannot read the exit status of its children.  Second, all signals except
 * SIGHUP and SIGUSR1 are unblocked, because a multithreaded parent may have
 * blocked them by accident.
 *
 * child_restore() undoes these two changes and all later changes to signals and
 * to the limit on open files.  Signals that were ignored at startup are ignored
 * again, and all others get their default action.  No signal is blocked, and
 * the limit on open files has its original value.
 *
 * All descriptors that raftkit's programs open are close-on-exec.
 */
#ifndef RAFTCTL_LIB_PROGRAM_CHILD_H
#define RAFTCTL_LIB_PROGRAM_CHILD_H

#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/types.h>

/* Return true if this signal was ignored when this program was started. */
bool child_was_ignored(int sig);
/*
 * Set a handler as signal(2) does, unless the signal was ignored when this
 * program was started.
 */
void child_catch(int sig, void (*handler)(int));
/*
 * Ignore a signal in this process only.  No child program inherits this
 * setting, even if a library starts the child, as libedit does with an editor.
 */
void child_ignore(int sig);

/*
 * Restore the initial state.  Call this after fork(2), directly before the new
 * program is executed.
 */
void child_restore(void);

/* CHILD_NULL means /dev/null */
enum child_file { CHILD_SAME = -1, CHILD_NULL = -2 };

struct child {
	char **argv;
	/* standard streams: descriptors, or CHILD_SAME or CHILD_NULL */
	int in, out, err;
	/* start a new process group, so that the child does not get ^C */
	bool own_group;
};

/* Return true if execvp(3) would find an executable file for this name. */
bool child_is_executable(const char *name);
/* Do the same, and store the path of that file. */
bool child_find(const char *name, char path[PATH_MAX]);
/* Return 0, or -errno if the program cannot be executed. */
int child_start(const struct child *, pid_t *);

#define CHILD_FDS_MAX 164 /* a Kafka gateway with all possible sockets */

/*
 * A program to start with child_spawn().  Use child_spawn() if this process
 * uses so much memory that fork(2) is not practical.
 */
struct child_program {
	const char *path; /* a path, or a name to look up in PATH */
	char *const *argv;
	struct {
		int ours, theirs;
		/* Copy descriptor `ours` of this process to descriptor `theirs`
		 * of the program.  Every `ours` must be greater than every
		 * `theirs`, so that no copy overwrites a descriptor that is
		 * still needed. */
	} fd[CHILD_FDS_MAX];
	unsigned fds;
	/* signals that stay blocked until the new program unblocks them, or
	 * NULL */
	const sigset_t *late;
	bool own_group;
};

/*
 * Start a program with the same initial state as after child_restore().  The
 * exceptions are the limit on open files and an ignored SIGCHLD, which
 * posix_spawn(3) cannot restore.  Return 0 or -errno.
 */
int child_spawn(const struct child_program *, pid_t *);
/*
 * Start a program and wait for it, as system(3) does.  Meanwhile, ^C and ^\ do
 * not kill this process, because the user intends these keys for the child,
 * which may be an editor.  Return the result of child_wait().
 */
int child_run(const struct child *);
/* Wait for the child and return child_status(), or -errno. */
int child_wait(pid_t);
/* Convert a waitpid(2) status to an exit status; signal n yields 128+n. */
int child_status(int status);
/*
 * If `sig` is SIGINT (^C) or SIGQUIT (^\), kill this process with that signal.
 * For any other signal, and for 0, do nothing.  Exiting with status 130 would
 * not have the same effect, because a shell aborts its script only if its child
 * died from the signal.
 *
 * had_terminal means that a child of this process was in the foreground, so
 * only the child got the signal.  In this case, send the signal to our whole
 * process group, as the terminal would have done.
 */
void child_end_by(int sig, bool had_terminal);

#endif
