/*
 * offset_commit.c - OffsetCommit and TxnOffsetCommit.
 */
#include "raftd/kafka/consumers/offset_commit.h"

#include "raftctl/lib/wire/feature_level.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/consumers/group_rights.h"
#include "raftd/kafka/consumers/reader_names.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/coordinator/partition_owners.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/transactions/transaction_steps.h"

/* limit for the metadata of a commit, as in Kafka */
#define METADATA_LEN_MAX 4096
/* size of an offset without its topic and metadata */
#define OFFSET_HEAD_MAX 32
/* size of a commit without its offsets and group name */
#define COMMIT_HEAD_MAX (160 + TRANSACTION_ID_MAX)
/* A commit waits this long for the members of its group to be stored. */
#define STORE_WAIT_MS 2000
#define STORE_PAUSE_MS 10
/* first version of OffsetCommit that members with KIP-848 use */
#define KIP848_SINCE 9
/* versions of TxnOffsetCommit, see struct transaction */
#define ABORTABLE_SINCE 4
#define IMPLICIT_SINCE 5

/* ---- OffsetCommit -------------------------------------------------------- */

static void
read_offset_to_commit(struct request *r, struct part *p)
{
	p->offset = kt_i64(&r->reader);
	if (r->version >= 6)
		p->committed_epoch = kt_i32(&r->reader);
	if (r->version == 1)
		(void)kt_i64(&r->reader); /* time of the commit */
	p->data = field_text(r);
}

static enum kafka_error
commit_error(struct request *r, const struct client_reply *reply)
{
	bool succeeded = true;
	struct mp_map m;

	if (reply->status == WIRE_CONDITION)
		return KAFKA_NOT_COORDINATOR;
	if (reply->status != WIRE_OK)
		return kafka_group_error_of(reply->error);
	if (coordinator_is_fenced(r->kafka, r->group, reply))
		return KAFKA_COORDINATOR_LOADING;
	/* The commit does not succeed if its transaction has ended. */
	if (reply_map(reply, &m) == 0)
		(void)mp_opt_bool(&m, "succeeded", &succeeded);
	return succeeded ? KAFKA_NONE : transaction_ended_error(r->transaction);
}

static void
on_commit(struct request *r, struct part *p, const struct client_reply *reply)
{
	const enum kafka_error error = commit_error(r, reply);

	(void)p;
	for (uint32_t i = 0; error != KAFKA_NONE && i < r->parts; i++)
		if (r->part[i].is_due)
			r->part[i].error = error;
}

static void check_and_commit(struct request *);
static void commit_valid_offsets(struct request *);

static void
look_up_again(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		if (r->part[i].error != KAFKA_UNKNOWN_TOPIC_ID)
			r->part[i].error = KAFKA_NONE;
	offset_commit_look_up(r, PARTITIONS_LEADER, commit_valid_offsets);
}

/*
 * Handle a commit that has named a deleted topic.  The cache may have been
 * outdated, so a young request is repeated.  An older one could carry offsets
 * of the deleted topic into its successor.
 */
static void
handle_deleted_topic(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		if (r->part[i].is_due)
			partitions_remove(r->kafka, r->part[i].topic);
	if (r->lookup == PARTITIONS_KNOWN && !request_is_abandoned(r) &&
	    request_may_retry(r, PARTITIONS_SUCCESSOR_MS))
		r->next = look_up_again;
}

/*
 * If the group has changed since the member was checked, check it again.  Do
 * not repeat an abandoned commit, because the client may have sent a newer one.
 */
static void
on_checked_commit(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	if (coordinator_is_fenced(r->kafka, r->group, reply) &&
	    !request_is_abandoned(r) && request_may_retry(r, REQUEST_MS))
		r->next = check_and_commit;
	else
		on_commit(r, p, reply);
	if (reply->status == WIRE_ABSENT)
		handle_deleted_topic(r);
}

/*
 * Write a committed offset.  A negative offset is stored modulo 2^64.  Clients
 * treat a negative offset as missing, and start at their default position.
 * kafkajs relies on this behavior to reset a consumer group.
 */
