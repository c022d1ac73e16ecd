/*
 * consumer_requests.c - requests of the members of consumer groups.
 */
#include "raftd/kafka/consumers/consumer_requests.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/consumers/committed_offsets.h"
#include "raftd/kafka/consumers/group_rights.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"

/* a member ID begins with at most this number of bytes of the client ID */
#define CLIENT_LEN_MAX 100
#define SKIP_SINCE 9 /* of JoinGroup, see KIP-814 */
#define SYNC_PROTOCOL_SINCE 5

/* ---- JoinGroup ----------------------------------------------------------- */

static void
put_members(struct request *r, const struct group *g)
{
	const struct member *m;

	field_put_count(r, &r->out, g->count);
	TAILQ_FOREACH (m, &g->members, link) {
		field_put_text(r, &r->out, consumer_groups_text(&m->id));
		if (r->version >= 5)
			field_put_text(r, &r->out, member_instance(m));
		field_put_bytes(r, &r->out, member_metadata(g, m));
		field_put_end(r, &r->out);
	}
}

static void
put_protocol(struct request *r, const struct group *g, const struct member *m)
{
	const struct mp_span none = mp_span(r->version >= 7 ? NULL : "", 0);

	if (r->version >= 7)
		field_put_text(r, &r->out,
		    g == NULL ? none : consumer_groups_text(&g->type));
	field_put_text(r, &r->out, g == NULL ? none : member_protocol(g, m));
}

static void
respond_join_group(void *waiter, enum kafka_error error, const struct group *g,
    const struct member *m, struct mp_span leader)
{
	struct request *r = waiter;
	const char *new_id = r->state;
	struct mp_span id = mp_span("", 0);
	bool leads;

	if (m != NULL)
		id = consumer_groups_text(&m->id);
	else if (error == KAFKA_MEMBER_ID_REQUIRED)
		id = mp_span(new_id, strlen(new_id));
	leads = m != NULL && kt_equal(id, leader);
	request_put_throttle_time(r, 2);
	kt_put_i16(&r->out, (int16_t)error);
	kt_put_i32(&r->out, g == NULL ? -1 : member_generation(g, m));
	put_protocol(r, g, m);
	field_put_text(r, &r->out, leader);
	if (r->version >= SKIP_SINCE)
		kt_put_i8(&r->out, leads && g->state == GROUP_STABLE);
	field_put_text(r, &r->out, id);
	if (leads)
		put_members(r, g);
	else
		field_put_count(r, &r->out, 0);
	field_put_end(r, &r->out);
	request_respond(r);
}

char *
consumer_new_id(const struct request *r)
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

/*
 * Read a list of (name, byte string) pairs, and return their number.  Copy them
 * to `pairs` in the old encoding, in which groups are stored.
 */
static int32_t
read_pairs(struct request *r, struct mp_buf *pairs, size_t name_len_min)
{
	const int32_t count = field_count(r, 2 + 4);

	mp_buf_init(pairs);
	r->reader.is_bad |= count > REQUEST_PARTS_MAX;
	for (int32_t i = 0; i < count && !r->reader.is_bad; i++) {
		const struct mp_span name = field_name(r);

		r->reader.is_bad |= name.len < name_len_min;
		kt_put_text(pairs, name);
		kt_put_bytes(pairs, field_bytes(r));
		field_end(r);
	}
	r->reader.is_bad |= pairs->failed;
	return count;
}

static struct mp_span
read_instance(struct request *r, int since)
{
	return r->version >= since ? field_text(r) : mp_span(NULL, 0);
}

bool
consumer_waits_for_offsets(struct request *r)
{
	if (r->are_offsets_checked ||
	    coordinator_find_group(r->kafka, r->group) != NULL ||
	    rights_owns_group(r, r->group) ||
	    rights_check_group(r, r->group) != KAFKA_NONE)
		return false;
	r->are_offsets_checked = true;
	offsets_check_topics(r);
	return true;
}

/* Read JoinGroup.  j->protocols points into `protocols`. */
static bool
read_join(struct request *r, struct join *j, struct mp_buf *protocols)
{
	int32_t session, rebalance;

	j->group = field_text(r);
	session = kt_i32(&r->reader);
	rebalance = r->version >= 1 ? kt_i32(&r->reader) : session;
	j->session_ms = session < 0 ? 0 : (uint64_t)session;
	j->rebalance_ms = rebalance < 0 ? 0 : (uint64_t)rebalance;
	j->member = field_text(r);
	j->instance = read_instance(r, 5);
	j->type = field_text(r);
	j->protocol_count = read_pairs(r, protocols, 1);
	j->protocols = consumer_groups_text(protocols);
	if (r->version >= 8)
		(void)field_text(r); /* reason */
	return field_end_request(r);
}

static void
check_and_join(struct request *r, struct join *j)
{
	const char *host = r->queue->conn->address;

	r->state = consumer_new_id(r);
	if (r->state == NULL) {
		request_reject(r);
		return;
	}
	j->new_id = mp_span(r->state, strlen(r->state));
	j->host = mp_span(host, strlen(host));
	j->who = request_who(r);
	if (r->error == KAFKA_NONE)
		r->error = rights_check_group(r, j->group);
	if (r->error != KAFKA_NONE) {
		respond_join_group(r, r->error, NULL, NULL, mp_span("", 0));
		return;
	}
	rights_remove_strangers(r, j);
	consumer_groups_join(
	    coordinator_change(r->kafka), j, r, coordinator_now_ms(r->kafka));
}

