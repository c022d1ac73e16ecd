/*
 * consumer_requests.c - requests about consumer groups.
 */
#include "raftd/kafka/consumers/consumer_requests.h"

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
#include "raftd/kafka/consumers/committed_offsets.h"
#include "raftd/kafka/consumers/group_rights.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"

#define CLASSIC "classic" /* type of all groups */
/* a member ID begins with at most this number of bytes of the client ID */
#define CLIENT_LEN_MAX 100

/*
 * Allowed operations on a group, as bits: read, delete and describe.  The
 * access rights are checked only when a client executes such an operation.
 */
#define ALLOWED (1 << 3 | 1 << 6 | 1 << 8)

/* ---- FindCoordinator ----------------------------------------------------- */

enum { FIND_GROUP, FIND_TRANSACTION }; /* types of coordinators */

static void
find_coordinator_start(struct request *r)
{
	const struct streams *s =
	    coordinator_streams(r->kafka, kt_text(&r->reader));
	const struct broker *b =
	    s == NULL ? NULL : cluster_reachable_broker(r->kafka, s->leader);
	enum kafka_error error =
	    b == NULL ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NONE;
	const int8_t type = r->version >= 1 ? kt_i8(&r->reader) : FIND_GROUP;
	const char *why = NULL;

	if (type != FIND_GROUP && type != FIND_TRANSACTION) {
		error = KAFKA_INVALID_REQUEST;
	} else if (type == FIND_TRANSACTION &&
		   r->kafka->cluster.level < FSM_LEVEL_TRANSACTIONS) {
		/* Send a fatal error, because clients hide the message of an
		 * error that they retry.  A level that is too low for streams
		 * shows that the cluster is still starting. */
		error = r->kafka->cluster.level < FSM_LEVEL_STREAMS
			    ? KAFKA_COORDINATOR_NOT_AVAILABLE
			    : KAFKA_TRANSACTION_AUTHORIZATION_FAILED;
		why = "transactions need feature level 6";
	}
	if (!kt_done(&r->reader)) {
		request_reject(r);
		return;
	}
	request_put_throttle_time(r, 1);
	kt_put_i16(&r->out, (int16_t)error);
	if (r->version >= 1)
		kt_put_str(&r->out, why);
	kt_put_i32(&r->out, error == KAFKA_NONE ? b->node : -1);
	kt_put_str(&r->out, error == KAFKA_NONE ? b->host : "");
	kt_put_i32(&r->out, error == KAFKA_NONE ? b->port : -1);
	request_respond(r);
}

/* ---- JoinGroup ----------------------------------------------------------- */

static void
put_members(struct request *r, const struct group *g)
{
	const struct member *m;

	kt_put_i32(&r->out, (int32_t)g->count);
	TAILQ_FOREACH (m, &g->members, link) {
		kt_put_text(&r->out, consumer_groups_text(&m->id));
		if (r->version >= 5)
			kt_put_text(
			    &r->out, m->instance.len == 0
					 ? mp_span(NULL, 0)
					 : consumer_groups_text(&m->instance));
		kt_put_bytes(&r->out, member_metadata(g, m));
	}
}

static void
respond_join_group(void *waiter, enum kafka_error error, const struct group *g,
    const struct member *m, struct mp_span leader)
{
	struct request *r = waiter;
	const char *new_id = r->state;
	struct mp_span id = mp_span("", 0);

	if (m != NULL)
		id = consumer_groups_text(&m->id);
	else if (error == KAFKA_MEMBER_ID_REQUIRED)
		id = mp_span(new_id, strlen(new_id));
	request_put_throttle_time(r, 2);
	kt_put_i16(&r->out, (int16_t)error);
	kt_put_i32(&r->out, g == NULL ? -1 : g->generation);
	kt_put_text(&r->out,
	    g == NULL ? mp_span("", 0) : consumer_groups_text(&g->protocol));
	kt_put_text(&r->out, leader);
	kt_put_text(&r->out, id);
	if (m != NULL && kt_equal(id, leader))
		put_members(r, g);
	else
		kt_put_i32(&r->out, 0);
	request_respond(r);
}

static char *
new_member_id(const struct request *r)
{
	uint64_t random[2] = {process_now(&r->kafka->process), (uintptr_t)r};
	struct mp_span client = r->client;
	char *id = malloc(CLIENT_LEN_MAX + 40);

	if (id == NULL)
		return NULL;
	(void)process_random(&r->kafka->process, random, sizeof(random));
	if (client.len > CLIENT_LEN_MAX)
		client.len = CLIENT_LEN_MAX;
	(void)snprintf(id, CLIENT_LEN_MAX + 40, "%.*s-%016llx%016llx",
	    (int)client.len, client.p == NULL ? "" : (const char *)client.p,
	    (unsigned long long)random[0], (unsigned long long)random[1]);
	return id;
}

