/*
 * kafka_rights.c - check the rights that api_table requires for a request.
 */
#include "raftd/kafka/cluster/kafka_rights.h"

#include <assert.h>
#include <stdio.h>

#include "raftd/kafka/cluster/access_rules.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

#define NAME_LEN_MAX 64 /* length of a name in the log */
#define TOPIC_NEEDS (NEEDS_READ_TOPIC | NEEDS_WRITE_TOPIC | NEEDS_WHOLE_TOPIC)

static void
on_logged(struct request *r, struct part *p, const struct client_reply *reply)
{
	(void)r, (void)p, (void)reply;
}

void
rights_log_refusal(struct request *r, const char *action, struct mp_span name)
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
	rights_log_refusal(
	    r, writes ? "write the topic" : "read the topic", topic);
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
rights_client_may_read(const struct kafka *k, struct mp_span who,
    struct mp_span topic, const struct partition_record *layout)
{
	return allows_in_layout(
	    k, topic_query(who, topic, false), layout, false);
}

bool
rights_may_read(const struct request *r, struct mp_span topic,
    const struct partition_record *layout)
{
	return rights_client_may_read(r->kafka, request_who(r), topic, layout);
}

bool
rights_may_read_in(
    const struct request *r, struct mp_span topic, const struct streams *s)
{
	struct rules_query q = topic_query(request_who(r), topic, false);

	q.streams = s;
	if (topic.p == NULL)
		q.kind = RULES_ANY_KEY;
	return rules_allow(r->kafka, &q);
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

enum kafka_error
rights_check_all_topics(struct request *r)
{
	/* Only a rule for all groups matches a group that does not exist. */
	static const struct streams later = {.group = 0};
	const struct rules_query q = {.who = request_who(r),
	    .writes = true,
	    .streams = &later,
	    .kind = RULES_KEY,
	    .name = mp_span("", 0)};

	if (rules_allow(r->kafka, &q))
		return KAFKA_NONE;
	rights_log_refusal(r, "write all topics", q.name);
	return KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

/* ---- transactional IDs and the cluster ----------------------------------- */

bool
rights_allow_transaction(const struct request *r, struct mp_span id)
{
	const struct rules_query q = {.who = request_who(r),
	    .writes = (r->api->needs & NEEDS_TRANSACTION) != 0,
	    .kind = RULES_KEY,
	    .name = id};

	assert(q.writes || (r->api->needs & NEEDS_READ_TRANSACTION) != 0);
	return rules_allow(r->kafka, &q);
}

enum kafka_error
rights_check_transaction(struct request *r, struct mp_span id)
{
	if (rights_allow_transaction(r, id))
		return KAFKA_NONE;
	rights_log_refusal(r, "use the transactional ID", id);
	return KAFKA_TRANSACTION_AUTHORIZATION_FAILED;
}

bool
rights_has_any(const struct request *r, bool writes)
{
	const struct rules_query q = {
	    .who = request_who(r), .writes = writes, .kind = RULES_ANY_KEY};

	return rules_allow(r->kafka, &q);
}

bool
rights_allow_group_name(
    const struct request *r, struct mp_span group, const struct streams *s)
{
	const struct rules_query q = {.who = request_who(r),
	    .writes = (r->api->needs & NEEDS_WRITE_GROUP) != 0,
	    .streams = s,
	    .kind = RULES_KEY,
	    .name = group};

	assert(q.writes || (r->api->needs & NEEDS_READ_GROUP) != 0);
	return rules_allow(r->kafka, &q);
}

enum kafka_error
rights_check_group_name(
    struct request *r, struct mp_span group, const struct streams *s)
{
	if (rights_allow_group_name(r, group, s))
		return KAFKA_NONE;
	rights_log_refusal(r, "use the consumer group", group);
	return KAFKA_GROUP_AUTHORIZATION_FAILED;
}

enum kafka_error
rights_check_cluster(struct request *r)
{
	const bool writes = (r->api->needs & NEEDS_WRITE_ANY) != 0;

	assert(writes || (r->api->needs & NEEDS_READ_ANY) != 0);
	if (rights_has_any(r, writes))
		return KAFKA_NONE;
	rights_log_refusal(
	    r, writes ? "write any topic" : "read any topic", mp_span("", 0));
	return KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}
