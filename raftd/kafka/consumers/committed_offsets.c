/*
 * committed_offsets.c - committed offsets of consumer groups.
 */
#include "raftd/kafka/consumers/committed_offsets.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/consumers/group_rights.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/transactions/transaction_steps.h"

/* limit for the metadata of a commit, as in Kafka */
#define METADATA_LEN_MAX 4096
/* size of an offset without its topic and metadata */
#define OFFSET_HEAD_MAX 32
/* size of a commit without its offsets and group name */
#define COMMIT_HEAD_MAX (128 + TRANSACTION_ID_MAX)
#define NO_OFFSET (-1) /* no offset, or a deleted one */

/* ---- OffsetCommit -------------------------------------------------------- */

static void
read_offset_to_commit(struct request *r, struct part *p)
{
	p->offset = kt_i64(&r->reader);
	if (r->version >= 6)
		(void)kt_i32(&r->reader); /* epoch */
	if (r->version == 1)
		(void)kt_i64(&r->reader); /* time of the commit */
	p->data = kt_text(&r->reader);
}

static enum kafka_error
commit_error(const struct client_reply *reply)
{
	bool succeeded = true;
	struct mp_map m;

	if (reply->status == WIRE_CONDITION)
		return KAFKA_NOT_COORDINATOR;
	if (reply->status != WIRE_OK)
		return kafka_group_error_of(reply->error);
	/* The commit does not succeed if its transaction has ended. */
	if (reply_map(reply, &m) == 0)
		(void)mp_opt_bool(&m, "succeeded", &succeeded);
	return succeeded ? KAFKA_NONE : KAFKA_INVALID_PRODUCER_EPOCH;
}

static void
on_commit(struct request *r, struct part *p, const struct client_reply *reply)
{
	const enum kafka_error error = commit_error(reply);

	(void)p;
	for (uint32_t i = 0; error != KAFKA_NONE && i < r->parts; i++)
		if (r->part[i].is_due)
			r->part[i].error = error;
}

/*
 * Write a committed offset.  A negative offset is stored modulo 2^64.  Clients
 * treat a negative offset as missing, and start at their default position.
 * kafkajs relies on this behavior to reset a consumer group.
 */
static void
put_committed_offset(struct mp_buf *b, const struct part *p)
{
	mp_put_array(b, 4);
	mp_put_strn(b, p->topic.p, p->topic.len);
	mp_put_u64(b, (uint64_t)p->number);
	mp_put_u64(b, (uint64_t)p->offset);
	mp_put_bin(
	    b, p->data.p == NULL ? (const void *)"" : p->data.p, p->data.len);
}

/*
 * Decrement the counter of pending commits, which r->state points to.  Each
 * coordinator slot has its own counter.
 */
static void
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
commit_offsets(struct request *r)
{
	unsigned *commits =
	    &r->kafka->slots.commits[coordinator_slot(r->group)];
	size_t room = request_call_len_max(r->kafka) - COMMIT_HEAD_MAX;
	uint32_t next, count;
	struct mp_buf b;

	room -= r->group.len < room ? r->group.len : room;
	for (uint32_t from = 0; from < r->parts; from = next) {
		count = count_offsets(r, from, room, &next);
		if (count == 0)
			break;
		mp_buf_init(&b);
		mp_put_array(&b, 3);
		mp_put_bin(&b, r->group.p, r->group.len);
		mp_put_array(&b, count);
		for (uint32_t i = from; i < next; i++)
			if (r->part[i].is_due)
				put_committed_offset(&b, &r->part[i]);
		coordinator_put_options(&b, r->kafka, r->group,
		    r->transaction != NULL ? TRANSACTION_OPTIONS : 0);
		if (r->transaction != NULL)
			transaction_put_options(&b, r->transaction);
		if (r->state == NULL)
			++*commits;
		r->state = commits;
		request_call(r, NULL,
		    coordinator_streams(r->kafka, r->group)->group,
		    "stream.commit", &b, 0, REQUEST_MS, on_commit);
	}
}

/*
 * Return the error for an offset whose topic was looked up.  Refuse an unknown
 * topic, because the offset would apply to a later topic with this name.
 */
