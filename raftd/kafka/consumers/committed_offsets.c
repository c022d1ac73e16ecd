/*
 * committed_offsets.c - read and delete the offsets of consumer groups.
 */
#include "raftd/kafka/consumers/committed_offsets.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/consumers/group_rights.h"
#include "raftd/kafka/consumers/offset_commit.h"
#include "raftd/kafka/consumers/reader_names.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/coordinator/partition_owners.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/records/leader_epochs.h"

#define NO_OFFSET (-1) /* no offset, or a deleted one */
/*
 * If its assignment has changed meanwhile, librdkafka uses the offset of an
 * unstable partition despite the error.  With NO_OFFSET, it would apply
 * auto.offset.reset and skip records.  This is its RD_KAFKA_OFFSET_STORED, with
 * which it asks again.
 */
#define ASK_AGAIN_OFFSET (-1000)
/* first version of OffsetFetch that knows unstable partitions */
#define UNSTABLE_SINCE 7
#define GROUPS_SINCE 8 /* first version of OffsetFetch with a list of groups */
/* sizes of a query without its partitions, and of one without its topic */
#define QUERY_HEAD_MAX (64 + GROUPS_NAME_MAX)
#define PARTITION_HEAD_MAX 8

/* ---- replies of raftd ---------------------------------------------------- */

/* A committed offset in the reply of raftd, which can have unwanted ones. */
struct committed_offset {
	struct mp_span topic, metadata;
	uint64_t number, offset;
	int32_t epoch; /* -1: none */
};

/* Return true if raftd can select the offsets of r->part[]. */
static bool
can_name_parts(const struct request *r)
{
	size_t len = QUERY_HEAD_MAX;

	if (r->wants_all || r->parts > OFFSETS_MAX)
		return false;
	for (uint32_t i = 0; i < r->parts; i++) {
		if (!part_is_valid(&r->part[i]))
			return false;
		len += PARTITION_HEAD_MAX + r->part[i].topic.len;
	}
	return len <= request_call_len_max(r->kafka);
}

static void
put_named_parts(struct mp_buf *b, const struct request *r)
{
	mp_put_str(b, "partitions");
	mp_put_array(b, r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		mp_put_array(b, 2);
		mp_put_bin(b, r->part[i].topic.p, r->part[i].topic.len);
		mp_put_u64(b, (uint64_t)r->part[i].number);
	}
}

static void
query_offsets(struct request *r, struct mp_span group, request_cb *cb)
{
	const uint32_t home = coordinator_streams(r->kafka, group)->group;
	const bool names_parts = can_name_parts(r);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, group.p, group.len);
	mp_put_map(&b, names_parts + r->reads_committed);
	if (names_parts)
		put_named_parts(&b, r);
	if (r->reads_committed)
		mp_put_kv_u64(&b, "pending", 1);
	request_call(
	    r, NULL, home, "stream.positions", &b, CLIENT_READ, REQUEST_MS, cb);
}

static int
next_offset(struct mp_cur *list, struct committed_offset *p)
{
	uint64_t epoch = 0;
	uint32_t count;

	if (mp_read_array(list, &count) < 0 || count < 5 ||
	    mp_read_bytes(list, &p->topic) < 0 ||
	    mp_read_u64(list, &p->number) < 0 ||
	    mp_read_u64(list, &p->offset) < 0 ||
	    mp_read_bytes(list, &p->metadata) < 0 || mp_skip(list) < 0 ||
	    (count > 5 && (mp_read_u64(list, &epoch) < 0 || epoch > INT32_MAX)))
		return -1;
	p->epoch = count > 5 ? (int32_t)epoch : -1;
	for (; count > 6; count--)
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
 * open transaction has written the offsets, also set is_due.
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
		while (found > sorted && compare_parts(found - 1, &key) == 0)
			found--;
		for (; *found != NULL && compare_parts(found, &key) == 0;
		     found++) {
			(*found)->is_due = is_pending;
			(*found)->offset = (int64_t)at.offset;
			(*found)->committed_epoch = at.epoch;
			(*found)->data = at.metadata;
		}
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

/* ---- OffsetFetch --------------------------------------------------------- */

/*
 * The groups of a request are read one after the other.  r->group and r->part[]
 * belong to the current group.
 */
struct offset_fetch {
	int32_t groups_left; /* after the current one */
	struct mp_buf reply; /* of raftd; r->part[] points into it */
	bool has_owners;     /* the current group is of the new protocol */
};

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
		p->committed_epoch = at.epoch;
		p->data = at.metadata;
		p->topic_number = r->parts < 2 ? 0
				  : kt_equal(p[-1].topic, at.topic)
				      ? p[-1].topic_number
				      : p[-1].topic_number + 1;
	}
	return 0;
}

