/*
 * raise_level.c - raise the feature level of a group.
 *
 * The level determines how entries are applied (feature_level.h).  A server
 * that does not support a level exits when it reads the entry that switches the
 * group to that level.  Each server therefore sends two levels in its hello
 * message: the highest one that it supports, and the highest one that its
 * operator allows.
 *
 * Every server allows the floor, and refuses the peers that do not.  A leader
 * below the floor therefore proposes it at once, and serves no request until it
 * has applied that entry.  The entries before it keep their old rules.  For a
 * higher level, the leader must be linked with all members, and all of them
 * must allow that level.  A leader of the previous release does not know this
 * floor, so its followers forward no request while it stays below.
 *
 * The members of group 1 are all servers of the cluster.  Every other group has
 * only some of them, so it never exceeds the level that group 1 has applied on
 * the leader's server.  All servers can therefore go back to their previous
 * release until the level of group 1 rises.
 *
 * The entry also sets the maximum length to which appends can grow a value,
 * because this limit must be the same on all servers.  The limit is the
 * leader's --value-max if an operator has set that option.  Otherwise it is the
 * limit of the protocol.
 *
 * The entry also contains the wall-clock time (tick.c).  In a restored cluster,
 * the leader writes such an entry before it accepts any command
 * (raftd/fsm/kv/store/restored_cluster.h).  So does the leader of a group that
 * has the name of a removed one.
 */
#include <sys/param.h>

#include "raftd/host/members/group_members.h"
#include "raftd/host/records/records.h"
#include "raftd/host/replicate/replicate.h"

/* Return the highest feature level that this server allows. */
static uint32_t
get_allowed_level(const struct host *h)
{
	return h->opt.level_max == 0 ? FSM_LEVEL_LAST
				     : (uint32_t)h->opt.level_max;
}

void
level_fill_hello(const struct host *h, struct host_hello *hello)
{
	hello->level = get_allowed_level(h);
	hello->level_known = FSM_LEVEL_LAST;
}

const char *
level_check_floor(const struct host_hello *hello)
{
	if (hello->level_known < FSM_LEVEL_FLOOR)
		return "the server that sent the hello message runs a release "
		       "before 1." FSM_LEVEL_FLOOR_TEXT
		       ", which is too old for a rolling upgrade";
	if (hello->level < FSM_LEVEL_FLOOR)
		return "the server that sent the hello message has a "
		       "'level-max' below " FSM_LEVEL_FLOOR_TEXT
		       ", which is too low for a rolling upgrade";
	return NULL;
}

/*
 * Return the feature level of the applied state.  If an unapplied entry will
 * raise the level, return the new level instead.
 */
static uint32_t
get_level_in_log(const struct host *h)
{
	return h->members.raise.index > h->applied
		   ? MAX(h->members.raise.level, host_level(h))
		   : host_level(h);
}

const char *
level_check_hello(const struct host *h, const struct host_hello *hello)
{
	return hello->level_known < get_level_in_log(h)
		   ? "the server that sent the hello message does not support "
		     "the feature level of the cluster"
		   : NULL;
}

void
level_read_hello(struct peer *p, const struct host_hello *hello)
{
	p->level = (uint32_t)MIN(hello->level, FSM_LEVEL_LAST);
	p->level_known = (uint32_t)MIN(hello->level_known, FSM_LEVEL_LAST);
}

/* Return the level of group 1, or the highest level if this is group 1. */
static uint32_t
get_first_group_level(const struct host *h)
{
	return h->env.first_group_level != NULL
		   ? h->env.first_group_level(h->env.ctx)
		   : FSM_LEVEL_LAST;
}

bool
level_awaits_first_group(const struct host *h)
{
	return host_is_below_floor(h) &&
	       get_first_group_level(h) < FSM_LEVEL_FLOOR;
}

/*
 * A follower that has applied no entry of this term may only be catching up.
 * Version 1.16 holds some stream groups below the floor on purpose, and they
 * must keep serving during a rolling upgrade.
 */
bool
level_has_low_leader(const struct host *h)
{
	const struct peer *leader;

	if (!host_is_below_floor(h) || host_floor(h) != FSM_LEVEL_FLOOR)
		return false;
	leader = host_find_peer(h, h->st.leader);
	return leader != nullptr && leader->level_known == FSM_LEVEL_FLOOR &&
	       raft_term_at(h->raft, h->applied) == h->hard.term;
}

uint32_t
level_reported(const struct host *h)
{
	const uint32_t level = host_level(h);

	if (level != h->ops->level_floor || h->env.first_group_level == NULL)
		return level;
	return MAX(level, MIN(get_first_group_level(h), FSM_LEVEL_FLOOR));
}

/* Return the highest feature level that this server may propose. */
static uint32_t
get_level_limit(const struct host *h)
{
	return MIN(get_allowed_level(h), get_first_group_level(h));
}

