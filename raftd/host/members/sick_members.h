/*
 * sick_members.h - which members rest, or have slow links.  limping_leader.h
 * explains the rest, and can_lead.h applies the result.
 */
#ifndef RAFTD_HOST_MEMBERS_SICK_MEMBERS_H
#define RAFTD_HOST_MEMBERS_SICK_MEMBERS_H

#include "raftd/host/base/base.h"

/* Return true if, with such round trips, requests pile up. */
bool limp_is_overwhelmed(const struct host *, uint64_t slow_ns);
/* Return true if a member rests, or is much slower than the majority. */
bool limp_is_unfit(const struct host *, uint64_t id);
/* Return true if not even a higher priority makes this member the leader. */
bool limp_overrides_priority(const struct host *, uint64_t id);

#endif
