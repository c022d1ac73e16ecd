/*
 * consumer.c - read and delete the records of a partition.
 */
#include "tests/sim/gateways/kafka/consumer.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftd/kafka/kafka.h"
#include "tests/sim/check_storage.h"
#include "tests/sim/gateways/processes.h"
#include "tests/sim/sim_server.h"

#define LATEST (-1) /* times in ListOffsets */
#define EARLIEST (-2)
#define RESOURCE_TOPIC 2
#define BATCH_CONTROL 0x20
/* from the times to the sequence number, in the head of a batch */
#define BATCH_UNUSED_LEN (8 + 8 + 8 + 2 + 4)

static void
skip_bytes(struct kt_reader *r, size_t len)
{
	while (len-- > 0)
		(void)kt_i8(r);
}

/* Advance to an offset.  The consumer has got no records before it. */
static void
skip_to(struct kafka_history *h, struct position *at, int64_t offset)
{
	for (; at->offset < offset && !h->world->group[1]->failed; at->offset++)
		if (at->reads_committed)
			check_skipped(h, at->partition, at->offset);
		else
			world_fail(h->world,
			    "kafka: lost record: read_uncommitted skips offset "
			    "%" PRId64 " in partition %u",
			    at->offset, at->partition);
}

static void
read_record(struct kafka_history *h, struct position *at, struct kt_reader *r,
    int64_t base)
{
	int64_t offset;
	uint32_t record;

	skip_bytes(r, 3); /* length, attributes and time */
	offset = base + (int64_t)kt_varint(r) / 2;
	skip_bytes(r, 2); /* lengths of the key and the value */
	record = (uint32_t)kt_i32(r);
	skip_bytes(r, 1); /* headers */
	if (offset < at->offset)
		return;
	skip_to(h, at, offset);
	mark(MARK_KAFKA_CONSUMED);
	check_record_offset(h, record, at->partition, offset);
	if (at->reads_committed && !h->world->group[1]->failed)
		check_committed_read(h, record);
	at->offset++;
}

static void
read_batch(struct kafka_history *h, struct position *at, struct kt_reader *all)
{
	const int64_t base = kt_i64(all);
	struct kt_reader r = kt_reader(kt_bytes(all));
	int32_t last, count;
	bool is_control;

	skip_bytes(&r, 4 + 1 + 4); /* epoch, magic and checksum */
	is_control = (kt_i16(&r) & BATCH_CONTROL) != 0;
	last = kt_i32(&r);
	skip_bytes(&r, BATCH_UNUSED_LEN);
	count = kt_count(&r, 1);
	if (base + last < at->offset)
		world_fail(h->world,
		    "kafka: reordered: a consumer at offset %" PRId64
		    " gets offset %" PRId64,
		    at->offset, base);
	for (; !is_control && count > 0; count--)
		read_record(h, at, &r, base);
	if (all->is_bad || r.is_bad)
		world_fail(h->world, "kafka: a consumer gets an invalid batch");
	skip_to(h, at, base + last + 1);
}

/* Choose one of the versions whose fields differ. */
static int
fetch_version(struct kafka_client *c)
{
	return c->knows_uuids ? (int)ONE_OF(&c->task->prng, 12, 13, 18) : 4;
}

