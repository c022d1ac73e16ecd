/*
 * judge_server.h - decide whether a server with slow links is busy or sick.
 *
 * Both a fault and a load can make links slow (link_probes.h).  To find the
 * cause, a server begins a "trial" if its links are much slower than another
 * member's.  It gives up the leadership of its groups (limping_leader.h), and
 * asks its clients to leave.  The trial ends when the server has not been much
 * slower for ten seconds.  A trial has one of three results:
 *
 *  - The server stays slow as a follower, and is "sick".  Some load, such as a
 *    backup, cannot move to another server.  This verdict therefore also
 *    requires that a quicker member handles comparable traffic.
 *  - Another server becomes slow instead.  The cluster is then "busy", and for
 *    an hour only a much longer delay begins a trial.
 *  - No server is slow any more.  The load has ended, or the server is too weak
 *    to lead.  The trial gives no verdict.
 *
 * The members exchange their delays, traffic and results in the probes.  Each
 * member copies the verdict "busy" from the others, so the verdict is lost only
 * if all members stop.  A server that restarts forgets its trial, and may begin
 * a new one.
 *
 * Group 1 judges the server, and sends the verdict to the other groups in its
 * notices.
 */
#ifndef RAFTD_HOST_MEMBERS_JUDGE_SERVER_H
#define RAFTD_HOST_MEMBERS_JUDGE_SERVER_H

#include "raftd/host/base/base.h"

/* Update the verdict after an interval of probes, and fill in our own probe. */
void judge_end_interval(struct host *, struct probe *);

/* Return true during a trial, which includes the time as a sick server. */
bool judge_is_on_trial(const struct host *);
bool judge_is_sick(const struct host *);
/* Return "sick", "busy" (not sick, but a link is slow) or "ok". */
const char *judge_verdict_name(const struct host *);

#endif