/*
 * Return the epoch to report.  One that no record has was copied from another
 * cluster.  librdkafka would treat all later offsets as older, and not commit
 * them.  Java's consumer would ignore metadata with a lower epoch.
 */
static int32_t
fetched_epoch(const struct part *p)
{
	return p->committed_epoch == LEADER_EPOCH ? LEADER_EPOCH : -1;
}

static void
put_fetched_offset(struct request *r, const struct part *p)
{
	const enum kafka_error error = p->error == KAFKA_NONE && p->is_due
					   ? KAFKA_UNSTABLE_OFFSET_COMMIT
					   : p->error;
	const bool has_data = error == KAFKA_NONE && p->data.p != NULL;
	const bool asks_again =
	    error == KAFKA_UNSTABLE_OFFSET_COMMIT &&
	    (r->queue->is_rdkafka || r->error != KAFKA_NONE);

	kt_put_i64(&r->out, has_data	 ? p->offset
			    : asks_again ? ASK_AGAIN_OFFSET
					 : NO_OFFSET);
	if (r->version >= 5)
		kt_put_i32(&r->out, has_data ? fetched_epoch(p) : -1);
	field_put_text(r, &r->out, has_data ? p->data : mp_span("", 0));
	kt_put_i16(&r->out, (int16_t)error);
}

/* Give the parts of all offsets their UUIDs, and drop deleted topics. */
static void
add_uuids(struct request *r)
{
	struct mp_buf uuid;
	uint32_t kept = 0;

	mp_buf_init(&uuid);
	for (uint32_t i = 0; i < r->parts; i++) {
		const struct topic *t = partitions_topic_of(&r->part[i]);
		struct part *p = &r->part[kept];

		if (t == NULL)
			continue;
		*p = r->part[i];
		mp_buf_reset(&uuid);
		topic_uuid_put(&uuid, p->topic, t->id);
		if (kept++ > 0 && p[-1].topic_number == p->topic_number)
			p->uuid = p[-1].uuid;
		else if (!uuid.failed)
			p->uuid =
			    request_copy(r, consumer_groups_text(&uuid)).p;
		if (p->uuid == NULL)
			r->error = KAFKA_COORDINATOR_LOADING;
	}
	r->parts = kept;
	mp_buf_release(&uuid);
}

/*
 * Check the UUIDs after the offsets were read by name.  The offsets could
 * otherwise belong to a later topic with the same name.
 */
static void
check_uuids(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];

		if (p->error != KAFKA_NONE &&
		    p->error != KAFKA_UNKNOWN_TOPIC_ID)
			r->error = KAFKA_COORDINATOR_LOADING;
		else if (!r->wants_all && partitions_topic_of(p) == NULL)
			p->error = KAFKA_UNKNOWN_TOPIC_ID;
	}
	if (r->wants_all)
		add_uuids(r);
}

/* Let the successor of a deleted topic start at 0, see partition_owners.h. */
static void
start_successors(struct request *r)
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);

	for (uint32_t i = 0; i < r->parts; i++) {
		struct part *p = &r->part[i];

		if (p->data.p != NULL || !owners_starts_at_zero(g, p->topic))
			continue;
		p->offset = 0;
		p->committed_epoch = -1;
		p->data = mp_span("", 0);
	}
}

