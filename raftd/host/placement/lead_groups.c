/*
 * lead_groups.c - follow the registry in group 1, and as its leader decide
 * which move begins next.
 */
#include "raftctl/lib/placement/next_move.h"
#include "raftd/host/group/group.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/placement/placement.h"

#define ULL(n) ((unsigned long long)(n))
/* Shortest times between two looks at the plan, with and without moves. */
#define BUSY_NS (20 * MS_NS)
#define IDLE_NS (100 * MS_NS)

static bool
has_moves(const struct plan *p)
{
	for (size_t i = 0; i < p->groups; i++)
		if (p->group[i].set.moves > 0)
			return true;
	return p->first.moves > 0;
}

static void
take_decision(struct host *h, const struct plan *p)
{
	struct placement_state *ps = &h->placement;
	struct next_move n;

	/* A new leader does not know yet which servers are in sync. */
	if (h->now.mono_ns - h->members.leads_ns < h->opt.heartbeat_ns ||
	    h->applied < h->st.term_start ||
	    (ps->written_rev == ps->rev && h->now.mono_ns < ps->written_ns))
		return;
	if (next_move_find(p, replicated_now(h), &n)) {
		host_log(h, HOST_INFO,
		    "event=move step=%s group=%u from=%llu to=%llu asked=%d",
		    n.what, n.set.group, ULL(n.move.from), ULL(n.move.to),
		    !n.move.is_unasked);
		own_write_set(h, &n.set, n.takes_number ? p : NULL);
	} else if (p->leftover != 0) {
		own_delete_set(h, p->leftover);
	} else {
		return;
	}
	ps->written_rev = ps->rev;
	ps->written_ns = h->now.mono_ns + h->opt.election_ns;
}

/* Look at the plan if it may have changed.  Return the next deadline. */
static uint64_t
follow_plan(struct host *h)
{
	struct placement_state *ps = &h->placement;
	const struct plan *p = &h->members.plan;
	const uint64_t config =
	    h->group.config[h->group.config_count - 1].index;
	const bool is_current = notice_is_current(h);
	const bool is_trusted = host_is_trusted(h);
	const uint32_t linked = p->groups > 0 ? notice_get_links(h) : 0;
	const bool decides = is_current && h->st.role == RAFT_LEADER &&
			     (p->groups > 0 || p->leftover != 0);
	const uint64_t due_ns = ps->read_ns + (ps->is_busy ? BUSY_NS : IDLE_NS);

	if (config == ps->config && is_current == ps->is_current &&
	    is_trusted == ps->is_trusted && linked == ps->linked) {
		if (ps->rev == h->ops->rev(h->fsm) && !decides)
			return UINT64_MAX;
		/* Heartbeats show the leader what becomes of the servers. */
		if (h->now.mono_ns < due_ns)
			return ps->rev != h->ops->rev(h->fsm) || ps->is_busy
				   ? due_ns
				   : UINT64_MAX;
	}
	p = host_plan(h);
	ps->version++;
	ps->read_ns = h->now.mono_ns;
	ps->rev = h->ops->rev(h->fsm);
	ps->config = config;
	ps->is_current = is_current;
	ps->is_trusted = is_trusted;
	ps->linked = linked;
	ps->is_busy = has_moves(p);
	if (is_current && h->st.role == RAFT_LEADER)
		take_decision(h, p);
	/* A request needs another turn. */
	if (ps->written_ns == h->now.mono_ns + h->opt.election_ns)
		return h->now.mono_ns;
	return ps->is_busy ? h->now.mono_ns + BUSY_NS : UINT64_MAX;
}

uint64_t
placement_turn(struct host *h)
{
	const struct plan *p = &h->members.plan;
	uint64_t plan_ns, move_ns = UINT64_MAX;

	if (h->broken || h->stopping)
		return UINT64_MAX;
	room_turn(h);
	if (h->opt.places_groups) {
		plan_ns = follow_plan(h);
		if (h->placement.is_current && p->first.moves > 0 &&
		    plan_is_reported(p, &p->first))
			move_ns = moves_turn(h, &p->first);
		return plan_ns < move_ns ? plan_ns : move_ns;
	}
	if (h->group.notice.set.group == 0 && !h->group.notice.is_suspect)
		return UINT64_MAX;
	notice_check_replica(h);
	return h->group.notice.is_current ? moves_turn(h, &h->group.notice.set)
					  : UINT64_MAX;
}