static void
put_committed_offset(struct mp_buf *b, const struct part *p)
{
	const bool has_epoch = p->committed_epoch >= 0;

	mp_put_array(b, 5 + has_epoch);
	mp_put_strn(b, p->topic.p, p->topic.len);
	mp_put_u64(b, (uint64_t)p->number);
	mp_put_u64(b, (uint64_t)p->offset);
	mp_put_bin(
	    b, p->data.p == NULL ? (const void *)"" : p->data.p, p->data.len);
	mp_put_u64(b, p->topic_id);
	if (has_epoch)
		mp_put_u64(b, (uint64_t)p->committed_epoch);
}

/* r->state points to the counter of pending commits of a coordinator slot. */
void
offset_commit_release(struct request *r)
{
	unsigned *commits = r->state;

	if (commits != NULL)
		--*commits;
}

/*
 * Return how many offsets fit into `room` bytes, starting at r->part[from].
 * Set *next to the index at which the next call to raftd must start.
 */
static uint32_t
count_offsets(
    const struct request *r, uint32_t from, size_t room, uint32_t *next)
{
	const struct part *p;
	uint32_t count = 0;
	size_t len;

	for (*next = from; *next < r->parts; ++*next) {
		p = &r->part[*next];
		if (!p->is_due)
			continue;
		len = OFFSET_HEAD_MAX + p->topic.len + p->data.len;
		if (len > room)
			break;
		room -= len;
		count++;
	}
	return count;
}

/* Commit the offset of each partition in r->part[] whose is_due is true. */
static void
commit_offsets(struct request *r, request_cb *cb)
{
	unsigned *commits =
	    &r->kafka->slots.commits[coordinator_slot(r->group)];
	const struct mp_span reader = reader_of_group(r->group);
	const bool has_keep =
	    r->keep_ms > 0 &&
	    coordinator_streams(r->kafka, r->group)->level >= FSM_LEVEL_KEEP;
	size_t room = request_call_len_max(r->kafka) - COMMIT_HEAD_MAX;
	uint32_t next, count;
	struct mp_buf b;

	room -= reader.len < room ? reader.len : room;
	for (uint32_t from = 0; from < r->parts; from = next) {
		count = count_offsets(r, from, room, &next);
		if (count == 0)
			break;
		mp_buf_init(&b);
		mp_put_array(&b, 3);
		mp_put_bin(&b, reader.p, reader.len);
		mp_put_array(&b, count);
		for (uint32_t i = from; i < next; i++)
			if (r->part[i].is_due)
				put_committed_offset(&b, &r->part[i]);
		coordinator_put_fence(&b, r->kafka, r->group,
		    r->transaction != NULL ? TRANSACTION_OPTIONS : has_keep);
		if (r->transaction != NULL)
			transaction_put_options(&b, r->transaction);
		else if (has_keep)
			mp_put_kv_u64(&b, "keep_ms", (uint64_t)r->keep_ms);
		if (r->state == NULL)
			++*commits;
		r->state = commits;
		request_call(r, NULL,
		    coordinator_streams(r->kafka, r->group)->group,
		    "stream.commit", &b, 0, REQUEST_MS, cb);
	}
}

void
offset_commit_unchecked(struct request *r)
{
	commit_offsets(r, on_commit);
}

void
offset_commit_look_up(struct request *r, enum partitions_lookup lookup,
    void (*next)(struct request *))
{
	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];

		p->skips_lookup = i > 0 && p->topic_number == p[-1].topic_number
				      ? p[-1].skips_lookup
				      : p->uuid == NULL &&
					    !rights_may_read(r, p->topic, NULL);
	}
	partitions_look_up(r, lookup, next);
}

void
offset_commit_take_ids(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];
		const struct topic *t = partitions_topic_of(p);

		p->topic_id = t == NULL || p->skips_lookup ? 0 : t->id;
	}
}

/*
 * Return the error for an offset after offset_commit_look_up().  Refuse an
 * unknown partition, because the offset would apply to a later one with this
 * name.
 */
static enum kafka_error
check_offset(const struct part *p)
{
	const struct topic *t = partitions_topic_of(p);

	if (p->error != KAFKA_NONE && p->error != KAFKA_UNKNOWN_TOPIC_ID)
		return KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (p->uuid != NULL && t == NULL)
		return KAFKA_UNKNOWN_TOPIC_ID;
	if (!part_is_valid(p) ||
	    (!p->skips_lookup &&
		(t == NULL || (uint32_t)p->number >= t->layout.parts)))
		return KAFKA_UNKNOWN_TOPIC;
	return p->data.len > METADATA_LEN_MAX ? KAFKA_METADATA_TOO_LARGE
					      : KAFKA_NONE;
}

