/*
 * append_entries.c - append entries to a topic.  The commands `append`, `ask`
 * and `job add` share this code.
 */
#include "raftctl/command/topics/append_entries.h"

#include <errno.h>
#include <getopt.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/keys/bulk/write_in_parts.h"
#include "raftctl/command/keys/outlast_outage.h"
#include "raftctl/command/topics/commands.h"
#include "raftctl/command/topics/replicated_program.h"
#include "raftctl/command/topics/route/kafka_topic.h"
#include "raftctl/command/topics/route/topic_route.h"
#include "raftctl/command/topics/tail/stream_tail.h"
#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/units.h"

const struct program_option cmd_append_options[] = {
    {"if-lock", 0, "NAME=TOKEN",
	"write only if TOKEN is still valid for lock NAME"},
    {"raw-value", 0, NULL, "take the value or the lines literally"},
    {"request-id", 0, "ID", "idempotency key; a retry is not applied again"},
    {"ttl", 0, "TIME", "delete the entries when they reach this age"},
    {"partition", 'p', "N",
	"write to partition N of a stream group; default 0"},
    {0},
};
/*
 * The `ask` command has the same options as `append`, except --partition and
 * --ttl.  The entries that `ask` writes are questions.  They must not expire,
 * because a replicated program reads all of them again after a restart.
 */
const struct program_option cmd_ask_options[] = {
    {"if-lock", 0, "NAME=TOKEN",
	"write only if TOKEN is still valid for lock NAME"},
    {"raw-value", 0, NULL, "treat '-' and '@FILE' as text, not as files"},
    {"request-id", 0, "ID", "idempotency key; a retry is not applied again"},
    {0},
};
enum {
	APPEND_IF_LOCK,
	APPEND_RAW_VALUE,
	APPEND_REQUEST_ID,
	APPEND_TTL,
	APPEND_PARTITION
};

/* largest number of entries that a server accepts in a request */
#define BATCH_ENTRIES_MAX 1000
/* limit for the size of a request; servers accept far larger requests */
#define BATCH_BYTES_MAX (64u * 1024)
/*
 * Limits for a request to a stream group.  They are higher than the limits
 * above, because stream groups do not parse the entries.
 */
#define STREAM_ENTRIES_MAX 10000
#define STREAM_BYTES_MAX (512u * 1024)
/* size of the queue; what the requests leave over must still fit a round */
#define QUEUE_REQUESTS (ROUND_WRITES_MAX - 1)
#define READ_LEN (64u * 1024)
#define BIN_HEAD_MAX 5 /* longest header of a packed entry */
/* after this long without input, test whether a server responds */
#define IDLE_MS 1000
/* after a round, a producer that had to wait gets this long to fill the next */
#define REFILL_MS 10

struct append {
	struct cli *cli;
	const char *topic, *request_id;
	struct topic_route route;
	bool is_routed; /* the group of the topic was chosen */
	struct cli_if_lock if_lock;
	uint64_t ttl_ms;
	bool has_partition;
	uint64_t partition;
	bool raw_value;
	bool asks;		     /* the command is `ask`, not `append` */
	const struct new_jobs *jobs; /* NULL unless the command is `job add` */
	/* For jobs: the number of blank lines before each queued entry, and
	 * after the last one. */
	uint64_t *blanks;
	char separator; /* of the entries in the input */
	uint64_t lines_read;
	bool only_checks; /* the lines, see check_file() */
	bool is_text;	  /* all of `data` has passed text_check() */
	bool has_warned;  /* of a line that is not text */
	/* queued entries, encoded as MessagePack */
	struct mp_buf values;
	uint32_t count, entries_max;
	/* limit for the size of a request; reduced when the server refuses a
	 * request as too large */
	size_t bytes_max;
	struct write_round round;
	uint64_t sent_ms; /* mono_ms() when the queue was last emptied */
	/* standard input: bytes after the last complete line */
	char *data;
	size_t len, cap;
	size_t scanned; /* length of the part of `data` without a newline */
	/* number of the next line to send; 0: the entry is an operand */
	uint64_t line;
	/* the input is a pipe or a socket, and no time limit is set */
	bool follows;
	bool has_server; /* a server has responded */
};

