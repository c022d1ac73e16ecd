/*
 * stream_tail.c - the `tail` command for stream groups.
 */
#include "raftctl/command/topics/tail/stream_tail.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#include "raftctl/command/process/defer_signals.h"
#include "raftctl/command/topics/route/kafka_topic.h"
#include "raftctl/command/topics/tail/kafka_batch.h"
#include "raftctl/command/topics/tail/tail_route.h"
#include "raftctl/command/topics/tail/tail_state.h"
#include "raftctl/lib/base/clock.h"

/* Results that are printed before the position is stored; the length of one. */
#define UNSAVED_LEN_MAX (1u << 20)
#define KEY_MAX 512
#define DIGITS_MAX 21 /* of an offset, with the NUL */

struct entry {
	uint64_t offset, time;
	uint64_t own_time; /* in a batch of Kafka; 0: unknown */
	struct mp_span value;
	const struct batch_record *kafka; /* NULL: not from a batch */
};

/*
 * Build the key TOPIC/OFFSET, so that a stream record has the same fields as an
 * entry in a key-value group.  Return its offset.  snprintf(3) would take a
 * tenth of the time for a record.
 */
static const char *
print_record_key(char key[KEY_MAX], const struct tail *t, uint64_t offset)
{
	const char *topic = t->options->topic;
	char digits[DIGITS_MAX] = "", *id;
	size_t at = sizeof(digits) - 1;

	do
		digits[--at] = (char)('0' + offset % 10);
	while ((offset /= 10) > 0);
	id = mempcpy(key, topic, strnlen(topic, KEY_MAX - DIGITS_MAX - 1));
	*id++ = '/';
	return memcpy(id, digits + at, sizeof(digits) - at);
}

static void
put_bytes_or_nil(struct mp_buf *b, const char *name, struct mp_span s)
{
	if (s.p != NULL)
		mp_put_kv_bin(b, name, s.p, s.len);
	else
		mp_put_kv_nil(b, name);
}

/* Append three keys with the parts that only a Kafka record can have. */
static void
put_kafka_parts(struct mp_buf *b, const struct batch_record *r)
{
	struct mp_cur at = {};
	uint32_t count = r != NULL ? batch_count_headers(r, &at) : 0;

	put_bytes_or_nil(b, "kafka_key", r != NULL ? r->key : mp_span(NULL, 0));
	mp_put_kv_bool(b, "tombstone", r != NULL && r->value.p == NULL);
	mp_put_str(b, "headers");
	mp_put_array(b, count);
	for (; count > 0; count--) {
		const struct batch_header h = batch_next_header(&at);

		mp_put_map(b, 2);
		put_bytes_or_nil(b, "name", h.name);
		put_bytes_or_nil(b, "value", h.value);
	}
}

static void
print_record(struct tail *t, const struct part *p, const struct entry *e)
{
	const char *topic = t->options->topic;
	struct mp_buf *b = &t->record;
	char key[KEY_MAX];

	mp_buf_reset(b);
	mp_put_map(b, 12);
	mp_put_kv_str(b, "id", print_record_key(key, t, e->offset));
	mp_put_kv_u64(b, "rev", e->offset);
	mp_put_kv_u64(b, "partition", p->number);
	mp_put_kv_u64(b, "offset", e->offset);
	mp_put_kv_u64(b, "time", e->time);
	mp_put_kv_u64(b, "group", cli_group(t->cli));
	mp_put_kv_bin(b, "key", key, strlen(key));
	mp_put_kv_bin(b, "topic", topic, strlen(topic));
	mp_put_kv_bin(b, "value", e->value.p, e->value.len);
	put_kafka_parts(b, e->kafka);
	cli_print_packed(t->cli, b);
}

/*
 * Run the user's command on a record, as if the key TOPIC/OFFSET had changed.
 */
static int
run_record_handler(struct tail *t, const struct part *p, const struct entry *e)
{
	json_t *event = json_pack(
	    "{s:s, s:I}", "type", "put", "rev", (json_int_t)e->offset);
	struct mp_buf b;
	char key[KEY_MAX];
	int status;

	(void)p;
	(void)print_record_key(key, t, e->offset);
	mp_buf_init(&b);
	mp_put_map(&b, 2);
	mp_put_kv_bin(&b, "key", key, strlen(key));
	mp_put_kv_bin(&b, "value", e->value.p, e->value.len);
	t->watch.raw = mp_span(b.data, b.len);
	status = watch_run_handler(&t->watch, event);
	mp_buf_release(&b);
	json_decref(event);
	return status;
}

/*
 * Print a record, or pass it to the user's handler.  Return a negative number
 * if the command should continue, else the exit status.
 */
