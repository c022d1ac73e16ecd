/*
 * member.c - a member of the consumer group, and the group's offsets.
 */
#include "tests/sim/gateways/kafka/member.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftd/kafka/topics/topic_ids.h"
#include "tests/sim/gateways/kafka/heartbeat.h"

#define MEMBERS_MAX 64 /* includes members whose client has given up */

/* The members in a response to JoinGroup.  Only the leader gets them. */
struct member_list {
	unsigned count;
	char id[MEMBERS_MAX][MEMBER_ID_MAX];
};

/*
 * Begin a request in an old or in a compact version, and return true for the
 * latter.  A member changes between them when it gets a new connection.
 */
static bool
begin_request(struct member *m, enum api_key key, int old, int compact)
{
	const bool is_new = kafka_prefers_new(m->client);

	kafka_begin(m->client, key, is_new ? compact : old, is_new);
	return is_new;
}

static void
put_bytes(struct kafka_client *c, const void *data, size_t len)
{
	if (c->is_compact)
		kt_put_compact(&c->out, mp_span(data, len));
	else
		kt_put_bytes(&c->out, mp_span(data, len));
}

static struct mp_span
read_bytes(struct kafka_client *c)
{
	return c->is_compact ? kt_compact(&c->in) : kt_bytes(&c->in);
}

static int
find_coordinator(struct member *m)
{
	return kafka_coordinator(
	    m->client, COORDINATOR_GROUP, m->client->group);
}

/*
 * Return a number that is higher for a later owner of a partition.  The
 * successor of a static member has the same generation, but a new ID.  The
 * order of two IDs is certain only if their requests did not overlap, so a read
 * passes id_requested, and a commit passes id_received.
 */
static uint64_t
rank_of(const struct member *m, unsigned partition, uint32_t id_time)
{
	if (m->is_kip848 && m->generation != 0)
		return (uint64_t)m->owned_since[partition] << 32;
	return m->generation == 0 ? 0 : (uint64_t)m->generation << 32 | id_time;
}

static bool
handle_code(struct member *m, int error)
{
	if (error == KAFKA_NONE)
		return true;
	if (error == KAFKA_FENCED_INSTANCE)
		error = KAFKA_UNKNOWN_MEMBER;
	if (error == KAFKA_UNKNOWN_MEMBER) {
		mark(MARK_KAFKA_EXPELLED);
		if (!m->is_kip848)
			m->id[0] = '\0';
	}
	if (error == KAFKA_UNSUPPORTED_VERSION) {
		m->is_kip848 = false;
		m->id[0] = '\0';
	}
	if (error == KAFKA_UNKNOWN_MEMBER || error == KAFKA_FENCED_EPOCH ||
	    error == KAFKA_ILLEGAL_GENERATION ||
	    error == KAFKA_REBALANCE_IN_PROGRESS)
		m->generation = 0;
	kafka_back_off(m->client, error);
	return false;
}

static void
put_membership(struct member *m, int32_t generation)
{
	kafka_put_text(m->client, m->client->group);
	kt_put_i32(&m->client->out, generation);
	kafka_put_text(m->client, m->id);
	kafka_put_text(m->client, m->instance);
}

static void
read_id(struct kafka_client *c, char id[MEMBER_ID_MAX])
{
	const struct mp_span text = kafka_text(c);

	snprintf(id, MEMBER_ID_MAX, "%.*s", (int)text.len,
	    text.p != NULL ? (const char *)text.p : "");
}

/* ---- generations --------------------------------------------------------- */

/* Write the type of the group, and the start of its only protocol. */
static void
put_type(struct kafka_client *c, bool is_list)
{
	kafka_put_text(c, "consumer");
	if (is_list)
		kafka_put_count(c, 1);
	kafka_put_text(c, "range");
}