static void
on_offsets_to_fetch(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct offset_fetch *f = r->state;
	struct client_reply copy = *reply;
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;
	int ret;

	(void)p;
	if (reply->status != WIRE_OK) {
		/* The reply will fit when some transactions have ended. */
		r->error = reply->status == WIRE_TOO_LARGE
			       ? KAFKA_COORDINATOR_LOADING
			       : kafka_group_error_of(reply->error);
		return;
	}
	mp_buf_reset(&f->reply);
	mp_put_raw(&f->reply, reply->result.p, reply->result.len);
	copy.result = consumer_groups_text(&f->reply);
	ret = read_offset_list(copy.result, &list, &count);
	if (ret == 0 && count > 0)
		ret = r->wants_all ? add_all_offsets(r, &list, count)
				   : copy_offsets(r, &list, count, false);
	if (ret == 0 && reply_map(&copy, &m) == 0 &&
	    reply_list(&m, "pending", &list, &count) == 0 && count > 0)
		ret = copy_offsets(r, &list, count, true);
	start_successors(r);
	if (ret < 0)
		r->error = KAFKA_UNKNOWN_SERVER_ERROR;
	else if (f->has_owners && !coordinator_is_here(r->kafka, r->group))
		r->error = KAFKA_NOT_COORDINATOR; /* it has dropped the group */
	else if (!r->is_done && request_has_uuids(r))
		partitions_look_up(r, PARTITIONS_LOCAL, check_uuids);
}

/*
 * Read the offsets.  A stream group that refuses all writes must not stop its
 * consumers, so continue without the fence if no commit is in progress.
 */
static void
on_group_fenced(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	const bool is_refused =
	    reply->status == WIRE_BUSY || reply->status == WIRE_NOSPACE;

	(void)p;
	if (coordinator_is_fenced(r->kafka, r->group, reply))
		r->error = KAFKA_COORDINATOR_LOADING;
	else if (reply->status == WIRE_OK ||
		 (is_refused &&
		     r->kafka->slots.commits[coordinator_slot(r->group)] == 0))
		query_offsets(
		    r, reader_of_group(r->group), on_offsets_to_fetch);
	else
		r->error = KAFKA_NOT_COORDINATOR;
}

/* Exclude the delayed commits of former members before a successor reads. */
static void
fence_and_fetch(struct request *r)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, r->group.p, r->group.len);
	coordinator_put_fence(&b, r->kafka, r->group, 0);
	request_call_internal(r, NULL,
	    coordinator_streams(r->kafka, r->group)->group, "stream.fence", &b,
	    0, on_group_fenced);
}

static void
fetch_group(struct request *r)
{
	struct offset_fetch *f = r->state;
	const struct group *g;

	if (coordinator_recheck_group(r, r->group)) {
		r->next = fetch_group;
		return;
	}
	r->error = rights_check_group(r, r->group);
	if (r->error != KAFKA_NONE)
		return;
	g = coordinator_find_group(r->kafka, r->group);
	f->has_owners = g != NULL && g->owners != NULL;
	if (!coordinator_is_stored(r->kafka, r->group))
		fence_and_fetch(r);
	else
		query_offsets(
		    r, reader_of_group(r->group), on_offsets_to_fetch);
}

/* Read a group with its partitions.  Return false if the request is invalid. */
static bool
read_fetched_group(struct request *r)
{
	r->parts = 0;
	r->error = KAFKA_NONE;
	r->group = field_name(r);
	/* Skip the member and its epoch: any client may read the offsets. */
	if (r->version >= 9) {
		(void)field_text(r);
		(void)kt_i32(&r->reader);
	}
	r->wants_all = r->version >= 2 && field_peek_count(r) == -1;
	if (!request_read_parts(r, 4, NULL))
		return false;
	if (r->version >= GROUPS_SINCE)
		field_end(r);
	return true;
}