void
consumer_put_fetch(struct kafka_client *c, struct position *const at[],
    unsigned count, int32_t len)
{
	const int version = fetch_version(c);

	kafka_begin(c, API_FETCH, version, version >= 12);
	if (version < 15)
		kt_put_i32(&c->out, -1); /* replica */
	kt_put_i32(&c->out, CONSUMER_WAIT_MS);
	kt_put_i32(&c->out, 1); /* least and most bytes */
	kt_put_i32(&c->out, len);
	kt_put_i8(&c->out, (int8_t)at[0]->reads_committed);
	if (c->is_compact)
		kt_put_i64(&c->out, UINT32_MAX); /* no session */
	kafka_put_count(c, 1);
	kafka_put_topic(c);
	kafka_put_count(c, count);
	for (unsigned i = 0; i < count; i++) {
		kt_put_i32(&c->out, (int32_t)at[i]->partition);
		if (c->is_compact)
			kt_put_i32(&c->out, -1); /* epoch of the leader */
		kt_put_i64(&c->out, at[i]->offset);
		if (c->is_compact) {
			kt_put_i32(&c->out, -1); /* last epoch, and start */
			kt_put_i64(&c->out, -1);
		}
		kt_put_i32(&c->out, len);
		kafka_put_tags(c);
	}
	if (c->is_compact) {
		kafka_put_tags(c);
		kafka_put_count(c, 0); /* forgotten partitions, and rack */
		kafka_put_text(c, "");
	}
}

void
consumer_begin_response(struct kafka_client *c)
{
	(void)kt_i32(&c->in); /* throttle time */
	if (c->is_compact)
		skip_bytes(&c->in, 2 + 4); /* error and session */
	(void)kafka_count(c);
	kafka_skip_topic(c);
	(void)kafka_count(c);
}

int
consumer_read_partition(struct kafka_client *c, unsigned partition,
    int64_t *end, struct mp_span *batches)
{
	const int32_t number = kt_i32(&c->in);
	const int error = kt_i16(&c->in);
	struct world *w = c->task->world;

	*end = kt_i64(&c->in);
	skip_bytes(&c->in, c->is_compact ? 8 + 8 : 8); /* stable, and start */
	if (kafka_count(c) > 0)
		world_fail(w, "kafka: a list of aborted transactions");
	if (c->is_compact)
		(void)kt_i32(&c->in); /* preferred replica */
	*batches = c->is_compact ? kt_compact(&c->in) : kt_bytes(&c->in);
	kafka_skip_tags(c);
	if (c->in.is_bad || number != (int32_t)partition)
		world_fail(w, "kafka: a Fetch lacks partition %u", partition);
	return error;
}

/* What a consumer checks about all batches of a response. */
struct fetch_check {
	size_t len, len_max;
	unsigned lagging; /* find_lagging_groups() before the request */
};

/*
 * Return the stream groups, as bits, in which a running node lacks entries that
 * were committed together with other servers.
 * EXCUSE: "a server that lags behind the other replicas"
 */
static unsigned
find_lagging_groups(const struct world *w, int node)
{
	struct raft_status st;
	unsigned groups = 0;

	for (unsigned g = 2; g <= w->groups && node != NO_NODE; g++)
		if (server_status(w->group[g]->server[node], &st) &&
		    st.applied < check_committed(w->group[g]) &&
		    check_config(w->group[g], 0)->count > 1)
			groups |= 1u << g;
	return groups;
}

/* Return the group of a partition as a bit, or all bits if no node knows it. */
static unsigned
find_group_bit(const struct kafka_client *c, unsigned partition)
{
	struct world *w = c->task->world;

	for (unsigned n = 0; n < w->nodes; n++) {
		struct process *d = process_find(w, n, SERVICE_KAFKA);
		const struct topic *t =
		    d == NULL ? NULL
			      : partitions_find(kafka_of(d),
				    mp_span(c->topic, strlen(c->topic)));

		if (t != NULL && partition < t->layout.parts)
			return 1u
			       << partition_record_group(&t->layout, partition);
	}
	return ~0u;
}

static void
check_batches(struct world *w, struct fetch_check *check, struct mp_span s)
{
	struct kt_reader all = kt_reader(s), batch;

	while (!kt_done(&all) && !all.is_bad) {
		const bool is_first = check->len == 0;

		(void)kt_i64(&all);
		batch = kt_reader(kt_bytes(&all));
		check->len += 8 + 4 + (size_t)(batch.end - batch.p);
		if (!is_first && check->len > check->len_max)
			world_fail(w, "kafka: a Fetch exceeds its size limit");
		if (kt_i32(&batch) != 0)
			world_fail(
			    w, "kafka: a batch has another leader epoch");
	}
}