static int
process_record(struct tail *t, struct part *p, const struct entry *e)
{
	int status = -1;

	if (e->offset < p->next)
		/* Skip this record.  It was sent only because it is in the same
		 * entry as a requested record. */
		return -1;
	/* Stop now, because a slow reader may need too long for the rest of the
	 * response.  tail_store_offsets() raises the signal. */
	if (signals_deferred() != 0)
		return 0;
	if (t->options->handler == NULL && t->watch.stores_position)
		signals_defer();
	if (t->options->handler != NULL) {
		status = run_record_handler(t, p, e);
	} else if (cli_wants_record(t->cli)) {
		print_record(t, p, e);
	} else {
		output_bytes(e->value.p, e->value.len);
		output_bytes("\n", 1);
	}
	if (status >= 0)
		return status;
	p->next = e->offset + 1;
	p->origin.time = e->time;
	p->origin.own_time = e->own_time != 0 ? e->own_time : e->time;
	p->from_ms = 0;
	t->is_unsaved = true;
	t->unsaved_records++;
	if (t->left != UINT64_MAX && --t->left == 0)
		return 0;
	return t->options->handler != NULL ? tail_store_offsets(t) : -1;
}

/* A record batch that a Kafka client has written. */
struct batch_walk {
	struct tail *tail;
	struct part *part;
	struct entry entry;
	uint64_t offset;
	bool is_compacted; /* contains records of many appends */
};

static int
process_batched_record(
    void *ctx, uint64_t place, int64_t time, const struct batch_record *r)
{
	struct batch_walk *b = ctx;

	b->entry.offset = b->offset + place;
	b->entry.value = r->value.p != NULL ? r->value : mp_span("", 0);
	b->entry.kafka = r;
	b->entry.own_time = time > 0 ? (uint64_t)time : 0;
	if (b->is_compacted && time > 0) {
		b->entry.time = (uint64_t)time;
		if (b->entry.time < b->part->from_ms)
			return -1;
	}
	return process_record(b->tail, b->part, &b->entry);
}

static int
process_entry(struct tail *t, struct part *p, struct mp_map *m)
{
	struct entry e = {.own_time = 0};
	struct mp_cur values;
	uint64_t count;
	uint32_t n = 1;
	bool is_aborted = false;
	int status = -1;

	if (mp_opt_bool(m, "aborted", &is_aborted) < 0 ||
	    mp_get_u64(m, "offset", &e.offset) < 0 ||
	    mp_get_u64(m, "count", &count) < 0 ||
	    mp_get_u64(m, "time", &e.time) < 0)
		return tail_fail_bad_response(t);
	if (mp_get_bytes(m, "data", &e.value, SIZE_MAX) == 0) {
		struct batch_walk b = {t, p, e, e.offset, false};

		(void)mp_opt_bool(m, "compacted", &b.is_compacted);
		if (!is_aborted)
			status = read_kafka_batch(
			    e.value, count, process_batched_record, &b);
		if (status == -ENOMEM)
			return cli_fail(t->cli, WIRE_BUG, "out of memory");
		/* If the bytes are not a batch, or if they cannot be
		 * decompressed, treat them as a single record. */
		if (status == -EBADMSG || status == -ENOTSUP ||
		    status == -EFBIG)
			status = process_record(t, p, &e);
		if (status < 0 && p->next < e.offset + count) {
			p->next = e.offset + count;
			p->origin.time = p->origin.own_time = e.time;
			/* Their later deletion must not look like a loss. */
			t->is_unsaved = true;
		}
		return status;
	}
	if (mp_get(m, "values", &values) < 0 || mp_read_array(&values, &n) < 0)
		return tail_fail_bad_response(t);
	for (; n > 0 && status < 0; n--, e.offset++) {
		if (mp_read_bytes(&values, &e.value) < 0)
			return tail_fail_bad_response(t);
		status = process_record(t, p, &e);
	}
	return status;
}

/* Flush the output, and store the position. */
static int
save_progress(struct tail *t)
{
	t->unsaved_len = t->unsaved_records = 0;
	if (t->options->handler == NULL && !output_flush())
		return 0;
	return tail_store_offsets(t);
}

/*
 * Return true if the position must be stored before this result is printed.
 * That takes work for each partition, so wait for as many records.
 */
static bool
must_save(const struct tail *t, const struct client_answer *a)
{
	return t->unsaved_records >= t->parts ||
	       t->unsaved_len + a->result.len > UNSAVED_LEN_MAX;
}

static bool
put_read(struct tail *t, struct part *p, struct mp_buf *b)
{
	if (t->options->follow ? !p->is_due : p->next >= p->end)
		return false;
	mp_put_array(b, 4);
	mp_put_bin(b, t->options->topic, strlen(t->options->topic));
	mp_put_u64(b, p->number);
	mp_put_u64(b, p->next);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "wait", t->read_wait_ms);
	return true;
}

