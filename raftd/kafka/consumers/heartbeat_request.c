/*
 * heartbeat_request.c - ConsumerGroupHeartbeat, the request of KIP-848.
 *
 * A client omits the settings that have not changed.  Each response contains
 * the member's whole assignment, so a lost response needs no special care.
 * Clients treat most errors as fatal, and retry only coordinator errors.
 */
#include "raftd/kafka/consumers/heartbeat_request.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/consumers/consumer_requests.h"
#include "raftd/kafka/consumers/group_rights.h"
#include "raftd/kafka/coordinator/assignors.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/coordinator/partition_owners.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/pattern.h"

#define WAITING_INTERVAL_MS 1000 /* while the member's partitions move */
#define WAIT_MS 2000		 /* longest wait for the topics or a write */
#define PAUSE_MS 5

struct heartbeat {
	struct join join; /* a NULL pointer means that a setting is omitted */
	int32_t epoch, rebalance_ms;
	struct mp_span names, assignor, owned; /* the lists are still encoded */
	struct mp_buf protocols;
	char *new_id;
	bool has_settings; /* join.settings is set */
	uint64_t changes;  /* kafka.group_changes before the query */
	char pattern_error[PATTERN_WHY_MAX];
};

/* ---- response ------------------------------------------------------------ */

void
heartbeat_put_partitions(struct request *r, const struct group *g,
    const struct member *m, unsigned flags)
{
	const bool is_target = (flags & LIST_TARGETS) != 0;
	uint32_t topics = 0;
	struct mp_buf b;

	mp_buf_init(&b);
	for (uint32_t i = 0; i < g->owners->topics; i++) {
		const struct owned_topic *t = g->owners->topic[i];
		const uint32_t count = owners_count_listed(t, m, is_target);

		if (count == 0)
			continue;
		topics++;
		topic_uuid_put(&b, t->name, t->id);
		if ((flags & LIST_NAMES) != 0)
			field_put_text(r, &b, t->name);
		field_put_count(r, &b, count);
		for (uint32_t n = 0; n < t->count; n++)
			if (owners_is_listed(&t->partition[n], m, is_target))
				kt_put_i32(&b, (int32_t)n);
		field_put_end(r, &b);
	}
	field_put_list(r, &r->out, topics, &b);
	field_put_end(r, &r->out);
	r->out.failed |= b.failed;
	mp_buf_release(&b);
}

/* Respond without an assignment, after an error or to a member that leaves. */
static void
respond_briefly(struct request *r, enum kafka_error error, const char *why)
{
	const struct heartbeat *h = r->state;

	request_put_throttle_time(r, 0);
	kt_put_i16(&r->out, (int16_t)error);
	field_put_str(r, &r->out, why);
	field_put_text(r, &r->out,
	    error == KAFKA_NONE ? h->join.member : mp_span(NULL, 0));
	kt_put_i32(&r->out, error == KAFKA_NONE ? h->epoch : 0);
	kt_put_i32(&r->out, 0); /* interval */
	kt_put_i8(&r->out, -1);
	field_put_end(r, &r->out);
	request_respond(r);
}

static void
respond_assignment(
    struct request *r, const struct group *g, const struct member *m)
{
	const struct heartbeat *h = r->state;
	uint32_t interval_ms =
	    group_settings_get(&h->join.settings, GROUP_INTERVAL);

	if (owners_progress(g, m) != MEMBER_SETTLED &&
	    interval_ms > WAITING_INTERVAL_MS)
		interval_ms = WAITING_INTERVAL_MS;
	request_put_throttle_time(r, 0);
	kt_put_i16(&r->out, KAFKA_NONE);
	field_put_str(r, &r->out, NULL);
	field_put_text(r, &r->out, consumer_groups_text(&m->id));
	kt_put_i32(&r->out, m->epoch);
	kt_put_i32(&r->out, (int32_t)interval_ms);
	kt_put_i8(&r->out, 1);
	heartbeat_put_partitions(r, g, m, 0);
	field_put_end(r, &r->out);
	request_respond(r);
}

/*
 * Respond when the member's last change is stored.  If the groups were loaded
 * again meanwhile, the member may lack the changes of this request.  The client
 * must then repeat them.
 */
static void
respond_if_stored(struct request *r)
{
	const struct heartbeat *h = r->state;
	const struct group *g = coordinator_find_group(r->kafka, r->group);
	const struct member *m = consumer_groups_member(g, h->join.member);

	if (m == NULL || !m->is_kip848 || m->is_restored ||
	    m->is_away != (h->epoch == EPOCH_AWAY))
		respond_briefly(r, KAFKA_NOT_COORDINATOR, NULL);
	else if (m->changed <= g->owners->released && m->is_away)
		respond_briefly(r, KAFKA_NONE, NULL);
	else if (m->changed <= g->owners->released)
		respond_assignment(r, g, m);
	else if (request_may_retry(r, WAIT_MS) && coordinator_await_store(r))
		r->next = respond_if_stored;
	else
		respond_briefly(r, KAFKA_COORDINATOR_NOT_AVAILABLE, NULL);
}

/* ---- request ------------------------------------------------------------- */