/* Skip a list of (name, byte string) pairs, and return the raw list. */
static struct mp_span
read_pairs(struct request *r, int32_t *count, size_t name_len_min)
{
	const uint8_t *from;

	*count = kt_count(&r->reader, 2 + 4);
	from = r->reader.p;
	for (int32_t i = 0; i < *count && !r->reader.is_bad; i++) {
		r->reader.is_bad |= kt_text(&r->reader).len < name_len_min;
		(void)kt_bytes(&r->reader);
	}
	return mp_span(from, (size_t)(r->reader.p - from));
}

static struct mp_span
read_instance(struct request *r, int since)
{
	return r->version >= since ? kt_text(&r->reader) : mp_span(NULL, 0);
}

/*
 * Return true if the request must wait for offsets_check_topics().  The request
 * is still unread.
 */
static bool
waits_for_offsets(struct request *r)
{
	struct kt_reader unread = r->reader;

	r->group = kt_text(&unread);
	if (r->are_offsets_checked || r->group.len == 0 ||
	    coordinator_find_group(r->kafka, r->group) != NULL ||
	    rights_owns_group(r, r->group) ||
	    rights_check_group(r, r->group) != KAFKA_NONE)
		return false;
	r->are_offsets_checked = true;
	offsets_check_topics(r);
	return true;
}

static void
join_group(struct request *r)
{
	struct join j = {.group = kt_text(&r->reader), .client = r->client};
	const char *host = r->queue != NULL ? r->queue->conn->address : "";
	int32_t session = kt_i32(&r->reader), rebalance = session;

	if (r->version >= 1)
		rebalance = kt_i32(&r->reader);
	j.member = kt_text(&r->reader);
	j.instance = read_instance(r, 5);
	j.type = kt_text(&r->reader);
	j.protocols = read_pairs(r, &j.protocol_count, 1);
	r->state = new_member_id(r);
	if (!kt_done(&r->reader) || r->state == NULL) {
		request_reject(r);
		return;
	}
	j.session_ms = session < 0 ? 0 : (uint64_t)session;
	j.rebalance_ms = rebalance < 0 ? 0 : (uint64_t)rebalance;
	j.new_id = mp_span(r->state, strlen(r->state));
	j.needs_id = r->version >= 4;
	j.host = mp_span(host, strlen(host));
	j.who = request_who(r);
	if (r->error == KAFKA_NONE)
		r->error = rights_check_group(r, j.group);
	if (r->error != KAFKA_NONE) {
		respond_join_group(r, r->error, NULL, NULL, mp_span("", 0));
		return;
	}
	rights_remove_strangers(r, &j);
	consumer_groups_join(
	    coordinator_change(r->kafka), &j, r, coordinator_now_ms(r->kafka));
}

static void
join_group_start(struct request *r)
{
	if (waits_for_offsets(r))
		r->next = join_group;
	else
		join_group(r);
}

static void
join_group_end_wait(struct request *r)
{
	consumer_groups_remove_waiter(r->kafka->groups, r);
	respond_join_group(
	    r, KAFKA_NOT_COORDINATOR, NULL, NULL, mp_span("", 0));
}

/* Free a JoinGroup or SyncGroup request, which may still be waiting. */
static void
join_or_sync_release(struct request *r)
{
	if (!r->is_done)
		consumer_groups_remove_waiter(r->kafka->groups, r);
	free(r->state);
}

/* ---- SyncGroup, Heartbeat, LeaveGroup ------------------------------------ */

static void
respond_sync_group(
    void *waiter, enum kafka_error error, struct mp_span assignment)
{
	struct request *r = waiter;

	request_put_throttle_time(r, 1);
	kt_put_i16(&r->out, (int16_t)error);
	kt_put_bytes(&r->out, assignment);
	request_respond(r);
}

static void
sync_group_start(struct request *r)
{
	struct mp_span group = kt_text(&r->reader), member, instance, list;
	int32_t generation = kt_i32(&r->reader), count;

	member = kt_text(&r->reader);
	instance = read_instance(r, 3);
	/* A client that is no longer a member may send empty names. */
	list = read_pairs(r, &count, 0);
	if (!field_end_request(r))
		return;
	r->error = rights_check_group(r, group);
	if (r->error == KAFKA_NONE)
		consumer_groups_sync(coordinator_change(r->kafka), group,
		    member, instance, generation, list, count, r,
		    coordinator_now_ms(r->kafka));
	else
		respond_sync_group(r, r->error, mp_span("", 0));
}