static void
fetch_next_group(struct request *r)
{
	struct offset_fetch *f = r->state;

	f->groups_left--;
	if (!read_fetched_group(r))
		return;
	if (r->version >= GROUPS_SINCE && request_is_exhausted(r))
		r->error = KAFKA_COORDINATOR_LOADING;
	else
		topic_ids_resolve(r, fetch_group);
}

/* Read the whole request once, because its last field applies to all groups. */
static bool
check_offset_fetch(struct request *r, int32_t groups)
{
	const struct kt_reader first = r->reader;
	uint32_t parts = 0;

	for (int32_t i = 0; i < groups && !r->reader.is_bad; i++) {
		if (!read_fetched_group(r))
			return false;
		parts += r->parts;
		r->reader.is_bad |=
		    parts > REQUEST_PARTS_MAX || i >= REQUEST_PARTS_MAX;
	}
	if (r->version >= UNSTABLE_SINCE)
		r->reads_committed = kt_i8(&r->reader) != 0;
	if (!field_end_request(r))
		return false;
	r->reader = first;
	return true;
}

static void
end_offset_fetch(struct request *r)
{
	if (r->version >= GROUPS_SINCE)
		field_put_end(r, &r->out);
	request_respond(r);
}

static void
offset_fetch_start(struct request *r)
{
	const int32_t groups =
	    r->version >= GROUPS_SINCE ? field_count(r, 1) : 1;
	struct offset_fetch *f = r->state = calloc(1, sizeof(*f));

	if (f == NULL)
		request_reject(r);
	if (f == NULL || !check_offset_fetch(r, groups))
		return;
	f->groups_left = groups > 0 ? groups : 0;
	request_put_throttle_time(r, 3);
	if (r->version >= GROUPS_SINCE)
		field_put_count(r, &r->out, (uint32_t)f->groups_left);
	if (f->groups_left > 0)
		fetch_next_group(r);
	else
		end_offset_fetch(r);
}

/*
 * Return true if the partitions should be reported as unstable, in addition to
 * the temporary error of their group.  librdkafka otherwise finds the new
 * coordinator, but never repeats the request, and its consumer stops.  sarama
 * would give up after this error, but it does not ask for stable offsets.
 */
static bool
reports_unstable(const struct request *r)
{
	return (r->error == KAFKA_NOT_COORDINATOR ||
		   r->error == KAFKA_COORDINATOR_LOADING) &&
	       r->version >= UNSTABLE_SINCE && !r->wants_all &&
	       (r->reads_committed || r->queue->is_rdkafka);
}

/* Write the current group, and continue with the next one. */
static void
offset_fetch_respond(struct request *r)
{
	const struct offset_fetch *f = r->state;
	enum kafka_error error;

	/* Java's consumer treats COORDINATOR_NOT_AVAILABLE as fatal here. */
	if (r->error == KAFKA_COORDINATOR_NOT_AVAILABLE)
		r->error = KAFKA_NOT_COORDINATOR;
	error = r->error;
	if (reports_unstable(r))
		error = KAFKA_UNSTABLE_OFFSET_COMMIT;
	else if (error != KAFKA_NONE && r->version >= GROUPS_SINCE)
		r->parts = 0;
	for (uint32_t i = 0; error != KAFKA_NONE && i < r->parts; i++)
		r->part[i].error = error;
	if (r->version >= GROUPS_SINCE)
		field_put_text(r, &r->out, r->group);
	request_put_parts(r, put_fetched_offset);
	if (r->version >= 2)
		kt_put_i16(&r->out, (int16_t)r->error);
	field_put_end(r, &r->out);
	if (f->groups_left > 0)
		request_yield(r, fetch_next_group);
	else
		end_offset_fetch(r);
}

static void
offset_fetch_release(struct request *r)
{
	struct offset_fetch *f = r->state;

	if (f != NULL)
		mp_buf_release(&f->reply);
	free(f);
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

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_bin(&b, r->group.p, r->group.len);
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
	const struct owned_topic *t =
	    g->owners != NULL ? owners_find_topic(g->owners, topic) : NULL;
	const struct member *m;

	if (g->owners != NULL ? g->owners->version == 0 : g->protocol.len == 0)
		return true; /* the topics are not known yet */
	if (t != NULL && owners_has_subscribers(t))
		return true; /* a pattern may match it */
	TAILQ_FOREACH (m, &g->members, link)
		if (subscribes(member_metadata(g, m), topic))
			return true;
	return false;
}