/* Return the bytes since `first`, or {NULL, 0} for a null list. */
static struct mp_span
list_since(const struct request *r, const uint8_t *first, int32_t count)
{
	return count < 0 ? mp_span(NULL, 0)
			 : mp_span(first, (size_t)(r->reader.p - first));
}

static bool
read_heartbeat(struct request *r, struct heartbeat *h)
{
	const uint8_t *first;
	int32_t count;

	r->group = h->join.group = field_text(r);
	h->join.member = field_name(r);
	h->epoch = kt_i32(&r->reader);
	h->join.instance = field_text(r);
	h->join.rack = field_text(r);
	h->rebalance_ms = kt_i32(&r->reader);
	first = r->reader.p;
	count = field_count(r, 1);
	r->reader.is_bad |= count > REQUEST_PARTS_MAX;
	for (int32_t i = 0; i < count && !r->reader.is_bad; i++)
		r->reader.is_bad |= field_text(r).p == NULL;
	h->names = list_since(r, first, count);
	if (r->version >= 1)
		h->join.pattern = field_text(r);
	h->assignor = field_text(r);
	first = r->reader.p;
	count = field_count(r, 1);
	for (int32_t i = 0; i < count && !r->reader.is_bad; i++) {
		(void)kt_uuid(&r->reader);
		field_skip_numbers(r);
		field_end(r);
	}
	h->owned = list_since(r, first, count);
	return field_end_request(r);
}

/* Return the reason why a request is invalid, or NULL. */
static const char *
find_mistake(const struct request *r, const struct heartbeat *h)
{
	const struct join *j = &h->join;

	if (j->member.len == 0 && (r->version >= 1 || h->epoch != EPOCH_JOIN))
		return "the member ID is empty";
	if (j->instance.p != NULL && j->instance.len == 0)
		return "group.instance.id is empty";
	if (j->member.len > GROUPS_ID_MAX || j->instance.len > GROUPS_ID_MAX ||
	    j->rack.len > GROUPS_ID_MAX)
		return "the member ID, group.instance.id or client.rack is too "
		       "long";
	if (h->epoch < EPOCH_AWAY ||
	    (h->epoch == EPOCH_AWAY && j->instance.p == NULL))
		return "the member epoch is invalid";
	if (h->epoch == EPOCH_JOIN && h->rebalance_ms < 0)
		return "the first heartbeat has no rebalance timeout";
	if (h->epoch == EPOCH_JOIN && h->names.p == NULL &&
	    j->pattern.p == NULL)
		return "the first heartbeat has no subscription";
	return NULL;
}

static enum kafka_error
check_subscription(struct request *r, struct heartbeat *h, const char **why)
{
	const struct topic_catalog *c = coordinator_catalog(r->kafka);
	struct kt_reader f = kt_reader(h->names);
	struct pattern *pattern;

	if (h->assignor.p != NULL &&
	    !mp_span_eq(h->assignor, ASSIGNOR_UNIFORM) &&
	    !mp_span_eq(h->assignor, ASSIGNOR_RANGE)) {
		*why = "group.remote.assignor must be uniform or range";
		return KAFKA_UNSUPPORTED_ASSIGNOR;
	}
	for (int32_t n = kt_compact_count(&f, 1); n > 0; n--) {
		const struct mp_span name = kt_compact(&f);
		const struct catalog_entry *e = catalog_find(c, name);

		if (rights_check_topic(
			r, name, e != NULL ? &e->layout : NULL) != KAFKA_NONE)
			return KAFKA_TOPIC_AUTHORIZATION_FAILED;
	}
	if (h->join.pattern.len == 0)
		return KAFKA_NONE;
	pattern = pattern_new(h->join.pattern.p, h->join.pattern.len,
	    PATTERN_ASCII, h->pattern_error);
	if (pattern == NULL) {
		*why = h->pattern_error;
		return KAFKA_INVALID_PATTERN;
	}
	pattern_free(pattern);
	return KAFKA_NONE;
}

/* Write the names in the format of a classic consumer's metadata. */
static void
put_metadata(struct mp_buf *b, struct mp_span names)
{
	struct kt_reader f = kt_reader(names);
	const int32_t count = kt_compact_count(&f, 1);
	const size_t at = b->len;

	kt_put_i32(b, 0); /* length */
	kt_put_i16(b, 0); /* version */
	kt_put_i32(b, count);
	for (int32_t i = 0; i < count; i++)
		kt_put_text(b, kt_compact(&f));
	kt_put_bytes(b, mp_span("", 0)); /* data of the assignor */
	kt_set_i32(b, at, (int32_t)(b->len - at - 4));
}

