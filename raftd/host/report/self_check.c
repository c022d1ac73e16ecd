/*
 * self_check.c - check that no data of removed members is left over.
 */
#include "raftd/host/group/group.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/snapshots/state.h"

const char *
host_check(const struct host *h)
{
	unsigned catchups = 0, refetching = 0;

	for (unsigned i = 0; i < RAFT_MEMBERS_MAX; i++) {
		if (h->replicate.catchup[i].peer == 0)
			continue;
		catchups++;
		if (!group_has_member(h, h->replicate.catchup[i].peer))
			return "old entries are read for a server that is no "
			       "longer a member";
	}
	for (unsigned i = 0; i < FETCHES_MAX; i++)
		refetching += h->records.fetch[i].number != 0;
	if (catchups != h->replicate.catchups ||
	    refetching != h->records.fetch_count)
		return "the number of catch-ups or fetches is wrong";
	if (h->group.addresses_current && !address_all_current(h))
		return "a member's address has changed, but "
		       "'addresses_current' is true";
	for (unsigned i = 0; i < SNAP_SENDS_MAX; i++)
		if (h->snap->send[i].peer != 0 &&
		    !group_has_member(h, h->snap->send[i].peer))
			return "a snapshot is sent to a server that is no "
			       "longer a member";
	return NULL;
}