static void
sync_group_end_wait(struct request *r)
{
	consumer_groups_remove_waiter(r->kafka->groups, r);
	respond_sync_group(r, KAFKA_NOT_COORDINATOR, mp_span("", 0));
}

static void
put_error(struct request *r, enum kafka_error error)
{
	request_put_throttle_time(r, 1);
	kt_put_i16(&r->out, (int16_t)error);
}

static void
heartbeat_start(struct request *r)
{
	struct mp_span group = kt_text(&r->reader), member, instance;
	int32_t generation = kt_i32(&r->reader);

	member = kt_text(&r->reader);
	instance = read_instance(r, 3);
	if (!kt_done(&r->reader)) {
		request_reject(r);
		return;
	}
	r->error = rights_check_group(r, group);
	if (r->error == KAFKA_NONE)
		r->error = coordinator_heartbeat(
		    r->kafka, group, generation, member, instance);
	put_error(r, r->error);
	request_respond(r);
}

/*
 * Process LeaveGroup.  Before version 3, the request names one member.  From
 * version 3 onward, it contains a list of members.
 */
static void
leave_group_start(struct request *r)
{
	struct mp_span group = kt_text(&r->reader);
	int32_t count = r->version >= 3 ? kt_count(&r->reader, 2 + 2) : 1;
	enum kafka_error error = KAFKA_NONE;
	struct part *p;

	for (int32_t i = 0; i < count && !r->reader.is_bad; i++) {
		p = request_add_part(r);
		if (p == NULL)
			return;
		p->topic = kt_text(&r->reader); /* member ID */
		p->data = read_instance(r, 3);
	}
	if (!kt_done(&r->reader)) {
		request_reject(r);
		return;
	}
	r->error = rights_check_group(r, group);
	for (uint32_t i = 0; i < r->parts && r->error == KAFKA_NONE; i++) {
		p = &r->part[i];
		p->error = consumer_groups_leave(coordinator_change(r->kafka),
		    group, p->topic, p->data, coordinator_now_ms(r->kafka));
		error = p->error;
	}
	put_error(
	    r, r->version >= 3 || r->error != KAFKA_NONE ? r->error : error);
	if (r->version >= 3) {
		kt_put_i32(&r->out, (int32_t)r->parts);
		for (uint32_t i = 0; i < r->parts; i++) {
			kt_put_text(&r->out, r->part[i].topic);
			kt_put_text(&r->out, r->part[i].data);
			kt_put_i16(&r->out, (int16_t)r->part[i].error);
		}
	}
	request_respond(r);
}

/* ---- ConsumerGroupHeartbeat ---------------------------------------------- */

/*
 * Refuse consumers with group.protocol=consumer.  ApiVersions must still
 * advertise ConsumerGroupHeartbeat.  Otherwise some clients would search
 * endlessly for a server that supports it.
 */
static void
consumer_group_heartbeat_start(struct request *r)
{
	static const char why[] = "group.protocol=consumer is not supported: "
				  "set group.protocol=classic";

	request_put_throttle_time(r, 0);
	kt_put_i16(&r->out, KAFKA_UNSUPPORTED_VERSION);
	kt_put_compact(&r->out, mp_span(why, sizeof(why) - 1));
	kt_put_compact(&r->out, mp_span(NULL, 0)); /* member ID */
	kt_put_i32(&r->out, 0);			   /* member epoch */
	kt_put_i32(&r->out, 0);			   /* heartbeat interval */
	kt_put_i8(&r->out, -1);			   /* no partitions */
	kt_put_tags(&r->out);
	request_respond(r);
}

/* ---- ListGroups, DescribeGroups, DeleteGroups ---------------------------- */