static enum kafka_error
check_offset(const struct request *r, const struct part *p)
{
	if (p->error != KAFKA_NONE)
		return KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (p->data.len > METADATA_LEN_MAX)
		return KAFKA_METADATA_TOO_LARGE;
	return part_is_valid(p) && partitions_find(r->kafka, p->topic) != NULL
		   ? KAFKA_NONE
		   : KAFKA_UNKNOWN_TOPIC;
}

/* Commit the valid offsets, or report `error` for all of them. */
static void
commit_valid_offsets(struct request *r, enum kafka_error error)
{
	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];

		p->error = error != KAFKA_NONE ? error : check_offset(r, p);
		p->is_due = p->error == KAFKA_NONE;
	}
	commit_offsets(r);
}

static void
check_and_commit(struct request *r)
{
	enum kafka_error error = rights_check_group(r, r->group);

	if (error == KAFKA_NONE)
		error = coordinator_check_commit(
		    r->kafka, r->group, r->generation, r->member, r->instance);
	commit_valid_offsets(r, error);
}

static void
offset_commit_start(struct request *r)
{
	r->group = kt_text(&r->reader);
	r->generation = -1;
	if (r->version >= 1) {
		r->generation = kt_i32(&r->reader);
		r->member = kt_text(&r->reader);
	}
	if (r->version >= 7)
		r->instance = kt_text(&r->reader);
	if (r->version >= 2 && r->version <= 4)
		(void)kt_i64(&r->reader); /* retention time */
	if (request_read_parts(r, 4 + 8 + 2, read_offset_to_commit))
		partitions_look_up(r, PARTITIONS_LOCAL, check_and_commit);
}

static void
put_part_error(struct request *r, const struct part *p)
{
	kt_put_i16(&r->out, (int16_t)p->error);
}

static void
offset_commit_respond(struct request *r)
{
	request_put_throttle_time(r, 3);
	request_put_parts(r, put_part_error);
	request_respond(r);
}

/* ---- TxnOffsetCommit ----------------------------------------------------- */

static void
read_transactional_offset(struct request *r, struct part *p)
{
	p->offset = kt_i64(&r->reader);
	if (r->version >= 2)
		(void)kt_i32(&r->reader); /* epoch */
	p->data = field_text(r);
}

/*
 * Check the member as Kafka does.  A producer need not name a member, and can
 * commit while the members wait for their assignments.
 */
static enum kafka_error
check_transactional_member(struct request *r)
{
	enum kafka_error error;

	if (r->group.len == 0)
		return KAFKA_INVALID_GROUP_ID;
	error = rights_check_group(r, r->group);
	if (error != KAFKA_NONE || (r->generation < 0 && r->member.len == 0))
		return error;
	error = coordinator_check_commit(
	    r->kafka, r->group, r->generation, r->member, r->instance);
	return error == KAFKA_REBALANCE_IN_PROGRESS ? KAFKA_NONE : error;
}

static void
commit_in_transaction(struct request *r)
{
	const struct transaction *t = r->transaction;
	enum kafka_error error = check_transactional_member(r);

	if (error == KAFKA_NONE)
		error = transaction_check_write(t, t->producer, t->epoch,
		    coordinator_streams(r->kafka, r->group)->group);
	commit_valid_offsets(r, error);
}

static void
join_and_commit(struct request *r)
{
	const struct streams *s = coordinator_streams(r->kafka, r->group);

	if (s != NULL)
		transaction_add_group(&r->transaction->wanted, s->group);
	transaction_join(r, commit_in_transaction);
}

static void
txn_offset_commit_start(struct request *r)
{
	if (!transaction_new(r, field_text(r)))
		return;
	r->group = field_text(r);
	r->transaction->producer = kt_i64(&r->reader);
	r->transaction->epoch = kt_i16(&r->reader);
	r->generation = -1;
	if (r->version >= 3) {
		r->generation = kt_i32(&r->reader);
		r->member = field_text(r);
		r->instance = field_text(r);
	}
	if (request_read_parts(r, 4 + 8 + 2, read_transactional_offset) &&
	    field_end_request(r))
		partitions_look_up(r, PARTITIONS_LOCAL, join_and_commit);
}