/* Handle the next entries of a partition. */
static int
handle_read(struct tail *t, struct part *p, const struct client_answer *a)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len), entries;
	const uint64_t offset = p->next;
	struct offset_origin now;
	struct mp_map m;
	uint32_t count;
	int status = -1;

	if (t->is_discarded)
		return -1;
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "start", &p->start) < 0 ||
	    mp_get_u64(&m, "end", &p->end) < 0 ||
	    mp_get(&m, "entries", &entries) < 0 ||
	    mp_read_array(&entries, &count) < 0)
		return tail_fail_bad_response(t);
	now = origin_of_result(&m, a->cluster);
	/* Another history needs further requests, and can end the command. */
	if (must_save(t, a) || !origin_continues(&p->origin, &now))
		status = save_progress(t);
	if (status < 0)
		status = tail_enter_history(t, p, &now);
	route_select(t->options->route, p->group); /* for cli_group() */
	p->stable = p->read_end = p->end;
	p->owed_from = 0;
	p->is_due = count > 0 || p->next != offset;
	t->has_advanced |= p->is_due;
	if (p->next != offset || t->is_discarded)
		count = 0;
	t->unsaved_len += count > 0 ? a->result.len : 0;
	while (status < 0 && count-- > 0) {
		if (mp_read_mapping(&entries, &m) < 0)
			status = tail_fail_bad_response(t);
		else
			status = process_entry(t, p, &m);
	}
	p->is_due &= p->next < p->end;
	return status < 0 && !output_ok() ? 0 : status;
}

/* Read once from each partition that may have unread records. */
static int
read_due_parts(struct tail *t, struct part_calls *reads)
{
	const int status = tail_call_parts(t, reads);
	const bool is_discarded = t->is_discarded;
	const int saved = save_progress(t);

	t->is_discarded = is_discarded; /* a commit has cleared it */
	return status > 0 || saved < 0 ? status : saved;
}

/* Give a reloaded partition the position of `old`, or NULL if it is new. */
static void
keep_position(struct part *p, const struct part *old)
{
	struct part kept = {.number = p->number};

	if (old != NULL)
		kept = *old;
	kept.group = p->group;
	kept.start = p->start;
	kept.end = p->end;
	kept.stable = p->stable;
	kept.gaps = p->gaps;
	kept.is_due = true;
	*p = kept;
}

/*
 * Reload the topic's partitions, and keep their positions.  Check all of them
 * even after a loss, so that the messages name all lost records.
 */
static int
update_parts(struct tail *t)
{
	const int loss = wire_status_info(WIRE_COMPACTED)->exit;
	struct part *before = t->part;
	const size_t parts = t->parts;
	int status;

	t->part = NULL;
	t->part_cap = 0;
	status = tail_find_parts(t);
	if (status >= 0) {
		free(before);
		return status;
	}
	for (size_t k = 0; k < parts; k++)
		if (tail_find_part(t->part, t->parts, before[k].number) ==
			NULL &&
		    tail_leave_deleted_part(t, &before[k], before[k].stable) >=
			0)
			status = loss;
	for (size_t i = 0; i < t->parts && (status < 0 || status == loss);
	     i++) {
		struct part *p = &t->part[i];
		int moved;

		keep_position(p, tail_find_part(before, parts, p->number));
		moved = tail_move_into_range(t, p);
		status = moved >= 0 ? moved : status;
	}
	free(before);
	return status;
}

/* Look for new partitions in other groups.  Set *has_changed if there are. */
static int
refresh_route(struct tail *t, bool *has_changed)
{
	struct topic_route *r = t->options->route;
	const uint64_t rev = r->layout_rev;

	route_refresh(r);
	t->routed_ms = mono_ms();
	*has_changed = r->layout_rev != rev;
	if (*has_changed)
		tail_end_waits(t);
	return r->is_shadowed ? fail_hidden_topic(r) : -1;
}

static bool
has_due_part(const struct tail *t)
{
	for (size_t i = 0; i < t->parts; i++)
		if (t->part[i].is_due)
			return true;
	return false;
}

/*
 * Read all partitions.  If the previous pass has found nothing either, wait in
 * the last one.  For a single partition, this is the fastest way.
 */
static int
poll_parts(struct tail *t, struct part_calls *reads, bool is_idle)
{
	bool has_changed;
	int status = is_idle ? refresh_route(t, &has_changed) : -1;

	if (status < 0 && is_idle)
		status = update_parts(t);
	if (status >= 0)
		return status;
	for (size_t i = 0; i < t->parts; i++)
		t->part[i].is_due = !is_idle || i + 1 < t->parts;
	status = read_due_parts(t, reads);
	if (status >= 0 || !is_idle || t->is_discarded)
		return status;
	if (t->parts == 0) {
		cli_sleep(RETRY_MS);
		return -1;
	}
	t->part[t->parts - 1].is_due = true;
	t->read_wait_ms = t->has_advanced ? 0 : WAIT_MS;
	status = read_due_parts(t, reads);
	t->read_wait_ms = 0;
	return status;
}