/* A consumer asks only for offsets that exist, were deleted or have expired. */
static void
handle_out_of_range(struct kafka_history *h, struct position *at)
{
	const int64_t trimmed = h->partition[at->partition].trimmed;

	mark(MARK_KAFKA_OUT_OF_RANGE);
	if (at->offset < trimmed)
		at->offset = trimmed;
	else if (h->world->conf.retention_ms != 0)
		at->is_overtaken = true;
	else
		world_fail(h->world,
		    "kafka: lost record: offset %" PRId64
		    " is out of range in partition %u",
		    at->offset, at->partition);
}

/* Ask for the offset at a time, such as LATEST.  Return true on success. */
static bool
list_offset(
    struct kafka_client *c, unsigned partition, int64_t time, int64_t *offset)
{
	const int node = kafka_leader(c, partition);
	int error = NO_ANSWER;

	kafka_begin(c, API_LIST_OFFSETS, 1, false);
	kt_put_i32(&c->out, -1); /* replica */
	kafka_put_partition(c, partition);
	kt_put_i64(&c->out, time);
	if (kafka_exchange(c, node, NULL)) {
		kafka_skip_partition(c);
		error = kt_i16(&c->in);
		(void)kt_i64(&c->in); /* time */
		*offset = kt_i64(&c->in);
	}
	if (error != KAFKA_NONE)
		kafka_back_off(c, error);
	return error == KAFKA_NONE;
}

/* Continue with the oldest record, as with auto.offset.reset=earliest. */
static void
reset_offset(
    struct kafka_client *c, struct kafka_history *h, struct position *at)
{
	int64_t start;

	if (at->is_overtaken &&
	    list_offset(c, at->partition, EARLIEST, &start)) {
		check_expired(h, at->partition, at->offset, start);
		at->offset = start;
	}
	at->is_overtaken = false;
}

/*
 * Read one partition of the response, and return its error.  `known_end` is the
 * end that clients knew before the request.
 */
static int
read_fetched(struct kafka_client *c, struct kafka_history *h,
    struct position *at, int64_t known_end, struct fetch_check *check)
{
	struct mp_span data;
	int64_t end;
	const int error =
	    consumer_read_partition(c, at->partition, &end, &data);
	struct kt_reader batches = kt_reader(data);

	check_batches(h->world, check, data);
	if (error == KAFKA_OFFSET_OUT_OF_RANGE)
		handle_out_of_range(h, at);
	if (error != KAFKA_NONE || end < 0) /* or it was not read */
		return error;
	if (end < known_end &&
	    (check->lagging & find_group_bit(c, at->partition)) == 0)
		world_fail(h->world,
		    "kafka: stale end: %" PRId64 " instead of %" PRId64
		    " in partition %u",
		    end, known_end, at->partition);
	at->high_watermark = end;
	while (!kt_done(&batches) && !batches.is_bad)
		read_batch(h, at, &batches);
	return KAFKA_NONE;
}

static bool
fetch_from(struct kafka_client *c, struct kafka_history *h, int node,
    struct position *const at[], unsigned count)
{
	struct fetch_check check = {
	    .len_max = ONE_OF(&c->task->prng, 1, 500, 1 << 20),
	    .lagging = find_lagging_groups(h->world, node)};
	int64_t known_end[SIM_PARTITIONS_MAX];
	int error = KAFKA_NONE, one;