/*
 * Check the member as Kafka does.  A producer need not name a member, and can
 * commit while the members wait for their assignments.
 */
static enum kafka_error
check_member_and_producer(struct request *r)
{
	const struct transaction *t = r->transaction;
	enum kafka_error error = KAFKA_NONE;

	if (t == NULL || r->generation >= 0 || r->member.len > 0 ||
	    r->instance.len > 0)
		error = consumer_groups_check_commit(r->kafka->groups, r->group,
		    r->member, r->instance, r->generation,
		    coordinator_now_ms(r->kafka));
	if (t != NULL && error == KAFKA_STALE_EPOCH)
		return KAFKA_ILLEGAL_GENERATION; /* producers know only this */
	/* The last member of a group was removed.  With KIP-848, which needs
	 * this version, Java does not expect ILLEGAL_GENERATION. */
	if (t == NULL && r->version >= KIP848_SINCE &&
	    error == KAFKA_ILLEGAL_GENERATION &&
	    coordinator_find_group(r->kafka, r->group) == NULL)
		return KAFKA_UNKNOWN_MEMBER;
	if (t == NULL ||
	    (error != KAFKA_NONE && error != KAFKA_REBALANCE_IN_PROGRESS))
		return error;
	return transaction_check_write(t, t->producer, t->epoch,
	    coordinator_streams(r->kafka, r->group)->group,
	    transaction_offsets_target(r->group));
}

/*
 * Delay a member's commit until the members are stored.  The next coordinator
 * could otherwise restore the member's predecessor, and accept its commits.
 * Return an error if the commit cannot wait.
 */
static enum kafka_error
wait_for_store(struct request *r)
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);

	/* Nothing is stored until the members have joined again. */
	if (!g->is_assigned && !g->is_storing)
		return r->transaction != NULL ? KAFKA_ILLEGAL_GENERATION
					      : KAFKA_REBALANCE_IN_PROGRESS;
	if (!request_may_retry(r, STORE_WAIT_MS) ||
	    !request_delay(r, STORE_PAUSE_MS))
		return KAFKA_COORDINATOR_NOT_AVAILABLE;
	r->next = check_and_commit;
	return KAFKA_NONE;
}

/* Return the member that commits if the server assigns its partitions. */
static const struct member *
find_owner(const struct request *r, const struct group *g)
{
	return g != NULL && g->owners != NULL
		   ? consumer_groups_member(g, r->member)
		   : NULL;
}

/*
 * Refuse the offsets of the partitions that the member does not own.  A
 * transaction must abort, so it gets the error for all partitions.
 *
 * After STALE_EPOCH, clients repeat an automatic commit for minutes, and delay
 * their next assignment.  Use that error only if a newer epoch exists.  After
 * UNKNOWN_MEMBER, they give up the commit, but stay in the group.
 */
static enum kafka_error
check_partitions(struct request *r)
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);
	const struct member *m = find_owner(r, g);

	for (uint32_t i = 0; m != NULL && i < r->parts; i++) {
		struct part *p = &r->part[i];

		if (!p->is_due || owners_may_commit(g, m, r->generation,
				      p->topic, p->topic_id, p->number))
			continue;
		if (r->transaction != NULL)
			return KAFKA_ILLEGAL_GENERATION;
		p->is_due = false;
		p->error = !m->is_kip848 ? KAFKA_REBALANCE_IN_PROGRESS
			   : r->generation < m->epoch ? KAFKA_STALE_EPOCH
						      : KAFKA_UNKNOWN_MEMBER;
	}
	return KAFKA_NONE;
}

/* An owner does not wait for the changes of other members. */
static bool
is_member_stored(const struct request *r)
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);
	const struct member *m = find_owner(r, g);

	return m != NULL ? m->changed <= g->owners->stored
			 : coordinator_is_stored(r->kafka, r->group);
}

