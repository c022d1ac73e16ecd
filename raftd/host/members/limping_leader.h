/*
 * limping_leader.h - hand over the leadership if the server is on trial.
 *
 * A leader "limps" if its server is on trial, see judge_server.h.  It hands
 * over to a voter that reaches a majority much more quickly.
 *
 * Afterwards the server "rests": it gets the leadership back only by an
 * election or on request.  Each rest is longer than the one before, so a
 * priority cannot keep returning the leadership to a server that is too weak.
 */
#ifndef RAFTD_HOST_MEMBERS_LIMPING_LEADER_H
#define RAFTD_HOST_MEMBERS_LIMPING_LEADER_H

#include "raftd/host/base/base.h"

/* Probe the links, and act on the results.  All roles call this. */
void limp_turn(struct host *);

#endif