static const char *
state_name(const struct group *g)
{
	static const char *const state[] = {
	    [GROUP_EMPTY] = "Empty",
	    [GROUP_PREPARING] = "PreparingRebalance",
	    [GROUP_COMPLETING] = "CompletingRebalance",
	    [GROUP_STABLE] = "Stable",
	};

	return state[g->state];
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
	     n > 0 && !r->reader.is_bad; n--) {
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

static void
put_listed_group(struct request *r, struct mp_span id, struct mp_span type,
    const char *state)
{
	if (!matches_filter(r, BY_STATE, state) ||
	    !matches_filter(r, BY_TYPE, CLASSIC))
		return;
	r->listed++;
	field_put_text(r, &r->out, id);
	field_put_text(r, &r->out, type);
	if (r->version >= 4)
		field_put_str(r, &r->out, state);
	if (r->version >= 5)
		field_put_str(r, &r->out, CLASSIC);
	field_put_end(r, &r->out);
}

/*
 * List the consumer groups that have committed offsets, but no members.  Skip a
 * consumer group unless it is assigned to the stream group that sent the reply.
 */
static void
on_listed_readers(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_cur list, c = mp_cur_span(reply->result);
	const struct kafka *k = r->kafka;
	struct mp_span id = {NULL, 0};
	const struct streams *s;
	uint64_t group;
	uint32_t count;
	struct mp_map m;
	bool more;

	(void)p;
	if (read_reader_page(reply, &list, &count, &more) < 0 ||
	    mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "group", &group) < 0)
		return;
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &m) < 0 ||
		    mp_get_bytes(&m, "reader", &id, SIZE_MAX) < 0)
			return;
		s = coordinator_streams(k, id);
		if (s == NULL || s->group != group ||
		    coordinator_find_group(k, id) != NULL ||
		    !rights_owns_group(r, id))
			continue;
		put_listed_group(
		    r, id, mp_span("consumer", strlen("consumer")), "Empty");
	}
	if (more && id.len > 0)
		query_readers(r, NULL, (uint32_t)group, mp_span("", 0), id,
		    on_listed_readers);
}

static void
list_groups_start(struct request *r)
{
	const struct cluster *c = &r->kafka->cluster;
	const struct group *g;

	if (r->version >= 4)
		read_filter(r, BY_STATE);
	if (r->version >= 5)
		read_filter(r, BY_TYPE);
	field_end(r);
	if (r->is_done || !kt_done(&r->reader)) {
		if (!r->is_done)
			request_reject(r);
		return;
	}
	/* Clients ask each server for the groups that it coordinates, and merge
	 * the lists. */
	put_error(r, KAFKA_NONE);
	r->list_at = r->out.len;
	for (g = consumer_groups_first(r->kafka->groups); g != NULL;
	     g = TAILQ_NEXT(g, link)) {
		if (g->count == 0 || !rights_may_join(r, g))
			continue;
		put_listed_group(r, consumer_groups_text(&g->id),
		    consumer_groups_text(&g->type), state_name(g));
	}
	for (unsigned i = 0; i < c->groups; i++)
		if (coordinator_leads(r->kafka, &c->streams[i]) &&
		    rights_may_read_in(r, mp_span(NULL, 0), &c->streams[i]))
			query_readers(r, NULL, c->streams[i].group,
			    mp_span("", 0), mp_span(NULL, 0),
			    on_listed_readers);
}

static void
list_groups_respond(struct request *r)
{
	struct mp_buf list;

	mp_buf_init(&list);
	if (r->out.failed) {
		request_respond(r);
		return;
	}
	mp_put_raw(&list, r->out.data + r->list_at, r->out.len - r->list_at);
	r->out.len = r->list_at;
	field_put_list(r, &r->out, (uint32_t)r->listed, &list);
	field_put_end(r, &r->out);
	mp_buf_release(&list);
	request_respond(r);
}

static void
read_group_name(struct request *r, struct part *p)
{
	p->topic = kt_text(&r->reader);
	p->error = p->topic.len == 0 ? KAFKA_INVALID_GROUP_ID
				     : rights_check_group(r, p->topic);
	if (p->error == KAFKA_NONE)
		p->group = coordinator_streams(r->kafka, p->topic)->group;
}

/*
 * Process the reply for a consumer group without members.  Set p->is_due if the
 * group has committed offsets.
 */
static void
on_described_reader(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_cur list;
	uint32_t count;
	bool more;

	(void)r;
	if (reply->status != WIRE_OK)
		p->error = kafka_group_error_of(reply->error);
	else if (read_reader_page(reply, &list, &count, &more) == 0)
		p->is_due = count > 0;
}

static void
describe_groups_start(struct request *r)
{
	struct part *p;

	if (!request_read_list(r, 2, read_group_name))
		return;
	if (r->version >= 3)
		r->wants_operations = kt_i8(&r->reader) != 0;
	if (!kt_done(&r->reader)) {
		request_reject(r);
		return;
	}
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->error != KAFKA_NONE ||
		    coordinator_find_group(r->kafka, p->topic) != NULL)
			continue;
		if (rights_owns_group(r, p->topic))
			query_readers(r, p, p->group, p->topic,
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
	kt_put_str(&r->out, text);
}

