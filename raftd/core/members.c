/*
 * members.c - configurations.  A configuration is in force as soon as it is
 * appended, and is rolled back together with its entry (paper 6, diss. 4.1).
 *
 * Voters change only through a joint configuration, and only one change is in
 * progress at a time.  If a log contains a configuration, the previous
 * configuration is therefore committed, even if this server has not yet learned
 * of the commit.  Only the last few configurations can be rolled back, so the
 * oldest can be discarded if there is no room.
 */
#include <string.h>

#include "raftd/core/raft_internal.h"

int
members_find(const struct raft_config *c, uint64_t id)
{
	uint32_t i;

	for (i = 0; i < c->count; i++)
		if (c->member[i].id == id)
			return (int)i;
	return -1;
}

/*
 * Check that the members are sorted, that no ID occurs twice, and that there is
 * a voter.  In a joint configuration, the old and the new half each need a
 * voter.
 */
bool
members_valid(const struct raft_config *c)
{
	unsigned all = 0;
	uint32_t i;

	if (c->count == 0 || c->count > RAFT_MEMBERS_MAX)
		return false;
	for (i = 0; i < c->count; i++) {
		if (c->member[i].id == RAFT_NONE ||
		    (i > 0 && c->member[i].id <= c->member[i - 1].id))
			return false;
		if ((c->member[i].voter &
			~(unsigned)(RAFT_VOTER_NEW | RAFT_VOTER_OLD)) != 0)
			return false;
		all |= c->member[i].voter;
	}
	return (all & RAFT_VOTER_NEW) != 0 &&
	       ((all & RAFT_VOTER_OLD) != 0) == c->joint;
}

/*
 * Adapt the leader's progress array to a new configuration.  Members that
 * remain keep their progress.
 */
static void
progress_follow(
    struct raft *r, const struct raft_config *old, const struct raft_config *c)
{
	uint32_t have = 0, i;
	int at;

	for (i = 0; i < old->count; i++) {
		if (members_find(c, old->member[i].id) < 0)
			continue;
		if (have != i)
			r->progress[have] = r->progress[i];
		have++;
	}
	/* Both lists are sorted.  Begin with the last member: move the
	 * remaining members to their new positions, and initialize the new
	 * members. */
	for (i = c->count; i-- > 0;) {
		at = (int)have - 1;
		if (at >= 0 && r->progress[at].id == c->member[i].id) {
			if ((uint32_t)at != i)
				r->progress[i] = r->progress[at];
			have--;
		} else {
			progress_init(&r->progress[i], c->member[i].id,
			    r->trail.last + 1, r->now);
			if (c->member[i].id == r->opt.id)
				r->progress[i].match = r->durable;
		}
	}
}

/* Discard the oldest configuration. */
static void
forget(struct raft *r)
{
	r->config_count--;
	memmove(&r->config[0], &r->config[1],
	    r->config_count * sizeof(r->config[0]));
	memmove(&r->config_index[0], &r->config_index[1],
	    r->config_count * sizeof(r->config_index[0]));
}

void
members_push(struct raft *r, const struct raft_config *c, uint64_t index)
{
	if (r->role == RAFT_LEADER)
		progress_follow(r, config_now(r), c);
	if (r->config_count == 1 + RAFT_CONFIGS_MAX)
		forget(r);
	r->config[r->config_count] = *c;
	r->config_index[r->config_count++] = index;
	r->self = members_find(c, r->opt.id);
	if (r->role == RAFT_LEADER)
		read_recount(r);
}

void
members_truncate(struct raft *r, uint64_t last)
{
	while (r->config_count > 1 && config_now_index(r) > last)
		r->config_count--;
	r->self = members_find(config_now(r), r->opt.id);
}

void
members_commit(struct raft *r)
{
	while (r->config_count > 1 && r->config_index[1] <= r->commit)
		forget(r);
}

bool
members_is_voter(const struct raft_config *c, uint64_t id)
{
	int at = members_find(c, id);

	return at >= 0 && c->member[at].voter != 0;
}

/*
 * Return true if this server may campaign.  A server that is being removed may
 * campaign until the removal is committed.  This is necessary because it might
 * have the longest log, and be the only server that can win (diss. 4.2.2).
 * Once the removal is committed, the server must not disturb the others.
 */
bool
members_may_lead(const struct raft *r)
{
	for (uint32_t i = 0; i < r->config_count; i++)
		if (members_is_voter(&r->config[i], r->opt.id))
			return true;
	return false;
}

/*
 * Return true if one half of configuration `a` has the same voters as one half
 * of configuration `b`.  `half_a` selects the old or new half of `a`, and
 * `half_b` does so for `b`.
 */
static bool
same_voters(const struct raft_config *a, unsigned half_a,
    const struct raft_config *b, unsigned half_b)
{
	uint32_t i;
	int at;

	for (i = 0; i < a->count; i++) {
		if ((a->member[i].voter & half_a) == 0)
			continue;
		at = members_find(b, a->member[i].id);
		if (at < 0 || (b->member[at].voter & half_b) == 0)
			return false;
	}
	for (i = 0; i < b->count; i++) {
		if ((b->member[i].voter & half_b) == 0)
			continue;
		at = members_find(a, b->member[i].id);
		if (at < 0 || (a->member[at].voter & half_a) == 0)
			return false;
	}
	return true;
}

static const char *
refusal(const struct raft *r, const struct raft_config *c)
{
	const struct raft_config *now = config_now(r);

	if (r->role != RAFT_LEADER)
		return "not the leader";
	/* Ongaro 2015: without this check, two leaders could each have an
	 * uncommitted change, with quorums that do not overlap. */
	if (!replicate_ready(r))
		return "nothing of this term is committed yet";
	if (r->handover.to != RAFT_NONE)
		return "leadership is being handed over";
	if (config_now_index(r) > r->commit)
		return "a change is in flight";
	if (!members_valid(c))
		return "the new configuration is invalid";
	if (c->joint) {
		if (now->joint)
			return "the change with the current joint "
			       "configuration must be completed first";
		if (!same_voters(c, RAFT_VOTER_OLD, now, RAFT_VOTER_NEW))
			return "the old half is not the configuration in force";
	} else if (!same_voters(c, RAFT_VOTER_NEW, now, RAFT_VOTER_NEW) &&
		   (now->joint || !r->opt.unsafe_no_joint)) {
		return now->joint ? "a joint configuration is left for its new"
				    " half only"
				  : "voters change through a joint"
				    " configuration only";
	}
	return NULL;
}

void
members_change(struct raft *r, const struct raft_config *c)
{
	const char *why = refusal(r, c);

	r->change_refusal = why;
	if (why != NULL) {
		r->out->rejected = true;
		return;
	}
	trail_append(&r->trail, r->trail.last + 1, r->hard.term);
	members_push(r, c, r->trail.last);
	raft_persist(r, r->trail.last, r->trail.last);
}