static enum kafka_error
check_offset_delete(struct request *r)
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);
	const enum kafka_error error = rights_check_group(r, r->group);

	if (error == KAFKA_NONE && g != NULL &&
	    !mp_span_eq(consumer_groups_text(&g->type), "consumer"))
		return KAFKA_NON_EMPTY_GROUP;
	return error;
}

/* Copy the committed and the uncommitted offsets of the reply to r->part[]. */
static enum kafka_error
read_offsets_to_delete(struct request *r, const struct client_reply *reply)
{
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;

	if (reply->status != WIRE_OK)
		return kafka_group_error_of(reply->error);
	if (reply_map(reply, &m) < 0 ||
	    reply_list(&m, "readers", &list, &count) < 0)
		return KAFKA_UNKNOWN_SERVER_ERROR;
	if (count == 0 && coordinator_find_group(r->kafka, r->group) == NULL)
		return KAFKA_GROUP_NOT_FOUND;
	if (read_offset_list(reply->result, &list, &count) < 0 ||
	    copy_offsets(r, &list, count, false) < 0 ||
	    (reply_list(&m, "pending", &list, &count) == 0 &&
		copy_offsets(r, &list, count, false) < 0))
		return KAFKA_UNKNOWN_SERVER_ERROR;
	return KAFKA_NONE;
}

/*
 * Delete the requested offsets by setting them to NO_OFFSET.  Check the group
 * again, because it may have changed during the query.
 */
static void
on_offsets_to_delete(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);

	r->error = check_offset_delete(r);
	if (r->error == KAFKA_NONE)
		r->error = read_offsets_to_delete(r, reply);
	if (r->error != KAFKA_NONE)
		return;
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (g != NULL && is_subscribed(g, p->topic))
			p->error = KAFKA_SUBSCRIBED;
		/* copy_offsets() has set `data` if there is an offset. */
		p->is_due = p->error == KAFKA_NONE && p->data.p != NULL;
		p->offset = NO_OFFSET;
		p->committed_epoch = -1;
		p->data = mp_span(NULL, 0);
	}
	/* Raise the fence, so that no earlier commit revives an offset. */
	(void)coordinator_change(r->kafka);
	offset_commit_unchecked(r);
}

static void
query_offsets_to_delete(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		if (r->part[i].error != KAFKA_NONE)
			r->part[i].error = KAFKA_COORDINATOR_NOT_AVAILABLE;
	offset_commit_take_ids(r);
	r->error = check_offset_delete(r);
	if (r->error == KAFKA_NONE)
		query_offsets(r, r->group, on_offsets_to_delete);
}

static void
offset_delete_start(struct request *r)
{
	r->group = kt_text(&r->reader);
	r->reads_committed = true; /* also query the uncommitted offsets */
	if (!request_read_parts(r, 4, NULL))
		return;
	r->error = check_offset_delete(r);
	if (r->error == KAFKA_NONE)
		offset_commit_look_up(
		    r, PARTITIONS_LOCAL, query_offsets_to_delete);
}

static void
offset_delete_respond(struct request *r)
{
	kt_put_i16(&r->out, (int16_t)r->error);
	request_put_throttle_time(r, 0);
	if (r->error == KAFKA_NONE)
		request_put_parts(r, offset_commit_put_error);
	else
		kt_put_i32(&r->out, 0);
	request_respond(r);
}

const struct api_handler offset_fetch_handler = {
    .start = offset_fetch_start,
    .respond = offset_fetch_respond,
    .release = offset_fetch_release,
};

const struct api_handler offset_delete_handler = {
    .start = offset_delete_start,
    .respond = offset_delete_respond,
    .release = offset_commit_release,
};
