/*
 * watch_handler.c - run the command that handles the events of a watch.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "raftctl/command/keys/watch/watch_changes.h"
#include "raftctl/command/process/defer_signals.h"
#include "raftctl/command/process/run_command.h"

#define RETRY_MS_MIN 100 /* pause after a handler has failed */
#define RETRY_MS_MAX 5000
#define EXIT_OS 71

/*
 * Return the field `key` of the event.  The span is NULL if the field is nil.
 * The handler can always read the field from standard input.
 */
static struct mp_span
get_field(const struct watch *w, const char *key)
{
	struct mp_cur c = mp_cur_span(w->raw);
	struct mp_span value = {NULL, 0};
	struct mp_map m;

	if (mp_read_mapping(&c, &m) == 0)
		(void)mp_get_bytes(&m, key, &value, SIZE_MAX);
	return value;
}

/*
 * Run the handler, and return its exit status.  Wait for it even after a
 * signal.  Otherwise, a restarted watch could run a second handler for the same
 * event.
 */
static int
start_handler(struct watch *w, json_t *event, int in)
{
	const json_t *type = json_object_get(event, "type");
	char rev[24];
	const int rev_len = snprintf(rev, sizeof(rev), "%lld",
	    (long long)json_integer_value(json_object_get(event, "rev")));
	const struct image_variable variables[] = {
	    {"RAFT_WATCH_REV", mp_span(rev, (size_t)rev_len)},
	    {"RAFT_WATCH_TYPE",
		mp_span(json_string_value(type), json_string_length(type))},
	    {"RAFT_WATCH_KEY", get_field(w, "key")},
	    {"RAFT_WATCH_VALUE", get_field(w, "value")}, {0}};
	const struct guard_job job = {.command = w->handler,
	    .variables = variables,
	    .in = in,
	    .mode = GUARD_WATCH_HANDLER,
	    .term_ns = GUARD_NEVER,
	    .kill_ns = GUARD_NEVER};
	struct run run = {0};
	sigset_t old;

	/* Block the signals, so that none can end this process between the
	 * handler's success and signals_defer(). */
	signals_deliver();
	signals_block(&old);
	w->end_signal = run_to_end(&run, &job, NULL, NULL);
	if (run.status == 0 && w->stores_position)
		signals_defer();
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	w->had_terminal = w->end_signal == run_interruption(&run);
	return run.status;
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
		status = start_handler(w, event, fd);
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