/* Write a consumer's metadata, or its assignment if `number` is not 0. */
static void
put_consumer_data(struct kafka_client *c, unsigned bits, int32_t number)
{
	struct mp_buf b;

	mp_buf_init(&b);
	kt_put_i16(&b, 0); /* version, and one topic */
	kt_put_i32(&b, 1);
	kt_put_str(&b, c->topic);
	if (number != 0)
		kt_put_i32(&b, __builtin_popcount(bits));
	for (int32_t p = 0; p < SIM_PARTITIONS_MAX; p++)
		if ((bits >> p & 1) != 0)
			kt_put_i32(&b, p);
	kt_put_i32(&b, 4); /* data of the assignor */
	kt_put_i32(&b, number);
	put_bytes(c, b.data, b.len);
	mp_buf_release(&b);
}

/* Return the number of the assignment, or 0 if the server has made it. */
static int32_t
read_consumer_data(struct kt_reader *f, uint8_t *bits)
{
	*bits = 0;
	(void)kt_i16(f);
	for (int32_t topics = kt_count(f, 1); topics > 0; topics--) {
		(void)kt_text(f);
		for (int32_t n = kt_count(f, 4); n > 0; n--)
			*bits |= (uint8_t)(1u << kt_i32(f));
	}
	return kt_i32(f) > 0 ? kt_i32(f) : 0;
}

static int
join_group(struct member *m, int32_t *generation, struct member_list *list)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);
	struct mp_span leader;
	bool is_new, skips;
	int error;

	if (m->id[0] == '\0')
		m->id_requested = ++m->history->joins;
	is_new = begin_request(m, API_JOIN_GROUP, 5, 9);
	kafka_put_text(c, c->group);
	kt_put_i32(&c->out, MEMBER_SESSION_MS);
	kt_put_i32(&c->out, MEMBER_REBALANCE_MS);
	kafka_put_text(c, m->id);
	kafka_put_text(c, m->instance);
	put_type(c, true);
	put_consumer_data(c, 0, 0);
	kafka_put_tags(c);
	if (is_new)
		kafka_put_text(c, NULL); /* reason */
	if (!kafka_send(c, node) ||
	    !kafka_receive(c, node, MEMBER_REBALANCE_MS, NULL))
		return NO_ANSWER;
	error = kafka_read_code(c);
	*generation = kt_i32(&c->in);
	if (is_new)
		(void)kafka_text(c); /* type and protocol */
	(void)kafka_text(c);
	leader = kafka_text(c);
	skips = is_new && kt_i8(&c->in) != 0;
	if (error != KAFKA_NONE && error != KAFKA_MEMBER_ID_REQUIRED)
		return error;
	if (m->id[0] == '\0')
		m->id_received = ++m->history->joins;
	read_id(c, m->id);
	for (int32_t n = kafka_count(c); n > 0 && list->count < MEMBERS_MAX;
	     n--) {
		read_id(c, list->id[list->count++]);
		(void)kafka_text(c); /* instance and data */
		(void)read_bytes(c);
		if (is_new)
			kt_skip_tags(&c->in);
	}
	if (skips && (m->instance == NULL || !mp_span_eq(leader, m->id)))
		world_fail(m->history->world,
		    "kafka: only a static leader may skip the assignment");
	if (skips)
		list->count = 0;
	return error;
}

/* An assignment has the partitions, and a number that no other one has. */
static void
put_assignments(struct member *m, const struct member_list *list)
{
	struct kafka_client *c = m->client;
	const uint64_t number = prng_range(&c->task->prng, 1, INT32_MAX);

	kafka_put_count(c, list->count);
	for (unsigned i = 0; i < list->count; i++) {
		unsigned bits = 0;

		for (unsigned p = 0; p < m->history->partitions; p++)
			bits |= (unsigned)((number + p) % list->count == i)
				<< p;
		kafka_put_text(c, list->id[i]);
		put_consumer_data(c, bits, (int32_t)number);
		kafka_put_tags(c);
	}
}

