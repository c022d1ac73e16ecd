/*
 * yield_disk.c - give up the leadership because the disk is full or slow.
 * disk_pressure.h has the rules.
 */
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/can_lead.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/replicate/replicate.h"

/*
 * Return the best successor among the voters that have stored entry `index`,
 * and needed less than `write_ns` for their last write, or RAFT_NONE.
 */
static uint64_t
find_faster(struct host *h, uint64_t index, uint64_t write_ns)
{
	uint64_t to = RAFT_NONE;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const uint64_t id = h->st.config.member[i].id;
		const struct peer *p = host_find_peer(h, id);

		if (p != NULL && p->write_ns < write_ns &&
		    members_match(h, id) >= index &&
		    member_is_better_successor(h, id, to))
			to = id;
	}
	return to;
}

static bool
hand_over_leadership(struct host *h, uint64_t to, const char *why)
{
	if (h->st.transfer_to != RAFT_NONE)
		return true;
	if (to == RAFT_NONE || !core_transfer(h, to))
		return false;
	host_log(h, HOST_WARN, "event=handover group=%u to=%llu reason=\"%s\"",
	    h->group_id, (unsigned long long)to, why);
	core_refresh_status(h);
	return true;
}

static void
step_down(struct host *h)
{
	struct raft_event ev = {
	    .type = RAFT_EV_STEP_DOWN, .now = {h->now.mono_ns}};

	host_log(h, HOST_WARN, "event=step_down group=%u reason=\"%s\"",
	    h->group_id, "stalled disk");
	core_handle_event(h, &ev);
	core_refresh_status(h);
}

/*
 * Give up the leadership if a voter is much faster than this server, whose
 * oldest write has this age.  A voter proves its speed with an entry that this
 * server has not stored yet.  Earlier writes prove nothing, because all disks
 * may have become slow at the same time.
 */
static void
yield_to_faster(struct host *h, uint64_t age)
{
	uint64_t fast_ns = age / PRESSURE_SLOWER_FACTOR;
	uint64_t to = find_faster(h, h->st.durable + 1, fast_ns);

	if (age >
	    (to != RAFT_NONE ? h->opt.election_ns : pressure_hang_ns(h))) {
		step_down(h);
	} else if (to != RAFT_NONE) {
		(void)hand_over_leadership(h, to, "stalled disk");
	} else if (h->st.durable == h->st.last && !h->log.space.is_short &&
		   find_faster(h, 0, fast_ns) != RAFT_NONE) {
		/* The slow write has no entry.  Add one for the comparison. */
		(void)core_propose_tick(h, 0);
		core_refresh_status(h);
	}
}

void
yield_disk_turn(struct host *h)
{
	struct disk_pressure *s = &h->disk_state.pressure;

	if (h->broken || h->st.role != RAFT_LEADER)
		return;
	if (s->is_stalled && !host_is_sole_voter(h))
		yield_to_faster(h, pressure_write_age(h));
	if (h->log.space.is_short && h->st.role == RAFT_LEADER && h->st.ready &&
	    !h->stopping && h->st.transfer_to == RAFT_NONE &&
	    h->now.mono_ns >= s->handover_ns &&
	    hand_over_leadership(h, members_find_successor(h), "no space")) {
		s->handover_ns = h->now.mono_ns + 2 * h->opt.election_ns;
		h->log.space.handovers++;
	}
}
