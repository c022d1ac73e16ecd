/*
 * sick_members.c - which members rest, or have slow links.
 */
#include "raftd/host/members/sick_members.h"

#include "raftd/host/members/link_probes.h"

static bool
is_resting(const struct host *h, uint64_t id)
{
	const struct peer *p = host_find_peer(h, id);

	return p != NULL && p->times.theirs.is_resting;
}

bool
limp_is_overwhelmed(const struct host *h, uint64_t slow_ns)
{
	return slow_ns > h->opt.election_ns / 2;
}

bool
limp_is_unfit(const struct host *h, uint64_t id)
{
	/* An overloaded leader has only slow links, and needs relief. */
	return is_resting(h, id) || probes_is_much_slower(probes_slow_ns(h, id),
					probes_slow_quorum_ns(h));
}

bool
limp_overrides_priority(const struct host *h, uint64_t id)
{
	return !h->opt.keeps_slow_leader &&
	       (is_resting(h, id) ||
		   limp_is_overwhelmed(h, probes_slow_ns(h, id)));
}
