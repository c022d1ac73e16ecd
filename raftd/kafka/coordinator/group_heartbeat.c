/*
 * group_heartbeat.c - members that use the consumer protocol of KIP-848.
 */
#include "raftd/kafka/coordinator/group_heartbeat.h"

#include "raftd/kafka/coordinator/group_parts.h"
#include "raftd/kafka/coordinator/partition_owners.h"
#include "raftd/kafka/protocol/kafka_types.h"

#define REPORT_WAIT_MS 1000 /* see needs_report() */

/* ---- taking over a classic group ----------------------------------------- */

/* Return true if the assignor passes data to the member, as Streams does. */
static bool
has_assignor_data(const struct member *m)
{
	struct kt_reader f = kt_reader(consumer_groups_text(&m->assignment));

	(void)kt_i16(&f);
	for (int32_t topics = kt_count(&f, 2 + 4); topics > 0; topics--) {
		(void)kt_text(&f);
		for (int32_t n = kt_count(&f, 4); n > 0; n--)
			(void)kt_i32(&f);
	}
	return kt_bytes(&f).len > 0;
}

static bool
has_plain_consumers(const struct group *g)
{
	const struct mp_span protocol = consumer_groups_text(&g->protocol);
	const struct member *m;

	if (!mp_span_eq(consumer_groups_text(&g->type), GROUPS_CONSUMER))
		return false;
	/* librdkafka's assignors return a member's own data to it. */
	if (mp_span_eq(protocol, "range") ||
	    mp_span_eq(protocol, "roundrobin") ||
	    mp_span_eq(protocol, "sticky") ||
	    mp_span_eq(protocol, "cooperative-sticky"))
		return true;
	TAILQ_FOREACH (m, &g->members, link)
		if (has_assignor_data(m))
			return false;
	return true;
}

/* Record the partitions of classic members.  Return false at a limit. */
static bool
adopt_members(struct group *g)
{
	struct member *m;

	TAILQ_FOREACH (m, &g->members, link)
		if (!owners_subscribe(g, m) || !owners_adopt(g, m, false))
			return false;
	TAILQ_FOREACH (m, &g->members, link)
		if (!owners_adopt(g, m, true))
			return false;
	return true;
}

static enum kafka_error
take_over(struct consumer_groups *gs, struct group *g, uint64_t now)
{
	struct member *m;

	TAILQ_FOREACH (m, &g->members, link)
		if (m->epoch == 0)
			m->epoch = m->previous_epoch = g->generation;
	g->owners = owners_new(&gs->bytes);
	if (g->owners == NULL || !adopt_members(g)) {
		owners_free(g);
		return KAFKA_GROUP_MAX_SIZE;
	}
	TAILQ_FOREACH (m, &g->members, link) {
		owners_note_change(g, m);
		(void)groups_set_assignment(gs, g, m);
	}
	groups_set_buf(gs, &g->type,
	    mp_span(GROUPS_CONSUMER, sizeof(GROUPS_CONSUMER) - 1));
	g->state = GROUP_SERVER_ASSIGNS;
	g->is_assigned = true;
	g->leader = NULL;
	groups_answer_joins(gs, g, now);
	return KAFKA_NONE;
}

/* ---- heartbeats ---------------------------------------------------------- */

static enum kafka_error
check_newcomer(const struct consumer_groups *gs, const struct group *g,
    const struct join *j, const char **why)
{
	const struct member *m, *other;

	if (g == NULL || g->count == 0)
		return groups_check_join(gs, g, j);
	if (g->owners == NULL && !has_plain_consumers(g)) {
		*why = "the group has members whose classic protocol cannot be "
		       "combined with group.protocol=consumer";
		return KAFKA_GROUP_NOT_FOUND;
	}
	/* Only the leader knows who will own the partitions. */
	if (g->state == GROUP_COMPLETING)
		return KAFKA_COORDINATOR_LOADING;
	m = groups_find_member(g, j->member);
	other = groups_find_instance(g, j->instance);
	if (m != NULL &&
	    (!m->is_kip848 || !kt_equal(member_instance(m), j->instance))) {
		*why = "another member has this member ID";
		return KAFKA_INVALID_REQUEST;
	}
	if (other != NULL && other != m && other->is_kip848 &&
	    !other->is_away) {
		*why = "the member with this group.instance.id has not left";
		return KAFKA_UNRELEASED_INSTANCE;
	}
	return groups_check_join(gs, g, j);
}

/* Find or add a member.  A static one inherits its predecessor's targets. */
static enum kafka_error
admit_member(struct consumer_groups *gs, struct group *g, const struct join *j,
    uint64_t now, struct member **out)
{
	struct member *m = groups_find_member(g, j->member);

	if (g->owners == NULL && take_over(gs, g, now) != KAFKA_NONE)
		return KAFKA_GROUP_MAX_SIZE;
	if (m == NULL && (m = groups_find_instance(g, j->instance)) != NULL)
		groups_fence_instance(gs, m, j->member);
	if (m == NULL && (m = groups_add_member(gs, g, j->member)) == NULL) {
		if (g->count == 0)
			groups_set_empty(g);
		return KAFKA_GROUP_MAX_SIZE;
	}
	groups_set_buf(gs, &m->instance, j->instance);
	groups_set_buf(gs, &m->assignment, mp_span("", 0));
	owners_release_all(g, m);
	m->epoch = EPOCH_JOIN;
	*out = m;
	return KAFKA_NONE;
}