static int
parse_append_option(struct cli *cli, int option, struct append *a)
{
	switch (option) {
	case APPEND_IF_LOCK:
		return cli_parse_if_lock(cli, optarg, &a->if_lock);
	case APPEND_TTL:
		if (units_duration_ms(optarg, &a->ttl_ms) < 0 || a->ttl_ms == 0)
			return cli_usage(cli,
			    "--ttl must be a time such as 250ms, 5s or 2m, not "
			    "'%s'",
			    optarg);
		break;
	case APPEND_RAW_VALUE:
		a->raw_value = true;
		break;
	case APPEND_PARTITION:
		a->has_partition = true;
		if (units_u64(optarg, &a->partition) < 0)
			return cli_usage(cli,
			    "--partition must be a number, not '%s'", optarg);
		break;
	case APPEND_REQUEST_ID:
		a->request_id = optarg;
		return cli_check_request_id(cli, optarg);
	}
	return -1;
}

static json_t *
make_id(uint64_t number, uint32_t position)
{
	return json_sprintf(
	    "%016llu-%04u", (unsigned long long)number, position);
}

/* Return the ID of the first new entry, as `tail` prints it. */
static json_t *
make_first_id(const struct mp_map *result, uint64_t number)
{
	uint64_t offset;

	/* Only a stream group returns an offset. */
	return mp_get_u64(result, "offset", &offset) == 0
		   ? json_sprintf("%llu", (unsigned long long)offset)
		   : make_id(number, 0);
}

/* Print the outcome once for each new job, with the ID of the job. */
static void
print_jobs(struct append *a, json_t *outcome, uint64_t number, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		json_t *job = json_copy(outcome);

		(void)json_object_set_new(job, "id", make_id(number, i));
		cli_print_record(a->cli, job, NULL);
	}
	json_decref(outcome);
}

/* Convert a result, in which "rev" is the number in the IDs, to a record. */
static json_t *
make_outcome(struct cli *cli, struct mp_span raw)
{
	json_t *outcome = cli_outcome_json(cli, raw);
	json_t *rev = json_object_get(outcome, "mod_rev");

	if (json_object_get(outcome, "prev") == NULL)
		(void)json_object_set_new(outcome, "prev", json_null());
	if (rev != NULL) {
		(void)json_object_set(outcome, "rev", rev);
		(void)json_object_del(outcome, "mod_rev");
	}
	return outcome;
}

static int
print_append(struct append *a, uint32_t count, struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw);
	struct mp_map m;
	json_t *outcome;
	bool succeeded;
	uint64_t number;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &number) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0)
		return cli_fail(a->cli, WIRE_PROTOCOL_ERROR,
		    "the response does not contain the outcome of 'append'");
	if (succeeded && a->asks)
		return print_replica_answers(a->cli, a->topic, number, count);
	if (cli_wants_record(a->cli)) {
		outcome = make_outcome(a->cli, raw);
		(void)json_object_set_new(outcome, "id",
		    succeeded ? make_first_id(&m, number) : json_null());
		if (a->jobs != NULL)
			print_jobs(a, outcome, number, count);
		else
			cli_print_record(a->cli, outcome, NULL);
	} else if (!succeeded)
		fprintf(stderr, "raftctl: not appended: the lock given with "
				"--if-lock is no longer held\n");
	return succeeded ? -1 : 1;
}

/* Move *c past the entries of one request, and return their number. */
static uint32_t
choose_entries(const struct append *a, struct mp_cur *c)
{
	const uint8_t *begin = c->p;
	struct mp_cur next = *c;
	uint32_t n = 0;

	while (n < a->entries_max && mp_skip(&next) == 0 &&
	       (n == 0 || (size_t)(next.p - begin) <= a->bytes_max)) {
		*c = next;
		n++;
	}
	return n;
}

