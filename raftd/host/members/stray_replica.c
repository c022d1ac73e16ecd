/*
 * stray_replica.c - find out that the addition of this replica was lost.
 */
#include "raftd/host/members/stray_replica.h"

#include "raftd/host/group/group.h"

/* Times in election timeouts.  A refused replica dials more often. */
#define REPORTED_TIMEOUTS 10
#define GAP_TIMEOUTS 4 /* after which the reports count from the start */
#define CHECK_TIMEOUTS 4

/* Return true if the current record in group 1 has no use for a replica. */
static bool
is_unrecorded(const struct host *h, uint64_t id)
{
	const struct group_notice *n = &h->group.notice;

	return h->opt.group != HOST_GROUP_DEFAULT && n->is_current &&
	       group_is_recorded(h) && !replica_is_expected(&n->set, id);
}

/* A leader is ready when it has committed an entry of its own term. */
bool
stray_is_known(const struct host *h, uint64_t id)
{
	return h->st.role == RAFT_LEADER && h->st.ready &&
	       group_get_refusal(h) == NULL && is_unrecorded(h, id) &&
	       group_find_member_address(h, id) == NULL &&
	       !config_was_removed(group_config(h), id);
}

void
stray_note_report(struct host *h)
{
	h->members.stray.has_report = true;
}

static bool
is_still_reported(const struct host *h)
{
	const struct stray_state *s = &h->members.stray;

	return s->last_ns != 0 &&
	       h->now.mono_ns - s->last_ns <= GAP_TIMEOUTS * h->opt.election_ns;
}

/* Send new hellos, because the leader may have accepted an earlier one. */
static void
redial_peers(struct host *h)
{
	bool has_link = false;

	for (unsigned i = 0; i < h->peer_count; i++) {
		has_link |= h->peer[i].link_up;
		h->peer[i].link_up = false;
	}
	if (!has_link)
		return;
	h->env.peers_changed(h->env.ctx, NULL, 0);
	h->group.links_stale = true;
}

/* Return true if the own log shows that the addition was committed. */
static bool
was_added(const struct host *h)
{
	const struct config_entry *last = group_config(h);
	const int at = config_find_member(last, h->opt.id);

	return config_find_member(&h->group.config[0].e, h->opt.id) >= 0 ||
	       (at >= 0 && last->config.member[at].voter != 0);
}

static bool
is_suspected(const struct host *h)
{
	return is_unrecorded(h, h->opt.id) && !was_added(h);
}

void
stray_turn(struct host *h)
{
	struct stray_state *s = &h->members.stray;

	if (s->has_report) {
		if (!is_still_reported(h))
			s->first_ns = h->now.mono_ns;
		s->last_ns = h->now.mono_ns;
		s->has_report = false;
	}
	if (h->now.mono_ns < s->check_ns)
		return;
	s->check_ns = h->now.mono_ns + CHECK_TIMEOUTS * h->opt.election_ns;
	/* A replica that knows only a former leader must find the new one. */
	h->group.links_stale |= h->group.may_be_stray != is_suspected(h);
	h->group.may_be_stray = is_suspected(h);
	if (h->group.may_be_stray && h->st.leader == RAFT_NONE &&
	    !is_still_reported(h))
		redial_peers(h);
}

bool
stray_is_confirmed(const struct host *h)
{
	const struct stray_state *s = &h->members.stray;

	return is_still_reported(h) &&
	       s->last_ns - s->first_ns >=
		   REPORTED_TIMEOUTS * h->opt.election_ns &&
	       is_suspected(h);
}
