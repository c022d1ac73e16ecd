/*
 * watch_handler.c - run the command that handles the events of a watch.
 */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "raftctl/command/keys/watch_changes.h"
#include "raftctl/command/process/guard_process.h"
#include "raftctl/lib/program/child.h"

#define RETRY_MS_MIN 100 /* pause after a handler has failed */
#define RETRY_MS_MAX 5000
#define EXIT_OS 71

/*
 * Set the environment variable `name` to the field `key` of the event.  Unset
 * the variable if the field is nil or contains a NUL byte.  The handler can
 * still read the field from standard input.
 */
static void
set_variable(const char *name, const struct mp_map *event, const char *key)
{
	struct mp_span b;
	char *text;

	if (mp_get_bytes(event, key, &b, SIZE_MAX) < 0 ||
	    memchr(b.p, '\0', b.len) != NULL ||
	    (text = strndup((const char *)b.p, b.len)) == NULL) {
		(void)unsetenv(name);
		return;
	}
	(void)setenv(name, text, 1);
	free(text);
}

static void
set_handler_environment(const struct watch *w, json_t *event)
{
	struct mp_cur c = mp_cur_span(w->raw);
	struct mp_map m;
	char rev[24];

	(void)snprintf(rev, sizeof(rev), "%lld",
	    (long long)json_integer_value(json_object_get(event, "rev")));
	(void)setenv("RAFT_WATCH_REV", rev, 1);
	(void)setenv("RAFT_WATCH_TYPE",
	    json_string_value(json_object_get(event, "type")), 1);
	if (mp_read_mapping(&c, &m) < 0)
		return;
	set_variable("RAFT_WATCH_KEY", &m, "key");
	set_variable("RAFT_WATCH_VALUE", &m, "value");
}

/*
 * Signals that end this process.  A running handler command must receive the
 * signal before this process exits.
 */
static const int endings[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};

/*
 * Wait for the handler, which must exit before this process does.  Otherwise, a
 * restarted watch could run a second handler for the same event.
 */
static int
wait_for_handler(struct watch *w, struct guard *g, int signals)
{
	struct pollfd p[2] = {
	    {.fd = g->fd, .events = POLLIN}, {.fd = signals, .events = POLLIN}};
	struct signalfd_siginfo info;
	int status = 0;

	for (;;) {
		if (poll(p, 2, -1) < 0)
			continue;
		if (p[1].revents != 0 &&
		    read(signals, &info, sizeof(info)) == sizeof(info)) {
			w->end_signal = (int)info.ssi_signo;
			/* Pass the signal on, unless it came from the terminal,
			 * which has already sent it to the whole process
			 * group. */
			if (info.ssi_code != SI_KERNEL)
				guard_signal(g, w->end_signal);
		}
		if (p[0].revents == 0)
			continue;
		switch (guard_read_event(g, &status)) {
		case GUARD_ENDED:
			return child_status(status);
		case GUARD_DIED:
			return 128 + SIGKILL;
		default:
			break;
		}
	}
}

/* Run the handler, and return its exit status or EXIT_OS. */
static int
start_handler(struct watch *w, int in)
{
	struct guard_job job = {.command = w->handler,
	    .in = in,
	    .omissible = "RAFT_WATCH_VALUE",
	    .term_ns = GUARD_NEVER,
	    .kill_ns = GUARD_NEVER};
	int status = EXIT_OS, signals, error;
	struct guard g;
	sigset_t set, old;

	(void)sigemptyset(&set);
	for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++)
		if (!child_was_ignored(endings[i]))
			(void)sigaddset(&set, endings[i]);
	(void)sigprocmask(SIG_BLOCK, &set, &old);
	signals = signalfd(-1, &set, SFD_CLOEXEC);
	error = signals < 0 ? -errno : guard_start(&g, &job);
	if (error == 0) {
		status = wait_for_handler(w, &g, signals);
		guard_close(&g);
	} else {
		fprintf(stderr, "raftctl: cannot start a process: %s\n",
		    strerror(-error));
	}
	if (signals >= 0)
		(void)close(signals);
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	return status;
}

/*
 * Run the handler with the event on its standard input.  The input is a file,
 * because writing to a pipe could block if the handler does not read it.  The
 * file is in memory, because a full disk must not end the watch.  Return the
 * exit status of the handler, or EXIT_OS.
 */
static int
run_handler(struct watch *w, json_t *event)
{
	int fd = memfd_create("event", MFD_CLOEXEC), status = EXIT_OS;
	FILE *f = fd < 0 ? NULL : fdopen(fd, "w");

	if (f != NULL && w->write_input(w, event, f) && fflush(f) != EOF &&
	    lseek(fd, 0, SEEK_SET) == 0) {
		set_handler_environment(w, event);
		status = start_handler(w, fd);
	} else {
		fprintf(stderr,
		    "raftctl: cannot store an event for the handler: %s\n",
		    strerror(errno));
	}
	if (f != NULL)
		fclose(f);
	else if (fd >= 0)
		(void)close(fd);
	return status;
}

int
watch_run_handler(struct watch *w, json_t *event)
{
	uint64_t wait_ms = RETRY_MS_MIN;
	int status;

	while ((status = run_handler(w, event)) != 0) {
		if (status == 126 || status == 127 || w->end_signal != 0)
			return status;
		fprintf(stderr,
		    "raftctl: the handler exited with status %d; running it "
		    "again\n",
		    status);
		cli_sleep(wait_ms);
		wait_ms =
		    2 * wait_ms < RETRY_MS_MAX ? 2 * wait_ms : RETRY_MS_MAX;
	}
	return -1;
}