static void
txn_offset_commit_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	request_put_parts(r, put_part_error);
	field_put_end(r, &r->out);
	request_respond(r);
}

/* ---- OffsetFetch --------------------------------------------------------- */

/*
 * A committed offset in the reply of raftd.  The reply contains all offsets of
 * the group.  If the client sent a list of partitions, the response includes
 * only these partitions.
 */
struct committed_offset {
	struct mp_span topic, metadata;
	uint64_t number, offset;
};

static void
query_offsets(struct request *r, struct mp_span group, request_cb *cb)
{
	const uint32_t home = coordinator_streams(r->kafka, group)->group;
	const bool wants_pending =
	    r->reads_committed && cluster_has_transactions(r->kafka, home);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, group.p, group.len);
	mp_put_map(&b, wants_pending);
	if (wants_pending)
		mp_put_kv_u64(&b, "pending", 1);
	request_call(
	    r, NULL, home, "stream.positions", &b, CLIENT_READ, REQUEST_MS, cb);
}

static int
next_offset(struct mp_cur *list, struct committed_offset *p)
{
	uint32_t count;

	if (mp_read_array(list, &count) < 0 || count < 4 ||
	    mp_read_bytes(list, &p->topic) < 0 ||
	    mp_read_u64(list, &p->number) < 0 ||
	    mp_read_u64(list, &p->offset) < 0 ||
	    mp_read_bytes(list, &p->metadata) < 0)
		return -1;
	for (; count > 4; count--)
		if (mp_skip(list) < 0)
			return -1;
	return 0;
}

/*
 * Find the list of offsets in the reply.  The list is empty if the group has no
 * offsets.
 */
static int
read_offset_list(struct mp_span result, struct mp_cur *list, uint32_t *count)
{
	struct mp_cur c = mp_cur_span(result), readers;
	struct mp_map m, reader;

	if (mp_read_mapping(&c, &m) < 0 ||
	    reply_list(&m, "readers", &readers, count) < 0)
		return -1;
	if (*count == 0)
		return 0;
	return mp_read_mapping(&readers, &reader) < 0 ||
		       reply_list(&reader, "positions", list, count) < 0
		   ? -1
		   : 0;
}

static int
compare_parts(const void *a, const void *b)
{
	return part_compare(
	    *(const struct part *const *)a, *(const struct part *const *)b);
}

/*
 * Copy each offset in `list` to the matching partition in r->part[].  If an
 * open transaction has written the offsets, report an error instead.
 */
static int
copy_offsets(
    struct request *r, struct mp_cur *list, uint32_t count, bool is_pending)
{
	struct part **sorted = calloc(r->parts + 1, sizeof(*sorted)), **found;
	struct part wanted = {.number = 0}, *key = &wanted;
	struct committed_offset at;
	int ret = sorted == NULL ? -1 : 0;

	for (uint32_t i = 0; ret == 0 && i < r->parts; i++)
		sorted[i] = &r->part[i];
	if (ret == 0)
		qsort(sorted, r->parts, sizeof(struct part *), compare_parts);
	for (; ret == 0 && count > 0; count--) {
		ret = next_offset(list, &at);
		wanted.topic = at.topic;
		wanted.number = (int32_t)at.number;
		found = ret < 0 ? NULL
				: bsearch(&key, sorted, r->parts,
				      sizeof(struct part *), compare_parts);
		if (found == NULL)
			continue;
		if (is_pending)
			(*found)->error = KAFKA_UNSTABLE_OFFSET_COMMIT;
		(*found)->offset = is_pending ? NO_OFFSET : (int64_t)at.offset;
		(*found)->data = at.metadata;
	}
	free(sorted);
	return ret;
}

static bool
may_read_topic(const struct request *r, struct mp_span topic)
{
	const struct topic *t = partitions_find(r->kafka, topic);

	return rights_may_read(r, topic, t != NULL ? &t->layout : NULL);
}