/* The previous epoch is valid, because its response may have been lost. */
static enum kafka_error
check_epoch(const struct group *g, const struct join *j, int32_t epoch,
    struct member **out)
{
	struct member *m, *other;

	if (g == NULL || g->owners == NULL)
		return KAFKA_UNKNOWN_MEMBER;
	m = groups_find_member(g, j->member);
	other = groups_find_instance(g, j->instance);
	if (other != NULL && other != m && !other->is_restored)
		return KAFKA_FENCED_INSTANCE;
	if (m == NULL || !m->is_kip848 || (j->instance.len > 0 && other != m))
		return KAFKA_UNKNOWN_MEMBER;
	if (epoch > 0 &&
	    (m->is_away || (epoch != m->epoch && epoch != m->previous_epoch)))
		return KAFKA_FENCED_EPOCH;
	*out = m;
	return KAFKA_NONE;
}

static bool
has_settings(const struct member *m, const struct join *j)
{
	return kt_equal(consumer_groups_text(&m->protocols), j->protocols) &&
	       kt_equal(consumer_groups_text(&m->pattern), j->pattern) &&
	       kt_equal(consumer_groups_text(&m->rack), j->rack) &&
	       kt_equal(consumer_groups_text(&m->who), j->who) &&
	       m->rebalance_ms == j->rebalance_ms &&
	       m->session_ms == j->session_ms;
}

/* Apply new settings, and check the subscription. */
static enum kafka_error
subscribe_member(struct consumer_groups *gs, struct group *g, struct member *m,
    const struct join *j, const char **why)
{
	int64_t budget = GROUPS_REQUEST_BUDGET;

	if (m->epoch == EPOCH_JOIN || !has_settings(m, j)) {
		if (groups_check_join(gs, g, j) != KAFKA_NONE)
			return KAFKA_GROUP_MAX_SIZE;
		/* The member may ask for another assignor. */
		g->owners->needs_targets |= groups_update_member(gs, m, j);
		owners_note_change(g, m);
		if (!owners_subscribe(g, m))
			return KAFKA_GROUP_MAX_SIZE;
	}
	owners_update(g, gs->catalog, &budget);
	if (m->subscription->is_too_large) {
		*why = "the subscribed topics have too many partitions";
		return KAFKA_GROUP_MAX_SIZE;
	}
	return KAFKA_NONE;
}

/*
 * Return true if a member must be made to report its partitions.  A client
 * reports them only after a change.  If a topic is deleted before the client
 * has learned its name, it sees no change, and the revocation would never end.
 */
static bool
needs_report(const struct group *g, const struct member *m, uint64_t now_ms)
{
	return m->revoke_end_ms != 0 && !m->was_asked_to_report &&
	       now_ms + m->rebalance_ms >= m->revoke_end_ms + REPORT_WAIT_MS &&
	       owners_has_deleted(g->owners, m);
}

enum kafka_error
group_heartbeat(struct consumer_groups *gs, const struct join *j, int32_t epoch,
    struct mp_span owned, uint64_t now_ms, const char **why)
{
	struct group *g = groups_find_any(gs, j->group);
	struct member *m = NULL;
	enum kafka_error error = epoch == EPOCH_JOIN
				     ? check_newcomer(gs, g, j, why)
				     : check_epoch(g, j, epoch, &m);

	if (error == KAFKA_NONE && g == NULL &&
	    (g = groups_add(gs, j->group)) == NULL)
		error = KAFKA_GROUP_MAX_SIZE;
	if (error == KAFKA_NONE && epoch == EPOCH_JOIN)
		error = admit_member(gs, g, j, now_ms, &m);
	if (error != KAFKA_NONE)
		return error;
	g->settings = j->settings;
	m->heartbeat_ms = now_ms;
	m->is_restored = false;
	if (epoch == EPOCH_AWAY && m->instance.len > 0) {
		m->is_away = true;
		m->revoke_end_ms = 0;
		owners_note_change(g, m);
		return KAFKA_NONE;
	}
	if (epoch >= 0)
		error = subscribe_member(gs, g, m, j, why);
	if (epoch < 0 || error != KAFKA_NONE)
		groups_remove_member(gs, g, m, now_ms);
	else if (epoch == m->epoch &&
		 (owners_step(g, m,
		      owned.p != NULL ? OWNED_BY_UUID : OWNED_UNKNOWN, owned,
		      now_ms) ||
		     epoch == EPOCH_JOIN))
		groups_raise_epoch(g, m);
	else if (owned.p == NULL && needs_report(g, m, now_ms)) {
		/* After this error, a client sends all fields again. */
		m->was_asked_to_report = true;
		return KAFKA_NOT_COORDINATOR;
	}
	return error;
}
