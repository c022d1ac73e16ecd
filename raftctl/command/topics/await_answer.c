/*
 * await_answer.c - wait for the answers of a replicated program, see
 * replicated_program.h.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/keys/watch/watch_changes.h"
#include "raftctl/command/topics/replicated_program.h"

/*
 * If there is no answer after this time, the client requests the answer by
 * writing "?" to the answer's key.  Answers normally arrive sooner.
 */
#define FIRST_WAIT_MS 300
#define WATCH_MS 1000

struct questions {
	struct cli *cli;
	const char *topic;
	uint64_t rev; /* the number in the IDs of the questions */
	uint32_t next, count;
	struct mp_buf key; /* key of the next answer */
	uint64_t read_rev; /* revision at which the key was last read */
	bool is_requested; /* this client has written "?" to `key` */
};

static void
put_answer_key(const struct questions *a, struct mp_buf *b, uint32_t i)
{
	char id[2 + ENTRY_ID_LEN + 1];
	int n = snprintf(id, sizeof(id), "/%c%016" PRIu64 "-%04" PRIu32,
	    REPLICA_ANSWER, a->rev, i);

	mp_buf_reset(b);
	mp_put_raw(b, a->topic, strlen(a->topic));
	mp_put_raw(b, id, (size_t)n);
}

static void
print_answer(const struct questions *a, const struct mp_map *record,
    struct mp_span value)
{
	uint64_t rev = 0;
	json_t *j;

	if (!cli_wants_record(a->cli)) {
		output_bytes(value.p, value.len);
		output_bytes("\n", 1);
		return;
	}
	(void)mp_get_u64(record, "mod_rev", &rev);
	j = json_pack("{s:s%,s:I,s:I}", "id",
	    a->key.data + a->key.len - ENTRY_ID_LEN, (size_t)ENTRY_ID_LEN,
	    "rev", (json_int_t)rev, "group", (json_int_t)cli_group(a->cli));
	(void)output_set_bytes(j, "value", value, a->cli->encoding);
	cli_print_record(a->cli, j, NULL);
}

/*
 * Print the available answers, up to the first missing one.  Return false if
 * the response is malformed.
 */
static bool
print_answers(struct questions *a, const struct client_answer *page)
{
	struct mp_cur c = mp_cur(page->result.data, page->result.len), at;
	struct mp_span raw, key, value;
	struct mp_map m;
	uint32_t count;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "rev", &a->read_rev) < 0 ||
	    mp_get(&m, "records", &c) < 0 || mp_read_array(&c, &count) < 0)
		return false;
	while (count-- > 0 && mp_read_raw(&c, &raw) == 0) {
		at = mp_cur_span(raw);
		if (mp_read_mapping(&at, &m) < 0 ||
		    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0)
			return false;
		if (key.len != a->key.len ||
		    memcmp(key.p, a->key.data, key.len) != 0 ||
		    value.len == 0 || value.p[0] != REPLICA_ANSWER)
			break;
		print_answer(a, &m, mp_span(value.p + 1, value.len - 1));
		a->is_requested = false;
		put_answer_key(a, &a->key, ++a->next);
		/* the time limit applies to each answer */
		cli_restart_timeout(a->cli);
	}
	return true;
}

/*
 * Report that the replicated program has not answered a question.  The outcome
 * is unknown, because the question is already in the log and the program will
 * process it later.
 */
static int
fail_missing(const struct questions *a, const char *why)
{
	struct wire_error e = {.status = WIRE_UNKNOWN};

	(void)snprintf(e.message, sizeof(e.message),
	    "no answer to question %" PRIu32 " of %" PRIu32
	    " in time: is 'raftctl replicate %.99s' running?",
	    a->next + 1, a->count, a->topic);
	(void)snprintf(e.cause, sizeof(e.cause), "%s", why);
	return cli_error(a->cli, &e);
}

static int
read_answers(struct questions *a)
{
	struct client_answer page;
	struct mp_buf b, end;
	int status = -1;

	mp_buf_init(&b);
	mp_buf_init(&end);
	put_answer_key(a, &end, a->count);
	mp_put_array(&b, 2);
	mp_put_bin(&b, a->topic, strlen(a->topic));
	mp_put_map(&b, 3);
	mp_put_kv_bin(&b, "from", a->key.data, a->key.len);
	mp_put_kv_bin(&b, "to", end.data, end.len);
	/* A stale read misses no answer, because wait_for_change() then watches
	 * for all changes after the revision of this read. */
	mp_put_kv_str(&b, "read", "stale");
	if (cli_try_call(a->cli, "list", &b, CLIENT_READ, UINT32_MAX, &page) !=
	    WIRE_OK)
		status = fail_missing(a, page.error.cause[0] != '\0'
					     ? page.error.cause
					     : page.error.message);
	else if (!print_answers(a, &page))
		status = fail_missing(a, "malformed response to 'list'");
	else if (!output_flush())
		status = 0;
	mp_buf_release(&b);
	mp_buf_release(&end);
	mp_buf_release(&page.result);
	return status;
}

/*
 * Wait for a change to the key that will hold the next answer.  Return true if
 * the key has changed.
 */
static bool
wait_for_change(struct questions *a)
{
	uint64_t wait = a->is_requested ? WATCH_MS : FIRST_WAIT_MS;
	struct client_answer answer;
	struct mp_cur c;
	struct mp_map m;
	struct mp_buf b;
	uint32_t events = 0;

	if (wait > cli_left_ms(a->cli))
		wait = cli_left_ms(a->cli);
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, a->key.data, a->key.len);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "since", a->read_rev);
	mp_put_kv_u64(&b, "wait", wait);
	(void)cli_try_call(
	    a->cli, "watch.next", &b, CLIENT_READ, wait + WATCH_MS, &answer);
	c = mp_cur(answer.result.data, answer.result.len);
	if (answer.status == WIRE_OK && mp_read_mapping(&c, &m) == 0 &&
	    mp_get(&m, "events", &c) == 0)
		(void)mp_read_array(&c, &events);
	mp_buf_release(&b);
	mp_buf_release(&answer.result);
	return events > 0;
}

/*
 * Ask the replicas for the next answer, by writing "?" to the answer's key.
 * Ignore errors, because the caller retries until the answer arrives.
 */
static void
request_answer(struct questions *a)
{
	static const char wanted = REPLICA_WANTED;
	struct client_answer answer;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, a->key.data, a->key.len);
	mp_put_bin(&b, &wanted, 1);
	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "if_absent", true);
	mp_put_kv_u64(&b, "ttl", REPLICA_ANSWER_MS);
	(void)cli_try_call(
	    a->cli, "put", &b, CLIENT_SESSION, cli_left_ms(a->cli), &answer);
	a->is_requested = answer.status == WIRE_OK;
	mp_buf_release(&b);
	mp_buf_release(&answer.result);
}

int
print_replica_answers(
    struct cli *cli, const char *topic, uint64_t rev, uint32_t count)
{
	struct questions a = {
	    .cli = cli, .topic = topic, .rev = rev, .count = count};
	int status = -1;

	mp_buf_init(&a.key);
	put_answer_key(&a, &a.key, 0);
	while (
	    status < 0 && (status = read_answers(&a)) < 0 && a.next < count) {
		if (cli_timed_out(cli))
			status = fail_missing(&a, "");
		else if (!wait_for_change(&a))
			request_answer(&a);
	}
	mp_buf_release(&a.key);
	return status;
}