/* Add the offsets of the topics that the client may read, as Kafka does. */
static int
add_all_offsets(struct request *r, struct mp_cur *list, uint32_t count)
{
	struct committed_offset at;
	struct part *p;

	for (; count > 0; count--) {
		if (next_offset(list, &at) < 0)
			return -1;
		if ((int64_t)at.offset == NO_OFFSET ||
		    !may_read_topic(r, at.topic))
			continue;
		p = request_add_part(r);
		if (p == NULL)
			return 0; /* the request was rejected */
		p->topic = at.topic;
		p->number = (int32_t)at.number;
		p->offset = (int64_t)at.offset;
		p->data = at.metadata;
		p->topic_number = r->parts < 2 ? 0
				  : kt_equal(p[-1].topic, at.topic)
				      ? p[-1].topic_number
				      : p[-1].topic_number + 1;
	}
	return 0;
}

static void
put_fetched_offset(struct request *r, const struct part *p)
{
	kt_put_i64(&r->out, p->offset);
	if (r->version >= 5)
		kt_put_i32(&r->out, -1); /* epoch */
	field_put_text(
	    r, &r->out, p->data.p == NULL ? mp_span("", 0) : p->data);
	kt_put_i16(&r->out, (int16_t)p->error);
}

/*
 * Send the response immediately, because r->part[] contains pointers into
 * raftd's reply, which is valid only during the callback.
 */
static void
respond_offset_fetch(struct request *r, enum kafka_error error)
{
	/* Java's consumer treats COORDINATOR_NOT_AVAILABLE as fatal here. */
	if (error == KAFKA_COORDINATOR_NOT_AVAILABLE)
		error = KAFKA_NOT_COORDINATOR;
	for (uint32_t i = 0; error != KAFKA_NONE && i < r->parts; i++)
		r->part[i].error = error;
	request_put_throttle_time(r, 3);
	request_put_parts(r, put_fetched_offset);
	if (r->version >= 2)
		kt_put_i16(&r->out, (int16_t)error);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
on_offsets_to_fetch(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;
	int ret;

	(void)p;
	if (reply->status != WIRE_OK) {
		respond_offset_fetch(r, kafka_group_error_of(reply->error));
		return;
	}
	ret = read_offset_list(reply->result, &list, &count);
	if (ret == 0 && count > 0)
		ret = r->wants_all ? add_all_offsets(r, &list, count)
				   : copy_offsets(r, &list, count, false);
	if (ret == 0 && reply_map(reply, &m) == 0 &&
	    reply_list(&m, "pending", &list, &count) == 0 && count > 0)
		ret = copy_offsets(r, &list, count, true);
	if (!r->is_done)
		respond_offset_fetch(
		    r, ret < 0 ? KAFKA_UNKNOWN_SERVER_ERROR : KAFKA_NONE);
}

static void
offset_fetch_start(struct request *r)
{
	struct mp_span group = field_text(r);

	r->wants_all = r->version >= 2 && field_peek_count(r) == -1;
	if (!request_read_parts(r, 4, NULL))
		return;
	if (r->version >= 7)
		r->reads_committed = kt_i8(&r->reader) != 0;
	if (!field_end_request(r))
		return;
	r->error = group.len == 0 ? KAFKA_INVALID_GROUP_ID
				  : rights_check_group(r, group);
	if (r->error != KAFKA_NONE)
		respond_offset_fetch(r, r->error);
	else
		query_offsets(r, group, on_offsets_to_fetch);
}

/* ---- JoinGroup ----------------------------------------------------------- */

static void
on_offsets_to_check(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct committed_offset at;
	bool has_offsets = false;
	struct mp_cur list;
	uint32_t count;

	(void)p;
	/* A group whose name raftd refuses has no offsets. */
	if (reply->status == WIRE_USAGE)
		return;
	if (reply->status != WIRE_OK ||
	    read_offset_list(reply->result, &list, &count) < 0) {
		r->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
		return;
	}
	for (; count > 0 && next_offset(&list, &at) == 0; count--) {
		if ((int64_t)at.offset == NO_OFFSET)
			continue;
		if (may_read_topic(r, at.topic))
			return;
		has_offsets = true;
	}
	if (has_offsets)
		r->error = rights_refuse_group(r, r->group);
}

void
offsets_check_topics(struct request *r)
{
	struct mp_buf b;

	slots_put_reader_query(&b, r->group, mp_span(NULL, 0));
	request_call_internal(r, NULL,
	    coordinator_streams(r->kafka, r->group)->group, "stream.positions",
	    &b, CLIENT_READ, on_offsets_to_check);
}

/* ---- OffsetDelete -------------------------------------------------------- */

/*
 * Return true if a consumer subscribes to the topic.  The metadata of a
 * consumer contains a version and a list of topics.
 */
static bool
subscribes(struct mp_span metadata, struct mp_span topic)
{
	struct kt_reader f = kt_reader(metadata);

	(void)kt_i16(&f);
	for (int32_t n = kt_count(&f, 2); n > 0; n--)
		if (kt_equal(kt_text(&f), topic))
			return true;
	return f.is_bad;
}

static bool
is_subscribed(const struct group *g, struct mp_span topic)
{
	const struct member *m;

	if (g->protocol.len == 0)
		return true; /* the topics are not known yet */
	TAILQ_FOREACH (m, &g->members, link)
		if (subscribes(member_metadata(g, m), topic))
			return true;
	return false;
}

/*
 * Delete the requested offsets by setting them to NO_OFFSET.  raftd can remove
 * all offsets of a consumer group at once, but not individual offsets.
 */
static void
on_offsets_to_delete(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_cur list;
	uint32_t count;

	(void)p;
	if (reply->status != WIRE_OK)
		r->error = kafka_group_error_of(reply->error);
	else if (read_offset_list(reply->result, &list, &count) < 0 ||
		 (count > 0 && copy_offsets(r, &list, count, false) < 0))
		r->error = KAFKA_UNKNOWN_SERVER_ERROR;
	else if (count == 0 &&
		 coordinator_find_group(r->kafka, r->group) == NULL)
		r->error = KAFKA_GROUP_NOT_FOUND;
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		p->is_due = p->error == KAFKA_NONE && p->offset != NO_OFFSET;
		p->offset = NO_OFFSET;
		p->data = mp_span(NULL, 0);
	}
	if (r->error == KAFKA_NONE)
		commit_offsets(r);
}

