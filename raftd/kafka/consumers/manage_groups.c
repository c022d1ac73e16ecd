/*
 * manage_groups.c - list, describe and delete consumer groups.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/consumers/group_rights.h"
#include "raftd/kafka/consumers/heartbeat_request.h"
#include "raftd/kafka/consumers/reader_names.h"
#include "raftd/kafka/coordinator/assignors.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/coordinator/partition_owners.h"
#include "raftd/kafka/kafka.h"

#define NOT_FOUND_SINCE 6 /* of DescribeGroups, see KIP-1043 */

/*
 * Allowed operations on a group, as bits: read, delete and describe.  The
 * access rights are checked only when a client executes such an operation.
 */
#define ALLOWED (1 << 3 | 1 << 6 | 1 << 8)

static const char *
state_name(const struct group *g)
{
	static const char *const state[] = {
	    [GROUP_EMPTY] = "Empty",
	    [GROUP_PREPARING] = "PreparingRebalance",
	    [GROUP_COMPLETING] = "CompletingRebalance",
	    [GROUP_STABLE] = "Stable",
	};

	return g->owners != NULL ? owners_state_name(g) : state[g->state];
}

/*
 * Read one page of a stream.positions reply, which lists the consumer groups
 * that have committed offsets.  The list includes groups without members, which
 * consumer_group.c does not track.
 */
static int
read_reader_page(const struct client_reply *reply, struct mp_cur *list,
    uint32_t *count, bool *more)
{
	struct mp_map m;

	*more = false;
	return reply->status != WIRE_OK || reply_map(reply, &m) < 0 ||
		       mp_opt_bool(&m, "more", more) < 0 ||
		       reply_list(&m, "readers", list, count) < 0
		   ? -1
		   : 0;
}

/* Kafka reports no type for a group that has only committed offsets. */
static struct mp_span
type_of_reader(const struct mp_map *reader)
{
	bool is_standalone = false;

	(void)mp_opt_bool(reader, "standalone", &is_standalone);
	return mp_span(
	    GROUPS_CONSUMER, is_standalone ? 0 : strlen(GROUPS_CONSUMER));
}

/*
 * Call as this process, because a client with a prefix rule may not list all
 * readers.  The caller checks the right for each consumer group.
 */
static void
query_readers(struct request *r, struct part *p, uint32_t group,
    struct mp_span reader, struct mp_span after, request_cb *cb)
{
	struct mp_buf b;

	slots_put_reader_query(&b, reader, after);
	request_call_internal(
	    r, p, group, "stream.positions", &b, CLIENT_READ, cb);
}

/* ---- ListGroups ---------------------------------------------------------- */

struct group_list {
	uint64_t version;      /* see coordinator_list_version() */
	struct mp_buf readers; /* name and type of each group with offsets */
	struct mp_buf groups;  /* elements of the response */
	uint32_t count;
};

/*
 * Types of filters in ListGroups.  Each requested group state or group type is
 * stored as a part, with the filter type in `number`.
 */
enum { BY_STATE, BY_TYPE };

static void
read_filter(struct request *r, int32_t number)
{
	struct part *p;

	for (int32_t n = kt_compact_count(&r->reader, 1);
	     n > 0 && !r->reader.is_bad && !r->is_done; n--) {
		p = request_add_part(r);
		if (p == NULL)
			return;
		p->topic = kt_compact(&r->reader);
		p->number = number;
	}
}

static bool
matches_filter(const struct request *r, int32_t number, const char *name)
{
	bool is_any = false;
	const struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->number != number)
			continue;
		if (p->topic.len == strlen(name) &&
		    strncasecmp((const char *)p->topic.p, name, p->topic.len) ==
			0)
			return true;
		is_any = true;
	}
	return !is_any;
}

/* `g` is NULL for a group without members. */
static void
add_listed_group(struct request *r, struct mp_span id, struct mp_span type,
    const struct group *g)
{
	const char *state = g != NULL ? state_name(g) : "Empty";
	const char *kind =
	    g != NULL && g->owners != NULL ? "consumer" : "classic";
	struct group_list *l = r->state;

	if (!matches_filter(r, BY_STATE, state) ||
	    !matches_filter(r, BY_TYPE, kind))
		return;
	l->count++;
	field_put_text(r, &l->groups, id);
	field_put_text(r, &l->groups, type);
	if (r->version >= 4)
		field_put_str(r, &l->groups, state);
	if (r->version >= 5)
		field_put_str(r, &l->groups, kind);
	field_put_end(r, &l->groups);
}

