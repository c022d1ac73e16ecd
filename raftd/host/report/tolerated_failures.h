/*
 * tolerated_failures.h - the failures that this group survives, as its leader
 * sees it.  The rule is in raftctl/lib/placement/tolerance.h.
 */
#ifndef RAFTD_HOST_REPORT_TOLERATED_FAILURES_H
#define RAFTD_HOST_REPORT_TOLERATED_FAILURES_H

#include "raftd/host/base/base.h"

/* Return true if the group can count on a member when others fail. */
bool failures_member_works(const struct host *, uint64_t id);
void failures_put_metrics(const struct host *, struct mp_buf *);

#endif