/* Wait until partitions change, and read them. */
static int
follow_parts(struct tail *t, struct part_calls *reads, bool is_idle)
{
	const bool may_block = !has_due_part(t);
	const enum tail_news news =
	    t->parts > 1 ? tail_await_news(t, may_block) : NEWS_NONE;
	bool has_changed = false;
	int status = -1;

	if (news == NEWS_NONE)
		return poll_parts(t, reads, is_idle);
	if (news == NEWS_ANYWHERE)
		status = update_parts(t);
	if (status < 0)
		status = read_due_parts(t, reads);
	if (status < 0 && !t->is_discarded && !has_due_part(t) &&
	    mono_ms() - t->routed_ms >= WAIT_MS)
		status = refresh_route(t, &has_changed);
	return status < 0 && has_changed ? update_parts(t) : status;
}

static int
read_parts(struct tail *t)
{
	struct part_calls reads = {.method = "stream.read",
	    .put_params = put_read,
	    .handle = handle_read,
	    .pause = save_progress,
	    .ends_at_change = true};
	bool is_idle = false;
	int status = -1;

	t->routed_ms = mono_ms();
	while (status < 0 && (!is_idle || t->options->follow)) {
		if (t->options->handler == NULL && !output_is_read())
			return 0;
		t->has_advanced = false;
		status = t->options->follow ? follow_parts(t, &reads, is_idle)
					    : read_due_parts(t, &reads);
		is_idle = !t->has_advanced && !t->is_discarded;
		if (status < 0 && t->is_discarded)
			status = update_parts(t);
	}
	return status;
}

/*
 * Check that the requested partition exists.  Partition 0 of a missing topic is
 * valid, because the first record creates it.  With -f, a missing partition is
 * not an error: wait for it to appear.
 */
static int
check_partition(struct tail *t)
{
	uint64_t n = t->options->partition;

	if (n == UINT64_MAX || t->parts > 0 || (!t->exists && n == 0))
		return -1;
	if (!t->options->follow)
		return cli_fail(t->cli, WIRE_ABSENT,
		    "there is no partition %" PRIu64 " of topic '%.100s'", n,
		    t->options->topic);
	fprintf(stderr,
	    "raftctl: there is no partition %" PRIu64
	    " of topic '%s' yet: waiting for it\n",
	    n, t->options->topic);
	return -1;
}

/*
 * Fail if Kafka clients read this partition from a different group than the
 * selected group.  If the selected group also has records of the topic, print a
 * note instead of failing, because an earlier release may have appended records
 * to the wrong group.
 */
static int
check_kafka_group(struct tail *t)
{
	uint64_t n =
	    t->options->partition == UINT64_MAX ? 0 : t->options->partition;
	struct registry_group home;
	int elsewhere = is_in_other_group(t->cli, t->options->topic, n, &home);

	if (elsewhere <= 0)
		return elsewhere < 0 ? t->cli->status : -1;
	if (t->parts == 0)
		return fail_other_group(t->cli, t->options->topic, n, &home);
	if (t->part[0].number == n)
		note_other_group(t->options->topic, n, &home);
	return -1;
}

int
tail_stream(const struct stream_tail_options *options)
{
	struct tail t = {.options = options,
	    .cli = options->cli,
	    .left = options->left,
	    .renew_ns = UINT64_MAX,
	    .watch = {.cli = options->cli,
		.handler = options->handler,
		.resync = options->resync,
		.stores_position =
		    options->cursor != NULL || options->reader != NULL,
		.write_input = watch_write_value}};
	int status = tail_find_parts(&t);
	uint64_t mark = mono_ns();

	(void)getrandom(&mark, sizeof(mark), GRND_NONBLOCK);
	(void)snprintf(t.mark, sizeof(t.mark), "%016" PRIx64, mark);
	if (status < 0 && options->route->layout.parts == 0)
		status = check_kafka_group(&t);
	if (status < 0)
		status = check_partition(&t);
	if (status < 0)
		status = tail_find_first_records(&t);
	if (status < 0)
		status = update_parts(&t);
	if (status < 0 && (options->cursor != NULL || options->follow))
		status = tail_check_origins(&t);
	if (status < 0)
		status = tail_store_offsets(&t);
	if (status < 0)
		status = read_parts(&t);
	tail_end_waits(&t);
	free(t.part);
	mp_buf_release(&t.record);
	mp_buf_release(&t.other_offsets);
	mp_buf_release(&t.other_origins);
	watch_raise_signal(&t.watch);
	return status < 0 ? 0 : status;
}
