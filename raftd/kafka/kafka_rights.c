/*
 * kafka_rights.c - check the rights that api_table requires for a request.
 */
#include "raftd/kafka/kafka_rights.h"

#include <assert.h>
#include <stdio.h>

#include "raftd/kafka/cluster/access_rules.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"

#define NAME_LEN_MAX 64 /* length of a name in the log */
#define TOPIC_NEEDS (NEEDS_READ_TOPIC | NEEDS_WRITE_TOPIC | NEEDS_WHOLE_TOPIC)

static void
on_logged(struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)r, (void)p, (void)reply;
}

static void
log_refusal(struct request *r, const char *action, struct mp_span name)
{
	const struct mp_span who = request_who(r);
	char cause[160];
	struct mp_buf b;

	if (r->is_refusal_logged)
		return;
	r->is_refusal_logged = true;
	(void)snprintf(cause, sizeof(cause),
	    name.len > 0 ? "the client is not allowed to %s '%.*s'"
			 : "the client is not allowed to %s",
	    action, (int)(name.len < NAME_LEN_MAX ? name.len : NAME_LEN_MAX),
	    (const char *)name.p);
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, who.p, who.len);
	mp_put_str(&b, r->api->name);
	mp_put_bin(&b, cause, strlen(cause));
	request_call_quick(r, 1, "access.denied", &b, on_logged);
}

/* ---- topics -------------------------------------------------------------- */

/*
 * Return true if the rules allow the query in one of the topic's stream groups,
 * or in all of them.  Skip deleted groups, whose partitions are lost.
 */
static bool
allows_in_layout(const struct kafka *k, struct rules_query q,
    const struct partition_record *layout, bool needs_all)
{
	unsigned groups = 0, allowed = 0;

	for (unsigned i = 0; layout != NULL && i < layout->groups; i++) {
		/* Only its number is known of a group that is very new. */
		const struct streams unknown = {.group = layout->group[i]};
		struct rules_query one = q;

		one.streams = cluster_streams(k, unknown.group);
		if (one.streams == NULL &&
		    unknown.group <= k->cluster.last_group)
			continue;
		if (one.streams == NULL)
			one.streams = &unknown;
		groups++;
		allowed += rules_allow(k, &one);
	}
	if (groups == 0)
		return rules_allow(k, &q);
	return needs_all ? allowed == groups : allowed > 0;
}

static struct rules_query
topic_query(struct mp_span who, struct mp_span topic, bool writes)
{
	return (struct rules_query){
	    .who = who, .writes = writes, .kind = RULES_TOPIC, .name = topic};
}