/* Complete h->join.  Take the omitted settings from the member. */
static void
complete_join(struct request *r, struct heartbeat *h)
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);
	const char *host = r->queue->conn->address;
	struct join *j = &h->join;
	const struct member *m = h->epoch == EPOCH_JOIN
				     ? NULL
				     : consumer_groups_member(g, j->member);

	if (h->assignor.p == NULL)
		h->assignor =
		    m != NULL ? member_protocol(g, m) : mp_span("", 0);
	kt_put_text(&h->protocols, h->assignor);
	if (h->names.p == NULL && m != NULL)
		kt_put_bytes(&h->protocols, member_metadata(g, m));
	else
		put_metadata(&h->protocols, h->names);
	if (j->pattern.p == NULL && m != NULL)
		j->pattern = consumer_groups_text(&m->pattern);
	if (j->rack.p == NULL && m != NULL)
		j->rack = consumer_groups_text(&m->rack);
	j->rebalance_ms = h->rebalance_ms < 0 && m != NULL
			      ? m->rebalance_ms
			      : (uint64_t)h->rebalance_ms;
	j->protocols = consumer_groups_text(&h->protocols);
	j->protocol_count = 1;
	j->type = mp_span(GROUPS_CONSUMER, strlen(GROUPS_CONSUMER));
	j->session_ms = group_settings_get(&j->settings, GROUP_SESSION);
	j->client = r->client;
	j->host = mp_span(host, strlen(host));
	j->who = request_who(r);
	j->is_kip848 = true;
}

static void
apply_heartbeat(struct request *r, struct heartbeat *h)
{
	const struct group *g;
	const char *why = NULL;
	enum kafka_error error =
	    h->epoch >= 0 ? check_subscription(r, h, &why) : KAFKA_NONE;

	complete_join(r, h);
	if (error == KAFKA_NONE && h->protocols.failed)
		error = KAFKA_COORDINATOR_NOT_AVAILABLE;
	if (error == KAFKA_NONE && h->epoch == EPOCH_JOIN)
		rights_remove_strangers(r, &h->join);
	if (error == KAFKA_NONE)
		error = group_heartbeat(r->kafka->groups, &h->join, h->epoch,
		    h->owned, coordinator_now_ms(r->kafka), &why);
	/* Most heartbeats change nothing, and must not raise the fence. */
	g = coordinator_find_group(r->kafka, r->group);
	if (g == NULL || g->is_unstored)
		(void)coordinator_change(r->kafka);
	if (error != KAFKA_NONE || h->epoch == EPOCH_LEAVE)
		respond_briefly(r, error, why);
	else
		respond_if_stored(r);
}

/* After a failure, the old copy applies, and the next heartbeat asks again. */
static void
on_settings(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct heartbeat *h = r->state;
	struct mp_span value = {NULL, 0};
	uint64_t rev;

	(void)p;
	if (own_keys_read(reply, &value, &rev) < 0)
		return;
	group_settings_read(&h->join.settings, value);
	h->join.settings.changes = h->changes;
}

/* Copy the group's settings.  Return true if they must be read again first. */
static bool
waits_for_settings(struct request *r, struct heartbeat *h)
{
	const struct group *g = coordinator_find_group(r->kafka, r->group);
	struct mp_buf b;

	if (h->has_settings)
		return false;
	h->has_settings = true;
	h->changes = r->kafka->group_changes;
	if (g != NULL)
		h->join.settings = g->settings;
	if (h->join.settings.changes == h->changes)
		return false;
	group_settings_put_query(&b, r->group, true);
	request_call_quick(r, 1, "get", &b, on_settings);
	return true;
}

/* A join waits briefly, because a new process lacks the topics. */
static bool
waits_for_topics(struct request *r)
{
	return !coordinator_catalog(r->kafka)->is_ready &&
	       request_may_retry(r, WAIT_MS) && request_delay(r, PAUSE_MS);
}

static void
check_and_apply(struct request *r)
{
	struct heartbeat *h = r->state;
	const bool joins = h->epoch == EPOCH_JOIN;

	if (r->error == KAFKA_NONE)
		r->error = rights_check_group(r, r->group);
	if (r->error != KAFKA_NONE)
		respond_briefly(r, r->error, NULL);
	else if ((joins && waits_for_topics(r)) || waits_for_settings(r, h))
		r->next = check_and_apply;
	else
		apply_heartbeat(r, h);
}

static void
consumer_group_heartbeat_start(struct request *r)
{
	struct heartbeat *h = r->state = calloc(1, sizeof(*h));
	const char *mistake;

	if (h == NULL)
		request_reject(r);
	if (h == NULL || !read_heartbeat(r, h))
		return;
	mistake = find_mistake(r, h);
	if (mistake != NULL) {
		respond_briefly(r, KAFKA_INVALID_REQUEST, mistake);
		return;
	}
	if (h->join.member.len == 0) {
		h->new_id = consumer_new_id(r);
		if (h->new_id == NULL) {
			request_reject(r);
			return;
		}
		h->join.member = mp_span(h->new_id, strlen(h->new_id));
	}
	if (h->epoch == EPOCH_JOIN && consumer_waits_for_offsets(r))
		r->next = check_and_apply;
	else
		check_and_apply(r);
}

static void
consumer_group_heartbeat_release(struct request *r)
{
	struct heartbeat *h = r->state;

	if (h == NULL)
		return;
	mp_buf_release(&h->protocols);
	free(h->new_id);
	free(h);
}

const struct api_handler consumer_group_heartbeat_handler = {
    .start = consumer_group_heartbeat_start,
    .release = consumer_group_heartbeat_release,
};