static void
set_request_limits(struct append *a, bool is_stream)
{
	a->entries_max = is_stream ? STREAM_ENTRIES_MAX : BATCH_ENTRIES_MAX;
	a->bytes_max = is_stream ? STREAM_BYTES_MAX : BATCH_BYTES_MAX;
	/* `ask` waits for answers, and stream groups cannot order requests. */
	a->round.is_serial = is_stream || a->asks;
}

/* Return an error if the selected group of a Kafka topic was removed. */
static enum wire_status
check_group(struct append *a, struct client_answer *answer)
{
	if (!route_is_lost(&a->route, &answer->error))
		return WIRE_OK;
	return answer->status = answer->error.status;
}

/* Select the group of a Kafka topic's partition, unless -g was given. */
static enum wire_status
choose_group(struct append *a, struct client_answer *answer)
{
	const enum wire_status st =
	    route_find(&a->route, CLIENT_FOR_WRITE, answer);
	const uint32_t group = route_group(&a->route, a->partition);
	char text[200];

	a->is_routed = true;
	/* Only key-value groups have these options. */
	if (!a->asks && (a->ttl_ms != 0 || a->if_lock.name != NULL))
		route_hide(&a->route);
	if (a->route.is_shadowed && !a->asks)
		cli_warn(a->cli,
		    "Kafka clients do not see these records, because group 1 "
		    "has its own topic '%.100s': select a group with -g, such "
		    "as -g 1",
		    a->topic);
	if (st != WIRE_OK || a->route.layout.parts == 0)
		return st;
	if (a->asks)
		return route_refuse(&a->route, answer);
	if (group == 0) {
		(void)snprintf(text, sizeof(text),
		    "there is no partition %llu of topic '%.100s'",
		    (unsigned long long)a->partition, a->topic);
		return cli_set_error(answer, WIRE_ABSENT, text);
	}
	route_select(&a->route, group);
	set_request_limits(a, true);
	return check_group(a, answer);
}

/* Add a request with `count` MessagePack-encoded entries to the round. */
static void
add_request(struct append *a, struct mp_span values, uint32_t count)
{
	const uint64_t attempts = a->jobs != NULL ? a->jobs->attempts : 0;
	const uint64_t delay_ms = a->jobs != NULL ? a->jobs->delay_ms : 0;
	struct mp_buf *b = round_add(&a->round, "append");

	mp_put_array(b, 3);
	mp_put_bin(b, a->topic, strlen(a->topic));
	mp_put_array(b, count);
	mp_put_raw(b, values.p, values.len);
	cli_put_write_options(b,
	    (uint32_t)(a->ttl_ms != 0) + (uint32_t)a->has_partition +
		(attempts != 0) + (delay_ms != 0) +
		(a->if_lock.name != NULL ? CLI_IF_LOCK_PAIRS : 0),
	    a->request_id);
	if (a->ttl_ms != 0)
		mp_put_kv_u64(b, "ttl", a->ttl_ms);
	if (attempts != 0)
		mp_put_kv_u64(b, "attempts", attempts);
	if (delay_ms != 0)
		mp_put_kv_u64(b, "delay", delay_ms);
	if (a->has_partition)
		mp_put_kv_u64(b, "partition", a->partition);
	cli_put_if_lock(b, &a->if_lock);
}

/*
 * Send the round like round_send().  Print the error if the entry is an
 * operand.
 */
static unsigned
send_requests(struct append *a)
{
	const bool waits = a->follows && a->has_server;
	struct round_write *first = a->round.write;
	struct outage outage = {0};
	unsigned answered = 1;
	enum wire_status st;

	/* the time limit excludes the time spent waiting for input */
	cli_restart_timeout(a->cli);
	if (waits)
		outage_begin(a->cli, &outage);
	st = a->is_routed ? WIRE_OK : choose_group(a, &first->answer);
	if (st == WIRE_OK && a->line == 0)
		(void)cli_write(a->cli, first->method, &first->params,
		    a->request_id, &first->answer);
	else if (st == WIRE_OK)
		answered = round_send(a->cli, &a->round);
	else if (a->line == 0)
		(void)cli_error(a->cli, &first->answer.error);
	if (waits)
		outage_end(a->cli, &outage);
	a->has_server |= first->answer.status == WIRE_OK;
	return answered;
}

