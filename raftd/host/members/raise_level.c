/*
 * raise_level.c - raise the feature level of the cluster.
 *
 * The level determines how entries are applied (feature_level.h).  A
 * server that does not support a level exits when it reads the entry that
 * switches the cluster to that level.  Each server therefore sends two levels
 * in its hello message: the highest one that it supports, and the highest one
 * that its operator allows.  The leader proposes the entry only while it is
 * linked with all members and all of them allow the level.  A server that sends
 * no level supports only the first level.
 *
 * The members of group 1 are all servers of the cluster.  Every other group has
 * only some of them, so it never exceeds the level that group 1 has applied on
 * the leader's server.  All servers can therefore go back to their previous
 * release until the level of group 1 rises.
 *
 * Stream groups stay at FSM_LEVEL_HELD_STREAMS until group 1 has the rule
 * `streams_upgraded` (raftd/fsm/kv/store/level.c).  They then rise to
 * FSM_LEVEL_LAST_STREAMS.
 *
 * The entry also sets the maximum length to which appends can grow a value,
 * because this limit must be the same on all servers.  The limit is the
 * leader's --value-max if an operator has set that option.  Otherwise it is the
 * limit of the protocol, as in the first release.
 *
 * At level FSM_LEVEL_CLOCK and higher, the entry also contains the wall-clock
 * time (tick.c).  In a restored cluster, the leader writes an entry with the
 * level and the time before it accepts any command
 * (raftd/fsm/kv/store/restored_cluster.h).  So does the leader of a group that
 * has the name of a removed one.
 */
#include <stdio.h>

#include "raftd/host/members/group_members.h"
#include "raftd/host/replicate/replicate.h"

/* Return the highest feature level that this server allows. */
static uint32_t
get_allowed_level(const struct host *h)
{
	return h->opt.level_max == 0 ? FSM_LEVEL_FIRST
				     : (uint32_t)h->opt.level_max;
}

void
level_fill_hello(const struct host *h, struct host_hello *hello)
{
	hello->level = get_allowed_level(h);
	hello->level_known = FSM_LEVEL_LAST;
}

/*
 * Return the feature level of the applied state.  If an unapplied entry will
 * raise the level, return the new level instead.
 */
static uint32_t
get_level_in_log(const struct host *h)
{
	uint32_t level = h->ops->rules(h->fsm).level;

	return h->members.raise.index > h->applied &&
		       h->members.raise.level > level
		   ? h->members.raise.level
		   : level;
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
	p->level = (uint32_t)(hello->level < FSM_LEVEL_LAST ? hello->level
							    : FSM_LEVEL_LAST);
}

bool
level_upgrades_streams(const struct host *h)
{
	return h->env.upgrades_streams != NULL
		   ? h->env.upgrades_streams(h->env.ctx)
		   : h->ops->level_held != 0 || host_upgrades_streams(h);
}

uint32_t
level_reported(const struct host *h)
{
	const uint32_t level = h->ops->rules(h->fsm).level;
	const uint32_t held = h->ops->level_held;
	uint32_t first;

	if (held == 0 || (level != held && level != FSM_LEVEL_LAST_STREAMS) ||
	    h->env.first_group_level == NULL)
		return level;
	first = h->env.first_group_level(h->env.ctx);
	return first > level ? first : level;
}

uint32_t
level_in_effect(const struct host *h)
{
	const uint32_t level = h->ops->rules(h->fsm).level;
	const uint32_t reported = level_reported(h);

	return level == h->ops->level_held && reported > level
		   ? FSM_LEVEL_CLUSTER
		   : reported;
}

uint32_t
level_of_servers(const struct host *h)
{
	uint32_t level = get_allowed_level(h), first;

	if (h->env.first_group_level == NULL)
		return level;
	first = h->env.first_group_level(h->env.ctx);
	return first < level ? first : level;
}

/* Return the highest feature level that this server may propose. */
static uint32_t
get_level_limit(const struct host *h)
{
	const uint32_t level = level_of_servers(h), held = h->ops->level_held;

	if (held == 0 || level <= held)
		return level;
	if (level < FSM_LEVEL_YEARS || !level_upgrades_streams(h))
		return held;
	return level < FSM_LEVEL_LAST_STREAMS ? level : FSM_LEVEL_LAST_STREAMS;
}

/*
 * Return the highest feature level that all members allow.  Consider the
 * members of every configuration that may be in force.
 */
