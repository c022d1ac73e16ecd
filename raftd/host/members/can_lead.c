/*
 * can_lead.c - decide which members may get the leadership from this leader.
 */
#include "raftd/host/members/can_lead.h"

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/link_probes.h"
#include "raftd/host/records/replica_report.h"
#include "raftd/host/replicate/replicate.h"

/* With a larger lag, a voter cannot catch up before the transfer times out. */
#define SUCCESSOR_LAG_MAX 4096

enum flaw {
	FLAW_UNABLE = 1 << 0,	  /* no voter, not connected, or disk full */
	FLAW_INCOMPLETE = 1 << 1, /* lacks old data, or loses its vote */
	FLAW_FAR_BEHIND = 1 << 2, /* cannot catch up during a transfer */
	FLAW_BEHIND_COMMIT = 1 << 3,
	FLAW_BEHIND_LEADER = 1 << 4,
	FLAW_SICK = 1 << 5,
	/* With these two, a transfer would probably time out.  The late
	 * campaign would then only cause an election. */
	FLAW_SLOW_DISK = 1 << 6,
	FLAW_SLOW_LINK = 1 << 7,
};

static const unsigned tolerated[] = {
    [LEAD_OPTIONAL] = 0,
    [LEAD_SLOW_LINKS] = FLAW_BEHIND_LEADER | FLAW_SLOW_LINK,
    [LEAD_REQUESTED] = FLAW_SICK | FLAW_SLOW_DISK | FLAW_SLOW_LINK,
    [LEAD_FORCED] = ~(unsigned)(FLAW_UNABLE | FLAW_FAR_BEHIND),
};

static unsigned
find_lag(const struct host *h, uint64_t id)
{
	if (members_caught_up(h, id))
		return 0;
	/* A member that needs a snapshot is within no limit. */
	if (members_lag_within(h, id, UINT64_MAX) &&
	    members_match(h, id) + CATCH_UP_ENTRIES >= h->commit)
		return FLAW_BEHIND_LEADER;
	return FLAW_BEHIND_LEADER | FLAW_BEHIND_COMMIT |
	       (members_lag_within(h, id, SUCCESSOR_LAG_MAX) ? 0
							     : FLAW_FAR_BEHIND);
}

/* A transfer needs a round trip, and a write that may wait for another one. */
static unsigned
find_delay(const struct host *h, uint64_t id)
{
	const struct peer *p = host_find_peer(h, id);

	if (p == NULL || p->rtt_ns + 2 * p->write_ns <= h->opt.election_ns)
		return 0;
	return 2 * p->write_ns > h->opt.election_ns ? FLAW_SLOW_DISK
						    : FLAW_SLOW_LINK;
}

/* With keep-slow-leader, a higher priority counts even on a sick server. */
static bool
is_sick(const struct host *h, uint64_t id, uint32_t at)
{
	const int self = config_find_member(group_config(h), h->opt.id);
	const bool is_preferred =
	    members_priority(h, at) >
	    (self >= 0 ? members_priority(h, (uint32_t)self) : 0);

	return probes_is_resting(h, id) &&
	       !(is_preferred && h->opt.keeps_slow_leader);
}

static unsigned
find_flaws(const struct host *h, uint64_t id)
{
	const struct config_entry *e = group_config(h);
	const struct replica_lack lack = replica_lack_of(h, id);
	const int at = config_find_member(e, id);
	unsigned flaws = 0;

	if (at < 0 || e->config.member[at].voter == 0 ||
	    !members_is_connected(h, id) || host_disk_is_full(h, id))
		return FLAW_UNABLE;
	if ((e->config.member[at].voter & RAFT_VOTER_NEW) == 0 ||
	    lack.records || lack.copy_before != 0)
		flaws |= FLAW_INCOMPLETE;
	if (is_sick(h, id, (uint32_t)at))
		flaws |= FLAW_SICK;
	if (id != h->opt.id)
		flaws |= find_lag(h, id) | find_delay(h, id);
	return flaws;
}

bool
member_can_lead(const struct host *h, uint64_t id, enum lead_reason reason)
{
	return (find_flaws(h, id) & ~tolerated[reason]) == 0;
}

/* Count the reasons for which a member may lead. */
static unsigned
rank(const struct host *h, uint64_t id)
{
	unsigned count = 0;

	for (enum lead_reason r = LEAD_OPTIONAL; r <= LEAD_FORCED; r++)
		count += member_can_lead(h, id, r);
	return count;
}

bool
member_is_better_successor(const struct host *h, uint64_t id, uint64_t best)
{
	if (id == h->opt.id || !member_can_lead(h, id, LEAD_FORCED))
		return false;
	if (best == RAFT_NONE)
		return true;
	if (rank(h, id) != rank(h, best))
		return rank(h, id) > rank(h, best);
	return members_match(h, id) > members_match(h, best);
}

uint64_t
members_find_successor(const struct host *h)
{
	const struct raft_config *c = &group_config(h)->config;
	uint64_t to = RAFT_NONE;

	for (uint32_t i = 0; i < c->count; i++)
		if (member_is_better_successor(h, c->member[i].id, to))
			to = c->member[i].id;
	return to;
}

bool
member_needs_new_write(const struct host *h, uint64_t id)
{
	const unsigned flaws = find_flaws(h, id);

	return (flaws == FLAW_SLOW_DISK || flaws == FLAW_SLOW_LINK) &&
	       host_find_peer(h, id)->rtt_ns < h->opt.election_ns;
}