static int
sync_group(struct member *m, int32_t generation, const struct member_list *list)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);
	struct kt_reader assignment;
	int32_t number;
	int error;

	(void)begin_request(m, API_SYNC_GROUP, 3, 5);
	put_membership(m, generation);
	if (c->is_compact)
		put_type(c, false);
	put_assignments(m, list);
	if (!kafka_send(c, node) ||
	    !kafka_receive(c, node, MEMBER_REBALANCE_MS, NULL))
		return NO_ANSWER;
	error = kafka_read_code(c);
	if (error != KAFKA_NONE)
		return error;
	if (c->is_compact) {
		(void)kafka_text(c); /* type and protocol */
		(void)kafka_text(c);
	}
	assignment = kt_reader(read_bytes(c));
	if (assignment.p == assignment.end)
		world_fail(m->history->world,
		    "kafka: a member of generation %" PRId32
		    " has no assignment",
		    generation);
	m->generation = generation;
	number = read_consumer_data(&assignment, &m->partitions);
	world_log(m->history->world,
	    "c%u: generation %" PRId32 ", partitions %#x", c->task->number,
	    generation, m->partitions);
	mark(MARK_KAFKA_JOINED);
	if (number != 0)
		check_assignment(m->history, generation, (unsigned)number);
	return KAFKA_NONE;
}

bool
member_join(struct member *m)
{
	struct member_list list = {.count = 0};
	int32_t generation = 0;

	if (m->is_kip848)
		return handle_code(m, heartbeat_exchange(m));
	return handle_code(m, join_group(m, &generation, &list)) &&
	       handle_code(m, sync_group(m, generation, &list));
}

bool
member_heartbeat(struct member *m)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);

	if (m->is_kip848)
		return handle_code(m, heartbeat_exchange(m));
	(void)begin_request(m, API_HEARTBEAT, 3, 4);
	put_membership(m, m->generation);
	return handle_code(
	    m, kafka_exchange(c, node, NULL) ? kafka_read_code(c) : NO_ANSWER);
}

static void
leave_classic(struct member *m)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);

	(void)begin_request(m, API_LEAVE_GROUP, 1, 5);
	kafka_put_text(c, c->group);
	if (c->is_compact)
		kafka_put_count(c, 1);
	kafka_put_text(c, m->id);
	if (c->is_compact) {
		kafka_put_text(c, NULL); /* instance and reason */
		kafka_put_text(c, "done");
		kafka_put_tags(c);
	}
	if (m->instance == NULL)
		(void)kafka_exchange(c, node, NULL);
	else
		kafka_client_move(c);
}

void
member_start(struct member *m)
{
	struct task *t = m->client->task;
	const uint64_t ppm = t->world->conf.kip848_ppm;

	m->id[0] = '\0';
	m->generation = 0;
	m->is_kip848 = ppm != 0 && prng_below(&t->prng, 1000000) < ppm;
}

void
member_leave(struct member *m)
{
	if (m->is_kip848)
		heartbeat_leave(m);
	else
		leave_classic(m);
	member_start(m);
}

/* ---- offsets ------------------------------------------------------------- */

/* Return the newest usable version of OffsetCommit and OffsetFetch. */
static int
offsets_version(const struct kafka_client *c)
{
	return topic_uuid_is_null(c->uuid) ? 9 : 10;
}

/* Read OffsetFetch up to the topics of its group.  It can have none. */
static int
read_batched_group(struct kafka_client *c)
{
	struct kt_reader topics;

	(void)kafka_count(c);
	(void)kafka_text(c);
	topics = c->in;
	return kt_compact_count(&topics, 1) > 0 ? KAFKA_NONE : kt_i16(&topics);
}