/*
 * Report that the requests with the next `count` lines have failed.  Return the
 * exit status.
 */
static int
fail_lines(struct append *a, uint64_t count, const struct wire_error *e)
{
	unsigned long long line = a->line;
	int status;

	if (e->status == WIRE_TOO_LARGE)
		status = cli_fail(
		    a->cli, e->status, "line %llu: %.200s", line, e->message);
	else
		status = cli_error(a->cli, e);
	if (a->cli->format == OUTPUT_JSON)
		return status;
	fprintf(stderr, "raftctl: %llu lines were appended; ", line - 1);
	if (e->status == WIRE_UNKNOWN)
		fprintf(stderr,
		    "the outcome of lines %llu to %llu is unknown\n", line,
		    line + count - 1);
	else
		fprintf(
		    stderr, "line %llu and later lines are missing\n", line);
	return status;
}

/*
 * Skip the blank lines before the queued entry `first`.  Return the number of
 * lines from this entry to the last of `count` entries.
 */
static uint64_t
count_lines(struct append *a, uint32_t first, uint32_t count)
{
	uint64_t lines = count;

	if (a->jobs == NULL)
		return lines;
	a->line += a->blanks[first];
	a->blanks[first] = 0;
	for (uint32_t i = 1; i < count; i++)
		lines += a->blanks[first + i];
	return lines;
}

/*
 * Send one round from the queued entry *sent, at which *c is, and advance both.
 */
static int
send_round(struct append *a, struct mp_cur *c, uint32_t *sent)
{
	struct {
		size_t len;
		uint32_t count;
	} part[ROUND_WRITES_MAX] = {};
	struct mp_cur from = *c, to = *c;
	uint32_t n, total = 0;
	unsigned answered;
	int status = -1;

	while ((n = choose_entries(a, &to)) > 0 &&
	       round_has_room(&a->round, (size_t)(to.p - from.p))) {
		part[a->round.count].len = (size_t)(to.p - from.p);
		part[a->round.count].count = n;
		add_request(a, mp_span(from.p, (size_t)(to.p - from.p)), n);
		total += n;
		from = to;
	}
	answered = send_requests(a);
	for (unsigned i = 0; i < answered && status < 0; i++) {
		const struct client_answer *r = &a->round.write[i].answer;

		n = part[i].count;
		if (r->status == WIRE_OK) {
			const uint64_t lines = count_lines(a, *sent, n);

			status = print_append(
			    a, n, mp_span(r->result.data, r->result.len));
			a->line += a->line != 0 ? lines : 0;
			c->p += part[i].len;
			*sent += n;
			total -= n;
		} else if (r->status == WIRE_TOO_LARGE && n > 1) {
			a->bytes_max = part[i].len / 2;
		} else if (a->line != 0) {
			status = fail_lines(
			    a, count_lines(a, *sent, total), &r->error);
		} else {
			status = wire_status_info(r->status)->exit;
		}
	}
	round_clear(&a->round);
	return status;
}

/*
 * Send all queued entries.  Return a negative number if the command should
 * continue, else the exit status.
 */
static int
send_queued_entries(struct append *a)
{
	struct mp_cur c = mp_cur(a->values.data, a->values.len);
	uint32_t sent = 0;
	int status = -1;

	if (a->values.failed)
		return cli_fail(a->cli, WIRE_BUG, "out of memory");
	while (status < 0 && sent < a->count)
		status = send_round(a, &c, &sent);
	if (a->jobs != NULL) {
		(void)count_lines(a, sent, 0);
		memset(a->blanks, 0, sent * sizeof(a->blanks[0]));
	}
	mp_buf_reset(&a->values);
	a->count = 0;
	a->sent_ms = mono_ms();
	return status;
}

/* Return true if the queue has all entries that the next round can take. */
static bool
is_queue_full(const struct append *a, size_t next_len)
{
	const uint32_t requests =
	    a->round.is_serial || a->round.bytes_max == 0 ? 1 : QUEUE_REQUESTS;

	return a->count >= requests * a->entries_max ||
	       (a->count > 0 && a->values.len + BIN_HEAD_MAX + next_len >
				    requests * a->bytes_max);
}

