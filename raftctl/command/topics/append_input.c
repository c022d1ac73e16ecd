/*
 * append_input.c - read standard input, and turn its lines into entries.
 */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/topics/append_state.h"
#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/text_file.h"

#define READ_LEN (64u * 1024)
/* after this long without input, test whether a server responds */
#define IDLE_MS 1000
/* after a round, a producer that had to wait gets this long to fill the next */
#define REFILL_MS 10

/* Append the lines before an invalid line, and fail. */
static int
refuse_line(struct append *a, const struct wire_error *e)
{
	const int status = send_queued_entries(a);

	return status >= 0 ? status : fail_lines(a, 1, e);
}

/* Refuse the current line unless it is text. */
static int
require_text(struct append *a, const char *line, size_t len)
{
	struct wire_error e;
	struct errtext et;

	if (a->is_text ||
	    text_check(line, len, TEXT_PLAIN, a->lines_read, &et) == 0)
		return -1;
	(void)wire_fail(&e, WIRE_DATA, WIRE_REASON_NONE, "%.120s; %s", et.text,
	    a->jobs != NULL
		? "-0 would split the input at NUL bytes, and accept all others"
		: "--raw-value would append the bytes unchanged");
	return refuse_line(a, &e);
}

static int
queue_listed_job(struct append *a, const char *line, size_t len)
{
	size_t blank = 0;

	if (!a->jobs->ends_with_nul) {
		const int status = require_text(a, line, len);

		if (status >= 0)
			return status;
		line = text_trim(line, &len);
		while (
		    blank < len && (line[blank] == ' ' || line[blank] == '\t'))
			blank++;
	}
	if (blank < len)
		return queue_entry(a, line, len);
	a->blanks[a->count]++;
	return -1;
}

static bool
wants_text(const struct append *a)
{
	return a->jobs != NULL ? !a->jobs->ends_with_nul
			       : !a->raw_value && !a->asks;
}

/* Queue a line.  An entry from a pipe need not be text: a log must not stop. */
static int
queue_line(struct append *a, const char *line, size_t len)
{
	const uint64_t number = ++a->lines_read;
	struct errtext et;

	if (a->only_checks)
		return require_text(a, line, len);
	if (a->jobs != NULL)
		return queue_listed_job(a, line, len);
	if (!wants_text(a))
		return queue_entry(a, line, len);
	if (a->is_text || text_check(line, len, TEXT_PLAIN, number, &et) == 0) {
		line = text_trim(line, &len);
	} else if (!a->has_warned) {
		cli_warn(
		    a->cli, "%s; such lines are appended unchanged", et.text);
		a->has_warned = true;
	}
	return queue_entry(a, line, len);
}

/*
 * Queue the complete lines of the input.  If at_end is true, also queue a last
 * line that has no newline.
 */
static int
queue_lines(struct append *a, bool at_end)
{
	char *p = a->data, *end = a->data + a->len, *newline;
	char *from = p + a->scanned;
	int status = -1;

	/* One check of a block is much faster than one for each line. */
	a->is_text = memchr(from, '\n', (size_t)(end - from)) != NULL &&
		     text_check(p, a->len, TEXT_PLAIN, 0, NULL) == 0;
	while (status < 0 && from < end &&
	       (newline = memchr(from, a->separator, (size_t)(end - from))) !=
		   NULL &&
	       (size_t)(newline - p) <= WIRE_VALUE_LEN_MAX) {
		status = queue_line(a, p, (size_t)(newline - p));
		from = p = newline + 1;
	}
	if (status < 0 && (size_t)(end - p) > WIRE_VALUE_LEN_MAX) {
		struct wire_error e;

		(void)wire_fail(&e, WIRE_TOO_LARGE, WIRE_REASON_NONE,
		    "value too long: more than %u bytes", WIRE_VALUE_LEN_MAX);
		return refuse_line(a, &e);
	}
	if (status < 0 && at_end && p < end) {
		size_t text_len = (size_t)(end - p);

		/* An editor can save an empty file as a byte-order mark. */
		if (!wants_text(a) || text_trim(p, &text_len) < end)
			status = queue_line(a, p, (size_t)(end - p));
		p = end;
	}
	a->scanned = a->len = (size_t)(end - p);
	if (p != a->data)
		memmove(a->data, p, a->len);
	return status;
}