bool
member_read_offset(struct member *m, unsigned partition)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);
	const struct offset_read read =
	    check_begin_offset_read(m->history, partition);
	const bool is_batch = kafka_prefers_new(c);
	int64_t offset;
	int32_t epoch;

	kafka_begin(
	    c, API_OFFSET_FETCH, is_batch ? offsets_version(c) : 7, true);
	if (is_batch)
		kafka_put_count(c, 1);
	kafka_put_text(c, c->group);
	if (is_batch) {
		kafka_put_text(c, NULL); /* member and its epoch */
		kt_put_i32(&c->out, -1);
	}
	kafka_put_partition(c, partition);
	kafka_put_tags(c);
	if (is_batch)
		kafka_put_tags(c);
	kt_put_i8(&c->out, true); /* stable */
	if (!kafka_exchange(c, node, NULL))
		return handle_code(m, NO_ANSWER);
	(void)kt_i32(&c->in);
	if (is_batch && !handle_code(m, read_batched_group(c)))
		return false;
	kafka_skip_partition(c);
	offset = kt_i64(&c->in);
	epoch = kt_i32(&c->in);
	(void)kafka_text(c); /* metadata */
	if (!handle_code(m, kt_i16(&c->in)))
		return false;
	/* Each commit sends its offset modulo 2 as the epoch.  Only 0 is an
	 * epoch of this cluster. */
	if (epoch != -1 && (epoch != 0 || offset % 2 != 0))
		world_fail(m->history->world,
		    "kafka: offset %" PRId64 " has the epoch %" PRId32, offset,
		    epoch);
	world_log(m->history->world, "c%u: partition %u has offset %" PRId64,
	    c->task->number, partition, offset);
	check_offset_read(
	    m->history, &read, rank_of(m, partition, m->id_requested), offset);
	return true;
}

static void
put_plain_commit(struct member *m)
{
	(void)begin_request(
	    m, API_OFFSET_COMMIT, 7, offsets_version(m->client));
	put_membership(m, m->generation);
}

static void
put_transactional_commit(struct member *m, const struct producer *p)
{
	struct kafka_client *c = m->client;

	kafka_begin(c, API_TXN_OFFSET_COMMIT, p->uses_kip890 ? 5 : 3, true);
	kafka_put_text(c, p->id);
	kafka_put_text(c, c->group);
	kt_put_i64(&c->out, p->epoch->producer);
	kt_put_i16(&c->out, p->epoch->epoch);
	kt_put_i32(&c->out, m->generation);
	kafka_put_text(c, m->id);
	kafka_put_text(c, m->instance);
}

bool
member_commit(struct member *m, unsigned partition, struct producer *p)
{
	const struct kafka_write commit = {.partition = partition,
	    .rank = rank_of(m, partition, m->id_received)};
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);
	const uint32_t n = p != NULL
			       ? producer_add_write(p, TARGET_OFFSETS, commit)
			       : history_add_write(m->history, commit);
	const int32_t newest = m->history->partition[partition].owner_epoch;

	world_log(m->history->world,
	    "c%u: commit offset %" PRIu32 " for partition %u%s",
	    c->task->number, n, partition,
	    p != NULL ? " in the transaction" : "");
	if (p != NULL)
		put_transactional_commit(m, p);
	else
		put_plain_commit(m);
	kafka_put_partition(c, partition);
	kt_put_i64(&c->out, n);
	kt_put_i32(&c->out, (int32_t)(n % 2)); /* epoch and metadata */
	kafka_put_text(c, "");
	kafka_end_partition(c);
	if (!kafka_exchange(c, node,
		p != NULL ? &p->epoch->stray_writes[TARGET_OFFSETS]
			  : &m->history->stray_commits))
		return handle_code(m, NO_ANSWER);
	if (!handle_code(m, kafka_read_partition_code(c)))
		return false;
	mark(MARK_KAFKA_OFFSET_COMMITTED);
	if (m->is_kip848 && m->generation != 0)
		check_owner(m->history, m->owned_since[partition], newest);
	history_acknowledge(m->history, n);
	return true;
}
