/*
 * group_rights.c - check the rights of a client for a consumer group.
 */
#include "raftd/kafka/consumers/group_rights.h"

#include <assert.h>

#include "raftd/kafka/cluster/access_rules.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/kafka_rights.h"
#include "raftd/kafka/consumers/reader_names.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"

/* Check the right for the name in the stream group that stores the offsets. */
static bool
has_name_right(const struct kafka *k, struct mp_span who, struct mp_span group,
    bool writes)
{
	const struct rules_query q = {.who = who,
	    .writes = writes,
	    .streams = coordinator_streams(k, group),
	    .kind = RULES_KEY,
	    .name = reader_of_group(group)};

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
		if (rights_client_may_read(
			k, who, topic, t != NULL ? &t->layout : NULL))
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
	if (!rights_has_any(r, false))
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
	rights_log_refusal(r, "use the consumer group", group);
	return KAFKA_GROUP_AUTHORIZATION_FAILED;
}

static bool
is_valid_name(const struct request *r, struct mp_span group)
{
	if (group.len == 0)
		return group.p != NULL && r->api->allows_empty_group;
	return group.len <= GROUPS_NAME_MAX &&
	       !mp_span_eq(group, READER_OF_EMPTY_NAME);
}

enum kafka_error
rights_check_group(struct request *r, struct mp_span group)
{
	const struct group *g = coordinator_find_group(r->kafka, group);
	const unsigned needs = r->api->needs;
	bool is_allowed;

	assert((needs & (NEEDS_JOIN_GROUP | NEEDS_READ_GROUP |
			    NEEDS_WRITE_GROUP)) != 0);
	if (!is_valid_name(r, group))
		return KAFKA_INVALID_GROUP_ID;
	if (!coordinator_is_here(r->kafka, group))
		return KAFKA_NOT_COORDINATOR;
	if ((needs & NEEDS_JOIN_GROUP) == 0)
		is_allowed = has_name_right(r->kafka, request_who(r), group,
		    (needs & NEEDS_WRITE_GROUP) != 0);
	else if (g != NULL)
		is_allowed = rights_may_join(r, g);
	else
		is_allowed = rights_has_any(r, false);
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
		   coordinator_now_ms(r->kafka)) == KAFKA_NONE)
		;
}