static bool
stdin_has_data(int wait_ms)
{
	struct pollfd p = {.fd = STDIN_FILENO, .events = POLLIN};

	return poll(&p, 1, wait_ms) > 0;
}

/*
 * Return true if more input can join the queue.  A pipe holds less than a
 * round, so let a producer that has filled it continue first.
 */
static bool
has_more_input(const struct append *a)
{
	const uint64_t waited_ms = MIN(mono_ms() - a->sent_ms, REFILL_MS);
	const bool was_full =
	    !a->round.is_serial && a->values.len >= READ_LEN / 2;

	return stdin_has_data(was_full ? (int)(REFILL_MS - waited_ms) : 0);
}

/*
 * Decide whether to wait during an outage.  The command waits only for servers
 * that have responded before, so that a wrong address is still an error.
 */
static void
prepare_following(struct append *a)
{
	struct client_answer answer;
	struct stat st;

	a->follows = !a->asks && !a->cli->has_timeout &&
		     fstat(STDIN_FILENO, &st) == 0 &&
		     (S_ISFIFO(st.st_mode) || S_ISSOCK(st.st_mode));
	if (!a->follows || stdin_has_data(IDLE_MS))
		return;
	cli_restart_timeout(a->cli);
	a->has_server = cli_try_call(a->cli, "status", NULL,
			    CLIENT_READ | CLIENT_ANY_SERVER, UINT32_MAX,
			    &answer) == WIRE_OK;
	mp_buf_release(&answer.result);
}

/*
 * Read standard input to its end.  If several lines are already available, send
 * them together.  Do not wait for a slow producer.
 */
static int
read_lines(struct append *a)
{
	ssize_t n = 1;
	int status = -1;

	while (status < 0 && n > 0) {
		char *more = array_grow(a->data, &a->cap, a->len + READ_LEN, 1);

		if (more == NULL)
			return cli_fail(a->cli, WIRE_BUG, "out of memory");
		a->data = more;
		n = read(STDIN_FILENO, a->data + a->len, READ_LEN);
		if (n < 0 && errno == EINTR) {
			n = 1;
			continue;
		}
		if (n < 0)
			return cli_fail_file(
			    a->cli, CLI_EXIT_IO, "read", "standard input");
		a->len += (size_t)n;
		status = queue_lines(a, n == 0);
		if (status < 0 && !a->only_checks &&
		    (n == 0 || !has_more_input(a)))
			status = send_queued_entries(a);
	}
	return status;
}

/* If the input is a file, check all of its lines before any is appended. */
static int
check_file(struct append *a)
{
	const off_t start = lseek(STDIN_FILENO, 0, SEEK_CUR);
	struct stat st;
	int status;

	if (fstat(STDIN_FILENO, &st) < 0 || !S_ISREG(st.st_mode))
		return -1;
	a->only_checks = true;
	status = read_lines(a);
	a->only_checks = false;
	a->lines_read = a->scanned = a->len = 0;
	/* After an error, `raftctl shell` must not run the other lines. */
	if (lseek(STDIN_FILENO, status >= 0 ? st.st_size : start, SEEK_SET) < 0)
		return cli_fail_file(
		    a->cli, CLI_EXIT_IO, "read", "standard input");
	return status;
}

int
append_lines(struct append *a)
{
	int status;

	a->line = 1;
	status = wants_text(a) ? check_file(a) : -1;
	if (status >= 0)
		return status;
	prepare_following(a);
	return read_lines(a);
}