/*
 * Collect the consumer groups that have committed offsets.  Skip a consumer
 * group unless it is assigned to the stream group that sent the reply.
 */
static void
on_listed_readers(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct group_list *l = r->state;
	struct mp_span id = {NULL, 0};
	const struct streams *s;
	struct mp_cur list;
	uint64_t group;
	uint32_t count;
	struct mp_map m;
	bool more;

	(void)p;
	if (read_reader_page(reply, &list, &count, &more) < 0 ||
	    reply_map(reply, &m) < 0 || mp_get_u64(&m, "group", &group) < 0) {
		r->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
		return;
	}
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &m) < 0 ||
		    mp_get_bytes(&m, "reader", &id, GROUPS_NAME_MAX) < 0) {
			r->error = KAFKA_UNKNOWN_SERVER_ERROR;
			return;
		}
		s = coordinator_streams(r->kafka, id);
		if (s != NULL && s->group == group &&
		    rights_owns_group(r, id)) {
			kt_put_text(&l->readers, id);
			kt_put_text(&l->readers, type_of_reader(&m));
		}
	}
	/* After an empty page, the next query would start over. */
	if (more && id.len == 0)
		r->error = KAFKA_COORDINATOR_LOADING;
	else if (more)
		query_readers(r, NULL, (uint32_t)group, mp_span("", 0), id,
		    on_listed_readers);
}

static void
query_all_readers(struct request *r)
{
	const struct cluster *c = &r->kafka->cluster;
	struct group_list *l = r->state;

	if (coordinator_delays_list(r)) {
		r->next = query_all_readers;
		return;
	}
	l->version = coordinator_list_version(r->kafka);
	for (unsigned i = 0; i < c->groups; i++)
		if (coordinator_can_list(r->kafka, &c->streams[i]) &&
		    rights_may_read_in(r, mp_span(NULL, 0), &c->streams[i]))
			query_readers(r, NULL, c->streams[i].group,
			    mp_span("", 0), mp_span(NULL, 0),
			    on_listed_readers);
}

static void
list_groups_start(struct request *r)
{
	if (r->version >= 4)
		read_filter(r, BY_STATE);
	if (r->version >= 5)
		read_filter(r, BY_TYPE);
	if (r->is_done || !field_end_request(r))
		return;
	r->state = calloc(1, sizeof(struct group_list));
	if (r->state == NULL)
		request_reject(r);
	else
		query_all_readers(r);
}

/* Build the list in one step, because groups can gain and lose members. */
static void
add_listed_groups(struct request *r)
{
	const struct group_list *l = r->state;
	struct kt_reader names = kt_reader(consumer_groups_text(&l->readers));
	const struct group *g;

	for (g = consumer_groups_first(r->kafka->groups); g != NULL;
	     g = TAILQ_NEXT(g, link))
		if (g->count > 0 && rights_may_join(r, g))
			add_listed_group(r, consumer_groups_text(&g->id),
			    consumer_groups_text(&g->type), g);
	while (!kt_done(&names) && !names.is_bad) {
		const struct mp_span id = group_of_reader(kt_text(&names));
		const struct mp_span type = kt_text(&names);

		/* After a change of the coordinator, it may have members. */
		if (coordinator_find_group(r->kafka, id) == NULL &&
		    (r->error == KAFKA_NONE ||
			coordinator_is_here(r->kafka, id)))
			add_listed_group(r, id, type, NULL);
	}
}

/*
 * Send the known groups even with an error, as Kafka does.  Programs such as
 * kafka_exporter ignore the error, and would otherwise see no group at all.
 */
