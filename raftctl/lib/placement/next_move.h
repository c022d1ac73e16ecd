/*
 * next_move.h - decide the next change to the placement of replicas.
 *
 * The leader of group 1 makes this decision.  It is a pure function of the
 * desired and the observed state, so a new leader continues the work of its
 * predecessor.
 */
#ifndef RAFTCTL_LIB_PLACEMENT_NEXT_MOVE_H
#define RAFTCTL_LIB_PLACEMENT_NEXT_MOVE_H

#include "raftctl/lib/placement/plan.h"

/* A copy takes bandwidth from the clients, so only a few run at a time. */
#define MOVES_AT_ONCE 2
/* After this time a move no longer holds up others, because it may be stuck. */
#define MOVE_TURN_MS (5 * 60 * 1000)
/* After this time the cluster may give up the target of a move that fails. */
#define MOVE_REFUSED_MS 10000
/* After a withdrawal, the servers need this time to report their room. */
#define MOVE_WITHDRAWN_MS 3000
/* A move that only relieves a zone avoids a refusing server for this time. */
#define MOVE_SPREAD_PAUSE_MS (10 * 60 * 1000)

struct next_move {
	struct replica_set set; /* the record to write */
	bool takes_number;	/* it uses plan_next_number() */
	const char *what;	/* description for the log */
	struct replica_move move;
};

/* Return false if no record needs a change.  `now_ms` is replicated time. */
bool next_move_find(const struct plan *, uint64_t now_ms, struct next_move *);
/*
 * Return true if a group has a replica on this server, or moves one there or
 * away.
 */
bool next_move_uses_server(const struct plan *, uint64_t server);
/*
 * Return a group that would have no reachable majority without the servers in
 * `leaving`, and has a voter on one of them.  Otherwise return NULL.
 */
const struct plan_group *next_move_find_endangered(
    const struct plan *, uint32_t leaving);
/*
 * Return true if a copy fits on a server together with all running copies.
 * A rebuild begins before its size is known, so the group's leader checks this
 * again before it adds the new member.
 */
bool next_move_fits(const struct plan *, const struct plan_group *, int to);

#endif
