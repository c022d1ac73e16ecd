/*
 * limping_leader.h - hand over the leadership if the leader's links are slow.
 *
 * A leader "limps" if it reaches a majority only over slow links, see
 * link_probes.h.  It hands over if another voter would be much quicker with the
 * same load.  That load is the leader's bytes in flight, and its own work: an
 * overload would only move with the leadership.
 *
 * Afterwards the server "rests": it gets the leadership back only by an
 * election or on request.  Each rest is longer than the one before, so
 * leadership cannot bounce even if an estimate was wrong.
 */
#ifndef RAFTD_HOST_MEMBERS_LIMPING_LEADER_H
#define RAFTD_HOST_MEMBERS_LIMPING_LEADER_H

#include "raftd/host/base/base.h"

#define LIMP_REST_MIN_NS (60000 * MS_NS)

/* Probe the links, and act on the results.  All roles call this. */
void limp_turn(struct host *);

#endif