static void
list_groups_respond(struct request *r)
{
	const struct group_list *l = r->state;

	if (l->version == 0 || l->readers.failed ||
	    l->version != coordinator_list_version(r->kafka))
		r->error = KAFKA_COORDINATOR_LOADING;
	add_listed_groups(r);
	request_put_throttle_time(r, 1);
	kt_put_i16(&r->out, (int16_t)r->error);
	field_put_list(r, &r->out, l->count, &l->groups);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
list_groups_release(struct request *r)
{
	struct group_list *l = r->state;

	if (l == NULL)
		return;
	mp_buf_release(&l->readers);
	mp_buf_release(&l->groups);
	free(l);
}

/* ---- DescribeGroups ------------------------------------------------------ */

static void
check_group(struct request *r, struct part *p)
{
	p->error = rights_check_group(r, p->topic);
	if (p->error == KAFKA_NONE)
		p->group = coordinator_streams(r->kafka, p->topic)->group;
}

static void
read_group_name(struct request *r, struct part *p)
{
	p->topic = field_name(r);
	check_group(r, p);
}

/*
 * Process the reply for a consumer group without members.  If the group has
 * committed offsets, set p->is_due, and store its type in p->data.
 */
static void
on_described_reader(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;
	bool more;

	(void)r;
	if (reply->status != WIRE_OK)
		p->error = kafka_group_error_of(reply->error);
	else if (read_reader_page(reply, &list, &count, &more) == 0)
		p->is_due = count > 0 && mp_read_mapping(&list, &m) == 0;
	if (p->is_due)
		p->data = type_of_reader(&m);
}

static void
describe_groups_start(struct request *r)
{
	struct part *p;

	if (!request_read_list(r, 2, read_group_name))
		return;
	if (r->version >= 3)
		r->wants_operations = kt_i8(&r->reader) != 0;
	if (!field_end_request(r))
		return;
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->error != KAFKA_NONE ||
		    coordinator_find_group(r->kafka, p->topic) != NULL)
			continue;
		if (rights_owns_group(r, p->topic))
			query_readers(r, p, p->group, reader_of_group(p->topic),
			    mp_span(NULL, 0), on_described_reader);
		else
			p->error = rights_refuse_group(r, p->topic);
	}
}

/* Write the address of a member as Kafka does, with a leading slash. */
static void
put_host(struct request *r, const struct member *m)
{
	const struct mp_span address = consumer_groups_text(&m->host);
	char text[CONN_ADDRESS_MAX + 1];

	(void)snprintf(text, sizeof(text), "/%.*s", (int)address.len,
	    (const char *)address.p);
	field_put_str(r, &r->out, text);
}

static void
put_assignment(struct request *r, const struct group *g, const struct member *m)
{
	struct mp_buf b;

	mp_buf_init(&b);
	if (m->is_kip848)
		owners_put_classic(&b, g, m);
	field_put_bytes(r, &r->out,
	    consumer_groups_text(m->is_kip848 ? &b : &m->assignment));
	r->out.failed |= b.failed;
	mp_buf_release(&b);
}

/* Use only the names that tools for classic groups know. */
static void
put_state_and_protocol(struct request *r, const struct group *g)
{
	const char *state = state_name(g);

	if (g->owners != NULL && strcmp(state, "Stable") != 0)
		state = "CompletingRebalance";
	field_put_str(r, &r->out, state);
	field_put_text(r, &r->out, consumer_groups_text(&g->type));
	if (g->owners != NULL)
		field_put_str(r, &r->out, assignors_choose(g));
	else
		field_put_text(r, &r->out, consumer_groups_text(&g->protocol));
}

static void
put_member(struct request *r, const struct group *g, const struct member *m)
{
	field_put_text(r, &r->out, consumer_groups_text(&m->id));
	if (r->version >= 4)
		field_put_text(r, &r->out, member_instance(m));
	field_put_text(r, &r->out, consumer_groups_text(&m->client));
	put_host(r, m);
	field_put_bytes(r, &r->out, member_metadata(g, m));
	put_assignment(r, g, m);
	field_put_end(r, &r->out);
}