	for (unsigned i = 0; i < count; i++)
		known_end[i] = h->partition[at[i]->partition].end;
	consumer_put_fetch(c, at, count, (int32_t)check.len_max);
	if (!kafka_send(c, node) ||
	    !kafka_receive(c, node, CONSUMER_WAIT_MS, NULL)) {
		kafka_back_off(c, NO_ANSWER);
		return false;
	}
	consumer_begin_response(c);
	for (unsigned i = 0; i < count; i++) {
		one = read_fetched(c, h, at[i], known_end[i], &check);
		error = one != KAFKA_NONE ? one : error;
	}
	if (error != KAFKA_NONE)
		kafka_back_off(c, error);
	for (unsigned i = 0; i < count; i++)
		reset_offset(c, h, at[i]);
	return error == KAFKA_NONE;
}

bool
consumer_fetch(
    struct kafka_client *c, struct kafka_history *h, struct position *at)
{
	return fetch_from(c, h, kafka_leader(c, at->partition), &at, 1);
}

void
consumer_fetch_many(struct kafka_client *c, struct kafka_history *h,
    struct position at[], unsigned first)
{
	const int node = kafka_leader(c, first);
	struct position *chosen[SIM_PARTITIONS_MAX] = {&at[first]};
	unsigned count = 1;

	for (unsigned p = 0; p < h->partitions; p++)
		if (p != first && c->leader[p] == node)
			chosen[count++] = &at[p];
	(void)fetch_from(c, h, node, chosen, count);
}

void
consumer_list_end(
    struct kafka_client *c, struct kafka_history *h, unsigned partition)
{
	const int64_t known_end = h->partition[partition].end;
	int64_t end;

	if (!list_offset(c, partition, LATEST, &end))
		return;
	if (end < known_end)
		world_fail(h->world,
		    "kafka: ListOffsets returns the end %" PRId64
		    " instead of %" PRId64 " in partition %u",
		    end, known_end, partition);
	else
		mark(MARK_KAFKA_END_LISTED);
}

void
consumer_delete_records(struct kafka_client *c, struct kafka_history *h,
    unsigned partition, int64_t offset)
{
	const int node = kafka_leader(c, partition);

	if (h->partition[partition].trimmed < offset)
		h->partition[partition].trimmed = offset;
	world_log(h->world, "c%u: delete before %" PRId64 " in partition %u",
	    c->task->number, offset, partition);
	kafka_begin(
	    c, API_DELETE_RECORDS, c->knows_uuids ? 2 : 1, c->knows_uuids);
	kafka_put_partition(c, partition);
	kt_put_i64(&c->out, offset);
	kafka_end_partition(c);
	kt_put_i32(&c->out, CONSUMER_WAIT_MS);
	if (!kafka_exchange(c, node, NULL)) {
		kafka_back_off(c, NO_ANSWER);
		return;
	}
	(void)kt_i32(&c->in);
	kafka_skip_partition(c);
	(void)kt_i64(&c->in); /* new start */
	if (kt_i16(&c->in) == KAFKA_NONE)
		mark(MARK_KAFKA_TRIMMED);
	else
		c->leader[partition] = NO_NODE;
}

bool
consumer_limit_retention(struct kafka_client *c)
{
	const int node = kafka_leader(c, 0);
	int error = NO_ANSWER;
	char ms[24];

	snprintf(ms, sizeof(ms), "%" PRIu64, c->task->world->conf.retention_ms);
	kafka_begin(c, API_INCREMENTAL_ALTER_CONFIGS, 0, false);
	kafka_put_count(c, 1);
	kt_put_i8(&c->out, RESOURCE_TOPIC);
	kafka_put_topic(c);
	kafka_put_count(c, 1);
	kafka_put_text(c, "retention.ms");
	kt_put_i8(&c->out, 0); /* set it */
	kafka_put_text(c, ms);
	kt_put_i8(&c->out, 0); /* do not only validate */
	if (kafka_exchange(c, node, NULL)) {
		(void)kt_i32(&c->in); /* throttle time */
		(void)kafka_count(c);
		error = kt_i16(&c->in);
	}
	if (error != KAFKA_NONE)
		kafka_back_off(c, error);
	return error == KAFKA_NONE;
}
