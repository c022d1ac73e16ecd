/*
 * report.h - the status of the server and its members.  health.h and metrics.h
 * declare the other reports.
 */
#ifndef RAFTD_HOST_REPORT_REPORT_H
#define RAFTD_HOST_REPORT_REPORT_H

#include "raftd/host/base/base.h"

/* status.c */
void status_put(struct host *, struct mp_buf *);
/* The same with the digest 0, because a digest can reveal short values. */
void status_put_limited(struct host *, struct mp_buf *);
const char *status_role(const struct raft_status *);
void status_members(struct host *, struct mp_buf *);
void status_hash(struct host *, struct mp_buf *);

/* health.c */
/* Return true if this server can serve requests that need a leader. */
bool status_ready(const struct host *, const struct raft_status *);
/*
 * Return the number of voters that are not lost, and the number that group 1
 * wants.  The latter is 0 if it is unknown, and in group 1 itself.
 */
unsigned status_replicas(const struct host *);
unsigned status_wanted(const struct host *);

#endif