static void
put_group(struct request *r, const struct part *p, const struct group *g)
{
	const bool is_dead = p->error == KAFKA_NONE && g == NULL && !p->is_due;
	const struct member *m;

	kt_put_i16(&r->out, (int16_t)(is_dead && r->version >= NOT_FOUND_SINCE
					  ? KAFKA_GROUP_NOT_FOUND
					  : p->error));
	if (r->version >= NOT_FOUND_SINCE)
		field_put_str(r, &r->out,
		    is_dead ? "the group has no members and no offsets" : NULL);
	field_put_text(r, &r->out, p->topic);
	if (g == NULL) {
		field_put_str(r, &r->out,
		    p->error != KAFKA_NONE ? ""
		    : is_dead		   ? "Dead"
					   : "Empty");
		field_put_text(
		    r, &r->out, p->is_due ? p->data : mp_span("", 0));
		field_put_str(r, &r->out, "");
		field_put_count(r, &r->out, 0);
	} else {
		put_state_and_protocol(r, g);
		field_put_count(r, &r->out, g->count);
		TAILQ_FOREACH (m, &g->members, link)
			put_member(r, g, m);
	}
	if (r->version >= 3)
		kt_put_i32(&r->out, r->wants_operations ? ALLOWED : INT32_MIN);
	field_put_end(r, &r->out);
}

/*
 * Describe each group only once, and refuse repeated names.  Otherwise a small
 * request could produce a response that exhausts memory.
 */
static void
respond_with_groups(struct request *r,
    void (*put)(struct request *, const struct part *, const struct group *))
{
	struct consumer_groups *groups = r->kafka->groups;
	uint64_t list_id = ++r->kafka->last_list_id;
	const struct group *g;
	struct part *p;

	field_put_count(r, &r->out, r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		/* Members may have joined since the right was checked. */
		g = consumer_groups_find(groups, p->topic);
		if (p->error == KAFKA_NONE && g != NULL &&
		    !rights_may_join(r, g))
			p->error = KAFKA_GROUP_AUTHORIZATION_FAILED;
		g = p->error == KAFKA_NONE ? consumer_groups_find_unlisted(
						 groups, p->topic, list_id)
					   : NULL;
		if (g == NULL && p->error == KAFKA_NONE &&
		    consumer_groups_find(groups, p->topic) != NULL)
			p->error = KAFKA_INVALID_REQUEST;
		put(r, p, g);
	}
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
describe_groups_respond(struct request *r)
{
	request_put_throttle_time(r, 1);
	respond_with_groups(r, put_group);
}

/* ---- ConsumerGroupDescribe ----------------------------------------------- */

static void
consumer_group_describe_start(struct request *r)
{
	if (!request_read_list(r, 2, read_group_name))
		return;
	r->wants_operations = kt_i8(&r->reader) != 0;
	(void)field_end_request(r);
}

static void
put_subscription(
    struct request *r, const struct group *g, const struct member *m)
{
	struct kt_reader f = kt_reader(member_metadata(g, m));
	int32_t count;

	(void)kt_i16(&f); /* version */
	count = kt_count(&f, 2);
	field_put_count(r, &r->out, count > 0 ? (uint32_t)count : 0);
	for (; count > 0; count--) {
		const struct mp_span name = kt_text(&f);

		field_put_text(
		    r, &r->out, name.p != NULL ? name : mp_span("", 0));
	}
	field_put_text(r, &r->out,
	    mp_span(
		m->pattern.len > 0 ? m->pattern.data : NULL, m->pattern.len));
}

static void
put_owner(struct request *r, const struct group *g, const struct member *m)
{
	field_put_text(r, &r->out, consumer_groups_text(&m->id));
	field_put_text(r, &r->out, member_instance(m));
	field_put_text(r, &r->out,
	    mp_span(m->rack.len > 0 ? m->rack.data : NULL, m->rack.len));
	kt_put_i32(&r->out, m->is_away ? EPOCH_AWAY : m->epoch);
	field_put_text(r, &r->out, consumer_groups_text(&m->client));
	put_host(r, m);
	put_subscription(r, g, m);
	heartbeat_put_partitions(r, g, m, LIST_NAMES);
	heartbeat_put_partitions(r, g, m, LIST_NAMES | LIST_TARGETS);
	if (r->version >= 1)
		kt_put_i8(&r->out, (int8_t)m->is_kip848);
	field_put_end(r, &r->out);
}

/* After GROUP_ID_NOT_FOUND, clients ask again with DescribeGroups. */
static void
put_owners_group(struct request *r, const struct part *p, const struct group *g)
{
	const bool is_found = g != NULL && g->owners != NULL;
	const bool is_missing = !is_found && p->error == KAFKA_NONE;
	const struct member *m;

	kt_put_i16(
	    &r->out, (int16_t)(is_missing ? KAFKA_GROUP_NOT_FOUND : p->error));
	field_put_str(r, &r->out,
	    is_missing ? "no member uses group.protocol=consumer" : NULL);
	field_put_text(r, &r->out, p->topic);
	field_put_str(r, &r->out, is_found ? state_name(g) : "");
	for (int i = 0; i < 2; i++) /* epochs of the group and its targets */
		kt_put_i32(&r->out, is_found ? g->generation : 0);
	field_put_str(r, &r->out, is_found ? assignors_choose(g) : "");
	field_put_count(r, &r->out, is_found ? g->count : 0);
	for (m = is_found ? TAILQ_FIRST(&g->members) : NULL; m != NULL;
	     m = TAILQ_NEXT(m, link))
		put_owner(r, g, m);
	kt_put_i32(&r->out, r->wants_operations ? ALLOWED : INT32_MIN);
	field_put_end(r, &r->out);
}

static void
consumer_group_describe_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	respond_with_groups(r, put_owners_group);
}