static int
queue_entry(struct append *a, const void *value, size_t len)
{
	int status = -1;

	if (a->asks && memchr(value, '\n', len) != NULL)
		return cli_usage(a->cli, "a question must be a single line");
	if (is_queue_full(a, len))
		status = send_queued_entries(a);
	mp_put_bin(&a->values, value, len);
	a->count++;
	return status;
}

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
		   NULL) {
		status = queue_line(a, p, (size_t)(newline - p));
		from = p = newline + 1;
	}
	if (status < 0 && (size_t)(end - p) > WIRE_VALUE_LEN_MAX) {
		struct wire_error e;

		(void)wire_fail(&e, WIRE_TOO_LARGE, WIRE_REASON_NONE,
		    "value too long: more than %u bytes", WIRE_VALUE_LEN_MAX);
		/* No later line will be appended, so a check can end here. */
		return a->only_checks ? 0 : refuse_line(a, &e);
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
	if (lseek(STDIN_FILENO, status > 0 ? st.st_size : start, SEEK_SET) < 0)
		return cli_fail_file(
		    a->cli, CLI_EXIT_IO, "read", "standard input");
	return status > 0 ? status : -1;
}

/* Append each line of standard input as an entry. */
static int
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

/* Append a value, which is an operand, or the input if it is NULL. */
static int
append_values(struct append *a, const char *operand)
{
	struct cli *cli = a->cli;
	struct cli_bytes value = {0};
	int status, streams;

	if (operand == NULL && a->request_id != NULL)
		return cli_usage(cli,
		    "--request-id cannot be used when reading from standard "
		    "input: give the value or question as an operand");
	if (operand == NULL && isatty(STDIN_FILENO) == 1)
		return cli_usage(
		    cli, "no value given, and standard input is a terminal");
	status = check_append_group(cli, a->topic, a->partition);
	if (status >= 0)
		return status;
	streams = !a->asks && a->jobs == NULL && operand == NULL
		      ? is_stream_group(cli)
		      : 0;
	if (streams < 0)
		return cli->status;
	set_request_limits(a, streams > 0);
	a->route = (struct topic_route){.cli = cli, .topic = a->topic};
	a->is_routed = a->jobs != NULL; /* queues are never Kafka's */
	mp_buf_init(&a->values);
	if (operand == NULL) {
		status = append_lines(a);
	} else {
		status = cli_read_value(cli, operand, a->raw_value, &value);
		if (status < 0)
			status = queue_entry(a, value.p, value.len);
		if (status < 0)
			status = send_queued_entries(a);
		free(value.owned);
	}
	route_release(&a->route);
	free(a->data);
	mp_buf_release(&a->values);
	return status < 0 ? 0 : status;
}

int
append_entries(struct cli *cli, int argc, char **argv, bool asks)
{
	struct append a = {.cli = cli, .asks = asks, .separator = '\n'};
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_append_option(cli, option, &a);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	argc -= optind;
	argv += optind;
	if (argc < 1 || argc > 2)
		return cli_usage(cli, "'%s' takes a topic and at most one %s",
		    cli->command->name, asks ? "question" : "value");
	a.topic = argv[0];
	return append_values(&a, argc == 2 ? argv[1] : NULL);
}

int
append_jobs(struct cli *cli, const struct new_jobs *jobs)
{
	struct append a = {.cli = cli,
	    .topic = jobs->topic,
	    .request_id = jobs->request_id,
	    .raw_value = jobs->is_raw,
	    .jobs = jobs,
	    .separator = jobs->ends_with_nul ? '\0' : '\n'};
	int status;

	a.blanks = calloc(((size_t)QUEUE_REQUESTS * BATCH_ENTRIES_MAX) + 1,
	    sizeof(*a.blanks));
	if (a.blanks == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	status = append_values(&a, jobs->value);
	free(a.blanks);
	return status;
}