static enum kafka_error
refuse_topic(struct request *r, struct mp_span topic, bool writes)
{
	log_refusal(r, writes ? "write the topic" : "read the topic", topic);
	return KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

enum kafka_error
rights_check_topic(struct request *r, struct mp_span topic,
    const struct partition_record *layout)
{
	const unsigned needs = r->api->needs & TOPIC_NEEDS;
	const bool writes = needs != NEEDS_READ_TOPIC;

	if (needs == 0 || allows_in_layout(r->kafka,
			      topic_query(request_who(r), topic, writes),
			      layout, needs == NEEDS_WHOLE_TOPIC))
		return KAFKA_NONE;
	return refuse_topic(r, topic, writes);
}

bool
rights_may_read(const struct request *r, struct mp_span topic,
    const struct partition_record *layout)
{
	return allows_in_layout(
	    r->kafka, topic_query(request_who(r), topic, false), layout, false);
}

bool
rights_may_write(
    const struct request *r, struct mp_span topic, const struct streams *s)
{
	struct rules_query q = topic_query(request_who(r), topic, true);

	q.streams = s;
	return rules_allow(r->kafka, &q);
}

enum kafka_error
rights_check_new_topic(struct request *r, struct mp_span topic)
{
	return rights_may_write(r, topic, NULL) ? KAFKA_NONE
						: refuse_topic(r, topic, true);
}

/* ---- transactional IDs and the cluster ----------------------------------- */

enum kafka_error
rights_check_transaction(struct request *r, struct mp_span id)
{
	const struct rules_query q = {.who = request_who(r),
	    .writes = true,
	    .kind = RULES_KEY,
	    .name = id};

	assert((r->api->needs & NEEDS_TRANSACTION) != 0);
	if (rules_allow(r->kafka, &q))
		return KAFKA_NONE;
	log_refusal(r, "use the transactional ID", id);
	return KAFKA_TRANSACTION_AUTHORIZATION_FAILED;
}

static bool
has_any_right(const struct request *r, bool writes)
{
	const struct rules_query q = {
	    .who = request_who(r), .writes = writes, .kind = RULES_ANY_KEY};

	return rules_allow(r->kafka, &q);
}

enum kafka_error
rights_check_cluster(struct request *r)
{
	const bool writes = (r->api->needs & NEEDS_WRITE_ANY) != 0;

	assert(writes || (r->api->needs & NEEDS_READ_ANY) != 0);
	if (has_any_right(r, writes))
		return KAFKA_NONE;
	log_refusal(
	    r, writes ? "write any topic" : "read any topic", mp_span("", 0));
	return KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

/* ---- consumer groups ----------------------------------------------------- */

/* Check the right for the name in the stream group that stores the offsets. */
static bool
has_name_right(const struct kafka *k, struct mp_span who, struct mp_span group,
    bool writes)
{
	const struct rules_query q = {.who = who,
	    .writes = writes,
	    .streams = coordinator_streams(k, group),
	    .kind = RULES_KEY,
	    .name = group};

	return rules_allow(k, &q);
}

bool
rights_owns_group(const struct request *r, struct mp_span group)
{
	return has_name_right(r->kafka, request_who(r), group, false);
}

/*
 * Return true if `who` may share a group with another client, which has joined
 * with this type and these protocols.  other.p is NULL if an earlier release
 * has stored the member without the name of its client.
 *
 * *refused is the last encoded list of topics of which `who` may read none.
 * Most members of a group have the same list, so it is checked only once.
 */
static bool
is_related(const struct kafka *k, struct mp_span who, struct mp_span other,
    struct mp_span type, struct mp_span protocols, struct mp_span *refused)
{
	struct kt_reader f = kt_reader(protocols);
	const struct topic *t;
	struct mp_span topic, list;
	int32_t count;

	/* The metadata of a consumer begins with a version and its topics. */
	(void)kt_text(&f);
	f = kt_reader(kt_bytes(&f));
	(void)kt_i16(&f);
	list = mp_span(f.p, (size_t)(f.end - f.p));
	if (refused->len > 0 && list.len >= refused->len &&
	    kt_equal(mp_span(list.p, refused->len), *refused))
		return false;
	count = mp_span_eq(type, "consumer") ? kt_count(&f, 2) : 0;
	if (count <= 0)
		return other.p == NULL || rules_include(k, who, other);
	for (; count > 0; count--) {
		topic = kt_text(&f);
		if (f.is_bad)
			return false;
		t = partitions_find(k, topic);
		if (allows_in_layout(k, topic_query(who, topic, false),
			t != NULL ? &t->layout : NULL, false))
			return true;
	}
	*refused = mp_span(list.p, (size_t)(f.p - list.p));
	return false;
}

bool
rights_may_join(const struct request *r, const struct group *g)
{
	struct mp_span refused = {NULL, 0};
	const struct member *m;

	if (rights_owns_group(r, consumer_groups_text(&g->id)))
		return true;
	if (!has_any_right(r, false))
		return false;
	TAILQ_FOREACH (m, &g->members, link)
		if (is_related(r->kafka, request_who(r), member_who(m),
			consumer_groups_text(&g->type),
			consumer_groups_text(&m->protocols), &refused))
			return true;
	return false;
}

enum kafka_error
rights_refuse_group(struct request *r, struct mp_span group)
{
	log_refusal(r, "use the consumer group", group);
	return KAFKA_GROUP_AUTHORIZATION_FAILED;
}

enum kafka_error
rights_check_group(struct request *r, struct mp_span group)
{
	const struct group *g = coordinator_find_group(r->kafka, group);
	const unsigned needs = r->api->needs;
	bool is_allowed;

	assert((needs & (NEEDS_JOIN_GROUP | NEEDS_READ_GROUP |
			    NEEDS_WRITE_GROUP)) != 0);
	if (!coordinator_is_here(r->kafka, group))
		return KAFKA_NOT_COORDINATOR;
	if ((needs & NEEDS_JOIN_GROUP) == 0)
		is_allowed = has_name_right(r->kafka, request_who(r), group,
		    (needs & NEEDS_WRITE_GROUP) != 0);
	else if (g != NULL)
		is_allowed = rights_may_join(r, g);
	else
		is_allowed = has_any_right(r, false);
	return is_allowed ? KAFKA_NONE : rights_refuse_group(r, group);
}

/* Return a member that the joining owner replaces, or NULL. */
static const struct member *
find_stranger(const struct kafka *k, const struct join *j)
{
	const struct group *g = coordinator_find_group(k, j->group);
	const struct member *m, *found = NULL;
	struct mp_span who, refused;

	if (g == NULL)
		return NULL;
	TAILQ_FOREACH (m, &g->members, link) {
		who = member_who(m);
		if (who.p == NULL || has_name_right(k, who, j->group, false))
			return NULL;
		refused = mp_span(NULL, 0);
		if (found == NULL && !is_related(k, who, j->who, j->type,
					 j->protocols, &refused))
			found = m;
	}
	return found;
}

void
rights_remove_strangers(struct request *r, const struct join *j)
{
	const struct member *m;

	if (!rights_owns_group(r, j->group))
		return;
	/* One removal can remove other members, so search again each time. */
	while ((m = find_stranger(r->kafka, j)) != NULL &&
	       consumer_groups_leave(coordinator_change(r->kafka), j->group,
		   consumer_groups_text(&m->id), mp_span("", 0),
		   coordinator_now_ms()) == KAFKA_NONE)
		;
}