/* ---- DeleteGroups -------------------------------------------------------- */

static void delete_if_empty(struct request *, struct part *);

/*
 * A later write of this coordinator can overtake a deletion, for example after
 * the last member has left.  Some clients do not retry, so do it for them.
 */
static void
repeat_deletion(struct request *r, struct part *p)
{
	if (!coordinator_is_here(r->kafka, p->topic) ||
	    request_is_abandoned(r) || !request_may_retry(r, REQUEST_MS))
		p->error = KAFKA_COORDINATOR_LOADING;
	else
		check_group(r, p);
	delete_if_empty(r, p);
}

static void
on_group_deleted(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	uint64_t rev;

	if (reply->status == WIRE_CONDITION)
		p->error = KAFKA_NOT_COORDINATOR;
	else if (reply->status != WIRE_OK)
		p->error = kafka_group_error_of(reply->error);
	else if (coordinator_is_fenced(r->kafka, p->topic, reply))
		repeat_deletion(r, p);
	else if (!own_keys_succeeded(reply, &rev))
		p->error = KAFKA_GROUP_NOT_FOUND;
}

static void
delete_group(struct request *r, struct part *p)
{
	const struct mp_span reader = reader_of_group(p->topic);
	struct mp_buf b;

	/* Raise the fence, so that no earlier commit revives the group. */
	(void)coordinator_change(r->kafka);
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, reader.p, reader.len);
	coordinator_put_fence(&b, r->kafka, p->topic, 0);
	request_call(r, p, p->group, "stream.forget", &b, 0, REQUEST_MS,
	    on_group_deleted);
}

static void
delete_if_empty(struct request *r, struct part *p)
{
	if (p->error == KAFKA_NONE &&
	    coordinator_find_group(r->kafka, p->topic) != NULL)
		p->error = KAFKA_NON_EMPTY_GROUP;
	if (p->error == KAFKA_NONE)
		delete_group(r, p);
}

static void
delete_groups_start(struct request *r)
{
	if (!request_read_list(r, 2, read_group_name))
		return;
	if (!field_end_request(r))
		return;
	for (uint32_t i = 0; i < r->parts; i++)
		delete_if_empty(r, &r->part[i]);
}

static void
delete_groups_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	field_put_count(r, &r->out, r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		field_put_text(r, &r->out, r->part[i].topic);
		kt_put_i16(&r->out, (int16_t)r->part[i].error);
		field_put_end(r, &r->out);
	}
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct api_handler describe_groups_handler = {
    .start = describe_groups_start,
    .respond = describe_groups_respond,
};

const struct api_handler consumer_group_describe_handler = {
    .start = consumer_group_describe_start,
    .respond = consumer_group_describe_respond,
};

const struct api_handler list_groups_handler = {
    .start = list_groups_start,
    .respond = list_groups_respond,
    .release = list_groups_release,
};

const struct api_handler delete_groups_handler = {
    .start = delete_groups_start,
    .respond = delete_groups_respond,
};