static uint32_t
get_common_level(const struct host *h)
{
	uint32_t level = get_level_limit(h);

	for (unsigned c = 0; c < h->group.config_count; c++) {
		const struct raft_config *config = &h->group.config[c].e.config;

		for (uint32_t i = 0; i < config->count; i++) {
			const struct peer *p;

			if (config->member[i].id == h->opt.id)
				continue;
			p = host_find_peer(h, config->member[i].id);
			if (p == NULL || !p->linked_in)
				return FSM_LEVEL_FIRST;
			if (p->level < level)
				level = p->level;
		}
	}
	return level;
}

static uint32_t
get_value_max(const struct host *h)
{
	return (uint32_t)(h->opt.append_len_max != 0 ? h->opt.append_len_max
						     : h->opt.value_len_max);
}

static void
propose_rules(
    struct host *h, const struct fsm_rules *rules, uint64_t former_rev)
{
	bool has_clock = rules->unstarted || rules->level >= FSM_LEVEL_CLOCK;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_str(&b, FSM_RULES);
	mp_put_array(&b, former_rev != 0 ? 5 : 2 + has_clock);
	mp_put_u64(&b, rules->level);
	mp_put_u64(&b, rules->value_max);
	if (has_clock)
		mp_put_u64(&b, h->now.wall_ms);
	if (former_rev != 0) {
		mp_put_bool(&b, false);
		mp_put_u64(&b, former_rev);
	}
	if (core_propose_own(h, &b)) {
		h->members.raise.index = h->log.last;
		h->members.raise.term = h->hard.term;
		h->members.raise.level = rules->level;
	}
	mp_buf_release(&b);
}

void
level_start_restored(struct host *h)
{
	struct fsm_rules now;

	if (h->st.role != RAFT_LEADER ||
	    h->members.raise.term == h->hard.term || h->broken)
		return;
	now = h->ops->rules(h->fsm);
	if (now.unstarted) {
		propose_rules(h, &now, 0);
	} else if (h->opt.former_rev != 0 && h->ops->keys != NULL &&
		   h->ops->rev(h->fsm) == 0 &&
		   get_level_limit(h) >= FSM_LEVEL_CLUSTER) {
		/* Do not wait for all members: the level of group 1 proves
		 * that they support this level. */
		now.level = get_level_limit(h);
		now.value_max = get_value_max(h);
		propose_rules(h, &now, h->opt.former_rev);
	}
}

void
level_turn(struct host *h)
{
	struct fsm_rules now = h->ops->rules(h->fsm), want;

	if (now.level != h->members.raise.logged) {
		h->members.raise.logged = now.level;
		host_log(h, HOST_INFO, "event=level group=%u level=%u",
		    h->group_id, now.level);
	}
	/* Wait while a server is being added, because its level is not known
	 * yet. */
	if (h->broken || get_allowed_level(h) == FSM_LEVEL_FIRST ||
	    h->group.change.linking || h->st.role != RAFT_LEADER ||
	    !h->st.ready ||
	    (h->members.raise.index > h->applied &&
		h->members.raise.term == h->hard.term))
		return;
	want = now;
	if (now.level < get_level_limit(h))
		want.level = get_common_level(h);
	if (want.level < now.level)
		want.level = now.level;
	if (want.level > FSM_LEVEL_FIRST)
		want.value_max = get_value_max(h);
	if ((want.level != now.level || want.value_max != now.value_max) &&
	    raft_has_quorum(h->raft))
		propose_rules(h, &want, 0);
}

enum wire_status
level_check_command(
    const struct host *h, uint32_t needs, struct wire_error *err)
{
	uint32_t now = h->ops->rules(h->fsm).level;

	if (needs <= now)
		return WIRE_OK;
	if (needs > get_level_limit(h) && level_of_servers(h) >= needs &&
	    !level_upgrades_streams(h))
		return wire_fail(err, WIRE_BUSY, WIRE_REASON_LEVEL,
		    "the request needs feature level %u, but the stream groups "
		    "have level %u: " FSM_UPGRADE_STREAMS,
		    needs, level_in_effect(h));
	return wire_fail(err, WIRE_BUSY,
	    needs == FSM_LEVEL_GATEWAYS ? WIRE_REASON_LEVEL_GATEWAYS
					: WIRE_REASON_LEVEL,
	    "the request needs feature level %u, but the cluster has level %u: "
	    "a member does not support a higher level, or --level-max limits "
	    "the level",
	    needs, now);
}