static void
offset_delete_start(struct request *r)
{
	const struct group *g;
	struct part *p;

	r->group = kt_text(&r->reader);
	if (!request_read_parts(r, 4, NULL))
		return;
	g = coordinator_find_group(r->kafka, r->group);
	r->error = r->group.len == 0 ? KAFKA_INVALID_GROUP_ID
				     : rights_check_group(r, r->group);
	if (r->error == KAFKA_NONE && g != NULL &&
	    !mp_span_eq(consumer_groups_text(&g->type), "consumer"))
		r->error = KAFKA_NON_EMPTY_GROUP;
	if (r->error != KAFKA_NONE)
		return;
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (g != NULL && is_subscribed(g, p->topic))
			p->error = KAFKA_SUBSCRIBED;
	}
	query_offsets(r, r->group, on_offsets_to_delete);
}

static void
offset_delete_respond(struct request *r)
{
	kt_put_i16(&r->out, (int16_t)r->error);
	request_put_throttle_time(r, 0);
	if (r->error == KAFKA_NONE)
		request_put_parts(r, put_part_error);
	else
		kt_put_i32(&r->out, 0);
	request_respond(r);
}

const struct api_handler offset_commit_handler = {
    .start = offset_commit_start,
    .respond = offset_commit_respond,
    .release = offset_commit_release,
};

const struct api_handler offset_fetch_handler = {
    .start = offset_fetch_start,
};

const struct api_handler txn_offset_commit_handler = {
    .start = txn_offset_commit_start,
    .respond = txn_offset_commit_respond,
    .release = offset_commit_release,
};

const struct api_handler offset_delete_handler = {
    .start = offset_delete_start,
    .respond = offset_delete_respond,
    .release = offset_commit_release,
};