static void
put_group(struct request *r, const struct part *p, const struct group *g)
{
	const struct member *m;

	kt_put_i16(&r->out, (int16_t)p->error);
	kt_put_text(&r->out, p->topic);
	if (g == NULL) {
		kt_put_str(&r->out, p->error != KAFKA_NONE ? ""
				    : p->is_due		   ? "Empty"
							   : "Dead");
		kt_put_str(&r->out, p->is_due ? "consumer" : "");
		kt_put_str(&r->out, "");
		kt_put_i32(&r->out, 0);
	} else {
		kt_put_str(&r->out, state_name(g));
		kt_put_text(&r->out, consumer_groups_text(&g->type));
		kt_put_text(&r->out, consumer_groups_text(&g->protocol));
		kt_put_i32(&r->out, (int32_t)g->count);
		TAILQ_FOREACH (m, &g->members, link) {
			kt_put_text(&r->out, consumer_groups_text(&m->id));
			if (r->version >= 4)
				kt_put_text(&r->out,
				    m->instance.len == 0
					? mp_span(NULL, 0)
					: consumer_groups_text(&m->instance));
			kt_put_text(&r->out, consumer_groups_text(&m->client));
			put_host(r, m);
			kt_put_bytes(&r->out, member_metadata(g, m));
			kt_put_bytes(
			    &r->out, consumer_groups_text(&m->assignment));
		}
	}
	if (r->version >= 3)
		kt_put_i32(&r->out, r->wants_operations ? ALLOWED : INT32_MIN);
}

/*
 * Describe each group only once, and refuse repeated names.  Otherwise a small
 * request could produce a response that exhausts memory.
 */
static void
describe_groups_respond(struct request *r)
{
	struct consumer_groups *groups = r->kafka->groups;
	uint64_t list_id = ++r->kafka->last_list_id;
	const struct group *g;
	struct part *p;

	request_put_throttle_time(r, 1);
	kt_put_i32(&r->out, (int32_t)r->parts);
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
		put_group(r, p, g);
	}
	request_respond(r);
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
		p->error = KAFKA_COORDINATOR_LOADING;
	else if (!own_keys_succeeded(reply, &rev))
		p->error = KAFKA_GROUP_NOT_FOUND;
}

static void
delete_group(struct request *r, struct part *p)
{
	const bool has_fences = coordinator_has_fences(r->kafka, p->topic);
	struct mp_buf b;

	/* Raise the fence, so that no earlier commit revives the group. */
	(void)coordinator_change(r->kafka);
	mp_buf_init(&b);
	mp_put_array(&b, 1 + has_fences);
	mp_put_bin(&b, p->topic.p, p->topic.len);
	if (has_fences)
		coordinator_put_fence(&b, r->kafka, p->topic, 0);
	request_call(r, p, p->group, "stream.forget", &b, 0, REQUEST_MS,
	    on_group_deleted);
}

static void
delete_groups_start(struct request *r)
{
	struct part *p;

	if (!request_read_list(r, 2, read_group_name))
		return;
	if (!kt_done(&r->reader)) {
		request_reject(r);
		return;
	}
	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (p->error == KAFKA_NONE &&
		    coordinator_find_group(r->kafka, p->topic) != NULL)
			p->error = KAFKA_NON_EMPTY_GROUP;
		if (p->error == KAFKA_NONE)
			delete_group(r, p);
	}
}

static void
delete_groups_respond(struct request *r)
{
	request_put_throttle_time(r, 0);
	kt_put_i32(&r->out, (int32_t)r->parts);
	for (uint32_t i = 0; i < r->parts; i++) {
		kt_put_text(&r->out, r->part[i].topic);
		kt_put_i16(&r->out, (int16_t)r->part[i].error);
	}
	request_respond(r);
}

const struct consumer_groups_events consumer_responses = {
    respond_join_group, respond_sync_group};

const struct api_handler find_coordinator_handler = {
    .start = find_coordinator_start,
};

const struct api_handler join_group_handler = {
    .start = join_group_start,
    .end_wait = join_group_end_wait,
    .release = join_or_sync_release,
};

const struct api_handler heartbeat_handler = {
    .start = heartbeat_start,
};

const struct api_handler leave_group_handler = {
    .start = leave_group_start,
};

const struct api_handler sync_group_handler = {
    .start = sync_group_start,
    .end_wait = sync_group_end_wait,
    .release = join_or_sync_release,
};

const struct api_handler describe_groups_handler = {
    .start = describe_groups_start,
    .respond = describe_groups_respond,
};

const struct api_handler list_groups_handler = {
    .start = list_groups_start,
    .respond = list_groups_respond,
};

const struct api_handler delete_groups_handler = {
    .start = delete_groups_start,
    .respond = delete_groups_respond,
};

const struct api_handler consumer_group_heartbeat_handler = {
    .start = consumer_group_heartbeat_start,
};
