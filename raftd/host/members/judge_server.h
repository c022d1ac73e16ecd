/*
 * judge_server.h - decide whether a server with slow links is busy or sick.
 *
 * Load makes links slow, too (link_probes.h).  A server whose links are much
 * slower than those of another member therefore begins a "trial": it hands over
 * its groups (limping_leader.h), and asks its clients to leave.  The trial
 * lasts until ten seconds after that difference has ended.  It has one of three
 * results:
 *
 *  - The server stays slow as a follower, and is "sick".  Some load cannot
 *    leave, such as a backup, so a quicker member must have comparable traffic.
 *  - Another server becomes slow instead.  The cluster is then "busy", and for
 *    an hour only a much longer delay begins a trial.
 *  - No server is slow any more.  The load has ended, or the server is too weak
 *    to lead.  Nothing is concluded.
 *
 * The probes carry these facts.  Each member copies "busy" from the others, so
 * that it is lost only if all members stop.  A server that restarts during its
 * trial has no result, and may try again.
 *
 * Group 1 judges the server, and its notices tell the other groups.
 */
#ifndef RAFTD_HOST_MEMBERS_JUDGE_SERVER_H
#define RAFTD_HOST_MEMBERS_JUDGE_SERVER_H

#include "raftd/host/base/base.h"

/* Call this after each interval of the probes.  Fill in the server's report. */
void judge_end_interval(struct host *, struct probe *);

/* A sick server is also on trial. */
bool judge_is_on_trial(const struct host *);
bool judge_is_sick(const struct host *);
/* Return "sick", or "busy" for another server with a slow link, or "ok". */
const char *judge_verdict_name(const struct host *);

#endif