/*
 * Return the highest feature level that all members allow, or 0 if one of them
 * is not linked.  Consider the members of every configuration that may be in
 * force, and a server that is being added.
 */
static uint32_t
get_common_level(const struct host *h)
{
	uint32_t level = get_level_limit(h);

	if (h->group.change.linking)
		return 0;
	for (unsigned c = 0; c < h->group.config_count; c++) {
		const struct raft_config *config = &h->group.config[c].e.config;

		for (uint32_t i = 0; i < config->count; i++) {
			const struct peer *p;

			if (config->member[i].id == h->opt.id)
				continue;
			p = host_find_peer(h, config->member[i].id);
			if (p == NULL || !p->linked_in)
				return 0;
			level = MIN(level, p->level);
		}
	}
	return level;
}

/* Return the level that this leader's group should have. */
static uint32_t
get_wanted_level(const struct host *h)
{
	const uint32_t least = MAX(host_level(h), host_floor(h));
	const uint32_t common =
	    least < get_level_limit(h) ? get_common_level(h) : 0;

	return common > FSM_LEVEL_FLOOR ? MAX(least, common) : least;
}

static uint32_t
get_value_max(const struct host *h)
{
	return (uint32_t)(h->opt.append_len_max != 0 ? h->opt.append_len_max
						     : h->opt.value_len_max);
}

static void
propose_rules(struct host *h, uint32_t level, uint64_t former_rev)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_str(&b, FSM_RULES);
	mp_put_array(&b, former_rev != 0 ? 5 : 3);
	mp_put_u64(&b, level);
	mp_put_u64(&b, get_value_max(h));
	mp_put_u64(&b, h->now.wall_ms);
	if (former_rev != 0) {
		mp_put_bool(&b, false);
		mp_put_u64(&b, former_rev);
	}
	if (core_propose_own(h, &b)) {
		h->members.raise.index = h->log.last;
		h->members.raise.term = h->hard.term;
		h->members.raise.level = level;
	}
	mp_buf_release(&b);
}

/*
 * Widen the gap of a restored stream group, whose level is too low to do that
 * for the entry of propose_rules().  If an earlier leader's entry is not yet
 * applied, the partitions get a second gap, which is harmless.
 */
static void
propose_gap(struct host *h)
{
	struct mp_buf b = {};

	mp_put_str(&b, FSM_RULES);
	mp_put_array(&b, 4);
	mp_put_u64(&b, host_level(h));
	mp_put_u64(&b, 0); /* keep value_max */
	mp_put_u64(&b, h->now.wall_ms);
	mp_put_bool(&b, true);
	(void)core_propose_own(h, &b);
	mp_buf_release(&b);
}

/* Return the revision above which this group has yet to continue, or 0. */
static uint64_t
get_former_rev(const struct host *h)
{
	return h->ops->keys != NULL && h->ops->rev(h->fsm) == 0
		   ? h->opt.former_rev
		   : 0;
}

void
level_start(struct host *h)
{
	bool is_unstarted;

	if (h->st.role != RAFT_LEADER ||
	    h->members.raise.term == h->hard.term || h->broken ||
	    level_awaits_first_group(h))
		return;
	is_unstarted = h->ops->rules(h->fsm).unstarted;
	if (is_unstarted && records_need_gap_entry(h))
		propose_gap(h);
	if (host_is_below_floor(h) || is_unstarted || get_former_rev(h) != 0)
		propose_rules(h, get_wanted_level(h), get_former_rev(h));
}

void
level_turn(struct host *h)
{
	const struct fsm_rules now = h->ops->rules(h->fsm);
	uint32_t level;

	if (now.level != h->members.raise.logged) {
		h->members.raise.logged = now.level;
		host_log(h, HOST_INFO, "event=level group=%u level=%u",
		    h->group_id, now.level);
	}
	if (h->broken || h->st.role != RAFT_LEADER || !h->st.ready ||
	    host_is_below_floor(h) ||
	    (h->members.raise.index > h->applied &&
		h->members.raise.term == h->hard.term))
		return;
	level = get_wanted_level(h);
	if ((level != now.level || get_value_max(h) != now.value_max) &&
	    raft_has_quorum(h->raft))
		propose_rules(h, level, 0);
}

enum wire_status
level_check_command(
    const struct host *h, uint32_t needs, struct wire_error *err)
{
	const uint32_t now = MAX(host_level(h), host_floor(h));

	if (needs <= now)
		return WIRE_OK;
	return wire_fail(err, WIRE_BUSY, WIRE_REASON_LEVEL,
	    "the request needs feature level %u, but the cluster has level %u: "
	    "a member does not support a higher level, or --level-max limits "
	    "the level",
	    needs, now);
}
