/*
 * judge_server.h - decide whether a server with slow links is busy or sick.
 *
 * Load makes links slow, too, and it would only follow the leadership or the
 * clients to another server.  A server is therefore "sick" only if it reaches
 * the leader or a majority over slow links (link_probes.h), and another member
 * would be much quicker with the same load.  That load is all traffic of the
 * machine, and the processor time of all processes of the server.  The other
 * member has measured its links and read its quota (link_width.h).  Without
 * these facts, no server is sick.  The verdict lasts ten seconds longer than
 * its cause.
 *
 * A server is "busy" if it is not sick, and its load explains its slow links.
 *
 * Group 1 judges the server, and its notices tell the other groups.  A sick
 * leader hands over (limping_leader.h), and clients leave a sick follower.
 */
#ifndef RAFTD_HOST_MEMBERS_JUDGE_SERVER_H
#define RAFTD_HOST_MEMBERS_JUDGE_SERVER_H

#include "raftd/host/base/base.h"

/* Call this in each turn, and the next after each interval of the probes. */
void judge_measure_work(struct host *);
void judge_end_interval(struct host *);

bool judge_is_sick(const struct host *);
/* Return "ok", "busy" or "sick". */
const char *judge_verdict_name(const struct host *);

#endif
