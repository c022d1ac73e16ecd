/*
 * member.c - a member of the consumer group, and the group's offsets.
 */
#include "tests/sim/gateways/kafka/member.h"

#include <inttypes.h>
#include <stdio.h>

#define REBALANCE_MS 2000
#define MEMBERS_MAX 64 /* includes members whose client has given up */

/* The members in a response to JoinGroup.  Only the leader gets them. */
struct member_list {
	unsigned count;
	char id[MEMBERS_MAX][MEMBER_ID_MAX];
};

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
rank_of(const struct member *m, uint32_t id_time)
{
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
		m->id[0] = '\0';
	}
	if (error == KAFKA_UNKNOWN_MEMBER ||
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

static int
join_group(struct member *m, int32_t *generation, struct member_list *list)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);
	int error;

	if (m->id[0] == '\0')
		m->id_requested = ++m->history->joins;
	kafka_begin(c, API_JOIN_GROUP, 5, false);
	kafka_put_text(c, c->group);
	kt_put_i32(&c->out, MEMBER_SESSION_MS);
	kt_put_i32(&c->out, REBALANCE_MS);
	kafka_put_text(c, m->id);
	kafka_put_text(c, m->instance);
	kafka_put_text(c, "sim"); /* type, and one protocol without data */
	kafka_put_count(c, 1);
	kafka_put_text(c, "bits");
	kt_put_bytes(&c->out, mp_span("", 0));
	if (!kafka_send(c, node) || !kafka_receive(c, node, REBALANCE_MS, NULL))
		return NO_ANSWER;
	error = kafka_read_code(c);
	*generation = kt_i32(&c->in);
	(void)kafka_text(c); /* protocol and leader */
	(void)kafka_text(c);
	if (error != KAFKA_NONE && error != KAFKA_MEMBER_ID_REQUIRED)
		return error;
	if (m->id[0] == '\0')
		m->id_received = ++m->history->joins;
	read_id(c, m->id);
	for (int32_t n = kafka_count(c); n > 0 && list->count < MEMBERS_MAX;
	     n--) {
		read_id(c, list->id[list->count++]);
		(void)kafka_text(c); /* instance and data */
		(void)kt_bytes(&c->in);
	}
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
		kt_put_i32(&c->out, 1 + 4);
		kt_put_i8(&c->out, (int8_t)bits);
		kt_put_i32(&c->out, (int32_t)number);
	}
}

static int
sync_group(struct member *m, int32_t generation, const struct member_list *list)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);
	const bool is_fenced = history_is_fenced(m->history);
	struct kt_reader assignment;
	int error;

	kafka_begin(c, API_SYNC_GROUP, 3, false);
	put_membership(m, generation);
	put_assignments(m, list);
	if (!kafka_send(c, node) || !kafka_receive(c, node, REBALANCE_MS, NULL))
		return NO_ANSWER;
	error = kafka_read_code(c);
	if (error != KAFKA_NONE)
		return error;
	assignment = kt_reader(kt_bytes(&c->in));
	m->generation = generation;
	m->partitions = (uint8_t)kt_i8(&assignment);
	world_log(m->history->world,
	    "c%u: generation %" PRId32 ", partitions %#x", c->task->number,
	    generation, m->partitions);
	mark(MARK_KAFKA_JOINED);
	if (is_fenced)
		check_assignment(
		    m->history, generation, (unsigned)kt_i32(&assignment));
	return KAFKA_NONE;
}

bool
member_join(struct member *m)
{
	struct member_list list = {.count = 0};
	int32_t generation = 0;

	return handle_code(m, join_group(m, &generation, &list)) &&
	       handle_code(m, sync_group(m, generation, &list));
}

bool
member_heartbeat(struct member *m)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);

	kafka_begin(c, API_HEARTBEAT, 3, false);
	put_membership(m, m->generation);
	return handle_code(
	    m, kafka_exchange(c, node, NULL) ? kafka_read_code(c) : NO_ANSWER);
}

void
member_leave(struct member *m)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);

	kafka_begin(c, API_LEAVE_GROUP, 1, false);
	kafka_put_text(c, c->group);
	kafka_put_text(c, m->id);
	if (m->instance == NULL)
		(void)kafka_exchange(c, node, NULL);
	else
		kafka_client_move(c);
	m->id[0] = '\0';
	m->generation = 0;
}

/* ---- offsets ------------------------------------------------------------- */

bool
member_read_offset(struct member *m, unsigned partition)
{
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);
	const struct offset_read read =
	    check_begin_offset_read(m->history, partition);
	int64_t offset;

	kafka_begin(c, API_OFFSET_FETCH, 7, true);
	kafka_put_text(c, c->group);
	kafka_put_partition(c, partition);
	kafka_put_tags(c);
	kt_put_i8(&c->out, true); /* stable */
	if (!kafka_exchange(c, node, NULL))
		return handle_code(m, NO_ANSWER);
	(void)kt_i32(&c->in);
	kafka_skip_partition(c);
	offset = kt_i64(&c->in);
	(void)kt_i32(&c->in); /* epoch and metadata */
	(void)kafka_text(c);
	if (!handle_code(m, kt_i16(&c->in)))
		return false;
	world_log(m->history->world, "c%u: partition %u has offset %" PRId64,
	    c->task->number, partition, offset);
	check_offset_read(
	    m->history, &read, rank_of(m, m->id_requested), offset);
	return true;
}

static void
put_plain_commit(struct member *m)
{
	kafka_begin(m->client, API_OFFSET_COMMIT, 7, false);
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
	const struct kafka_write commit = {
	    .partition = partition, .rank = rank_of(m, m->id_received)};
	struct kafka_client *c = m->client;
	const int node = find_coordinator(m);
	const uint32_t n = p != NULL
			       ? producer_add_write(p, TARGET_OFFSETS, commit)
			       : history_add_write(m->history, commit);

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
	kt_put_i32(&c->out, -1); /* epoch and metadata */
	kafka_put_text(c, "");
	kafka_end_partition(c);
	if (!kafka_exchange(c, node,
		p != NULL ? &p->epoch->stray_writes[TARGET_OFFSETS]
			  : &m->history->stray_commits))
		return handle_code(m, NO_ANSWER);
	if (!handle_code(m, kafka_read_partition_code(c)))
		return false;
	mark(MARK_KAFKA_OFFSET_COMMITTED);
	history_acknowledge(m->history, n);
	return true;
}