static void
join_group(struct request *r)
{
	struct join j = {.client = r->client,
	    .needs_id = r->version >= 4,
	    .can_skip_assignment = r->version >= SKIP_SINCE};
	struct mp_buf protocols;

	if (read_join(r, &j, &protocols))
		check_and_join(r, &j);
	mp_buf_release(&protocols);
}

static void
join_group_start(struct request *r)
{
	const struct kt_reader unread = r->reader;

	r->group = field_text(r);
	r->reader = unread;
	if (consumer_waits_for_offsets(r))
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

/* The protocol that SyncGroup names, and that its response repeats. */
struct sync_protocol {
	struct mp_span type, name;
};

static void
respond_sync_group(
    void *waiter, enum kafka_error error, struct mp_span assignment)
{
	static const struct sync_protocol none;
	struct request *r = waiter;
	const struct sync_protocol *p = error == KAFKA_NONE ? r->state : &none;

	request_put_throttle_time(r, 1);
	kt_put_i16(&r->out, (int16_t)error);
	if (r->version >= SYNC_PROTOCOL_SINCE) {
		field_put_text(r, &r->out, p->type);
		field_put_text(r, &r->out, p->name);
	}
	field_put_bytes(r, &r->out, assignment);
	field_put_end(r, &r->out);
	request_respond(r);
}

/* Read the fields with which SyncGroup and Heartbeat begin. */
static void
read_membership(struct request *r)
{
	r->group = field_text(r);
	r->generation = kt_i32(&r->reader);
	r->member = field_text(r);
	r->instance = read_instance(r, 3);
}

static enum kafka_error
check_heartbeat(struct request *r)
{
	return consumer_groups_heartbeat(r->kafka->groups, r->group, r->member,
	    r->instance, r->generation, coordinator_now_ms(r->kafka));
}

/* Prefer the errors of a former member, because it recovers from them. */
static enum kafka_error
check_sync(struct request *r, const struct sync_protocol *p)
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);
	enum kafka_error error = rights_check_group(r, r->group);

	if (error != KAFKA_NONE || g == NULL || g->owners != NULL ||
	    r->version < SYNC_PROTOCOL_SINCE ||
	    (kt_equal(p->type, consumer_groups_text(&g->type)) &&
		kt_equal(p->name, consumer_groups_text(&g->protocol))))
		return error;
	error = check_heartbeat(r);
	return error != KAFKA_NONE ? error : KAFKA_INCONSISTENT_PROTOCOL;
}

static void
sync_group_start(struct request *r)
{
	struct sync_protocol *p = r->state = calloc(1, sizeof(*p));
	struct mp_buf list;
	int32_t count;

	if (p == NULL) {
		request_reject(r);
		return;
	}
	read_membership(r);
	if (r->version >= SYNC_PROTOCOL_SINCE) {
		p->type = field_text(r);
		p->name = field_text(r);
	}
	/* A client that is no longer a member may send empty names. */
	count = read_pairs(r, &list, 0);
	if (field_end_request(r)) {
		r->error = check_sync(r, p);
		if (r->error == KAFKA_NONE)
			consumer_groups_sync(coordinator_change(r->kafka),
			    r->group, r->member, r->instance, r->generation,
			    consumer_groups_text(&list), count, r,
			    coordinator_now_ms(r->kafka));
		else
			respond_sync_group(r, r->error, mp_span("", 0));
	}
	mp_buf_release(&list);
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
	read_membership(r);
	if (!field_end_request(r))
		return;
	r->error = rights_check_group(r, r->group);
	put_error(r, r->error == KAFKA_NONE ? check_heartbeat(r) : r->error);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
read_leaving_member(struct request *r, struct part *p)
{
	p->topic = field_name(r); /* member ID */
	p->data = read_instance(r, 3);
	if (r->version >= 5)
		(void)field_text(r); /* reason */
	field_end(r);
}

static void
put_left_members(struct request *r)
{
	const uint32_t count = r->error == KAFKA_NONE ? r->parts : 0;

	field_put_count(r, &r->out, count);
	for (uint32_t i = 0; i < count; i++) {
		field_put_text(r, &r->out, r->part[i].topic);
		field_put_text(r, &r->out, r->part[i].data);
		kt_put_i16(&r->out, (int16_t)r->part[i].error);
		field_put_end(r, &r->out);
	}
}

/*
 * Process LeaveGroup.  Before version 3, the request names one member.  From
 * version 3 onward, it contains a list of members.
 */
static void
leave_group_start(struct request *r)
{
	const struct mp_span group = field_text(r);
	const bool is_list = r->version >= 3;
	struct part *p;

	if (is_list)
		(void)request_read_list(r, 2 + 2, read_leaving_member);
	else if ((p = request_add_part(r)) != NULL)
		read_leaving_member(r, p);
	if (r->is_done || !field_end_request(r))
		return;
	r->error = rights_check_group(r, group);
	for (uint32_t i = 0; i < r->parts && r->error == KAFKA_NONE; i++) {
		p = &r->part[i];
		p->error = consumer_groups_leave(coordinator_change(r->kafka),
		    group, p->topic, p->data, coordinator_now_ms(r->kafka));
	}
	put_error(
	    r, is_list || r->error != KAFKA_NONE ? r->error : r->part[0].error);
	if (is_list)
		put_left_members(r);
	field_put_end(r, &r->out);
	request_respond(r);
}

const struct consumer_groups_events consumer_responses = {
    respond_join_group, respond_sync_group};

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