/* Check the client and send its commit, with no event in between. */
static void
check_and_commit(struct request *r)
{
	enum kafka_error error = rights_check_group(r, r->group);
	uint32_t next;

	if (error == KAFKA_NONE &&
	    count_offsets(r, 0, SIZE_MAX, &next) > OFFSETS_MAX)
		error = KAFKA_INVALID_COMMIT_SIZE;
	if (error == KAFKA_NONE)
		error = check_member_and_producer(r);
	if (error == KAFKA_NONE)
		error = check_partitions(r);
	if (error == KAFKA_NONE && r->generation >= 0 && !is_member_stored(r))
		error = wait_for_store(r);
	else if (error == KAFKA_NONE)
		commit_offsets(r, on_checked_commit);
	for (uint32_t i = 0; error != KAFKA_NONE && i < r->parts; i++)
		r->part[i].error = error;
}

static void
commit_valid_offsets(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];

		p->error = check_offset(p);
		p->is_due = p->error == KAFKA_NONE;
	}
	offset_commit_take_ids(r);
	check_and_commit(r);
}

/*
 * Look up the topics in the cache.  The stream group refuses a deleted topic
 * (remove_topics.h).  The members of a group can learn of its successor first.
 */
static void
look_up_cached(struct request *r, void (*next)(struct request *))
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);

	for (uint32_t i = 0; g != NULL && g->owners != NULL && i < r->parts;
	     i++) {
		const struct mp_span name = r->part[i].topic;
		const struct owned_topic *owned =
		    owners_find_topic(g->owners, name);
		const struct topic *t = partitions_find(r->kafka, name);

		if (owned != NULL && t != NULL && t->id < owned->id)
			partitions_remove(r->kafka, name);
	}
	offset_commit_look_up(r, PARTITIONS_KNOWN, next);
}

static void
look_up_and_commit(struct request *r)
{
	look_up_cached(r, commit_valid_offsets);
}

static void
offset_commit_start(struct request *r)
{
	r->group = field_text(r);
	r->generation = -1;
	if (r->version >= 1) {
		r->generation = kt_i32(&r->reader);
		r->member = field_text(r);
	}
	if (r->version >= 7)
		r->instance = field_text(r);
	if (r->version >= 2 && r->version <= 4)
		r->keep_ms = kt_i64(&r->reader);
	if (request_read_parts(r, 4 + 8 + 2, read_offset_to_commit) &&
	    field_end_request(r))
		topic_ids_resolve(r, look_up_and_commit);
}

void
offset_commit_put_error(struct request *r, const struct part *p)
{
	kt_put_i16(&r->out, (int16_t)p->error);
}

static void
offset_commit_respond(struct request *r)
{
	request_put_throttle_time(r, 3);
	request_put_parts(r, offset_commit_put_error);
	field_put_end(r, &r->out);
	request_respond(r);
}

/* ---- TxnOffsetCommit ----------------------------------------------------- */

static void
read_transactional_offset(struct request *r, struct part *p)
{
	p->offset = kt_i64(&r->reader);
	if (r->version >= 2)
		p->committed_epoch = kt_i32(&r->reader);
	p->data = field_text(r);
}

static void
join_and_commit(struct request *r)
{
	const struct streams *s = coordinator_streams(r->kafka, r->group);

	if (s != NULL)
		transaction_add_group(&r->transaction->wanted, s->group);
	transaction_join(r, commit_valid_offsets);
}

static void
txn_offset_commit_start(struct request *r)
{
	if (!transaction_new(r, field_text(r)))
		return;
	r->group = field_text(r);
	r->transaction->producer = kt_i64(&r->reader);
	r->transaction->epoch = kt_i16(&r->reader);
	r->transaction->knows_abortable = r->version >= ABORTABLE_SINCE;
	r->transaction->is_implicit = r->version >= IMPLICIT_SINCE;
	r->generation = -1;
	if (r->version >= 3) {
		r->generation = kt_i32(&r->reader);
		r->member = field_text(r);
		r->instance = field_text(r);
	}
	if (request_read_parts(r, 4 + 8 + 2, read_transactional_offset) &&
	    field_end_request(r))
		look_up_cached(r, join_and_commit);
}

static void
txn_offset_commit_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	request_put_parts(r, offset_commit_put_error);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler offset_commit_handler = {
    .start = offset_commit_start,
    .respond = offset_commit_respond,
    .release = offset_commit_release,
};

const struct api_handler txn_offset_commit_handler = {
    .start = txn_offset_commit_start,
    .respond = txn_offset_commit_respond,
    .release = offset_commit_release,
};
