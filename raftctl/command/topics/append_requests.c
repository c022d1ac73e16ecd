/*
 * append_requests.c - queue the entries of a topic, send them in rounds of
 * requests, and print the outcome.
 */
#include <stdio.h>
#include <string.h>

#include "raftctl/command/keys/outlast_outage.h"
#include "raftctl/command/topics/append_state.h"
#include "raftctl/command/topics/replicated_program.h"
#include "raftctl/lib/base/clock.h"

/* limit for the size of a request; servers accept far larger requests */
#define BATCH_BYTES_MAX (64u * 1024)
/*
 * Limits for a request to a stream group.  They are higher than the limits
 * above, because stream groups do not parse the entries.
 */
#define STREAM_ENTRIES_MAX 10000
#define STREAM_BYTES_MAX (512u * 1024)
#define BIN_HEAD_MAX 5 /* longest header of a packed entry */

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

void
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
	/* Only key-value groups have these options. */
	const bool means_keys =
	    !a->asks && (a->ttl_ms != 0 || a->if_lock.name != NULL);
	const enum wire_status st =
	    means_keys
		? route_find(&a->route, CLIENT_FOR_WRITE, answer)
		: route_find_checked(&a->route, CLIENT_FOR_WRITE, answer);
	const uint32_t group = route_group(&a->route, a->partition);
	char text[200];

	a->is_routed = true;
	if (means_keys)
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

int
fail_lines(struct append *a, uint64_t count, const struct wire_error *e)
{
	unsigned long long line = a->line;
	int status;

	if (e->status == WIRE_TOO_LARGE)
		status = cli_fail(a->cli, e->status, "line %llu: %.200s",
		    a->only_checks ? a->lines_read + 1 : line, e->message);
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

int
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

int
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
