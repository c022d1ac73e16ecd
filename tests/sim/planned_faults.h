/*
 * planned_faults.h - faults that happen at a critical moment.
 *
 * The nemesis causes faults at random times.  A critical moment lasts only a
 * few milliseconds, so very few runs would have a fault then.  The faults in
 * this file wait for such a moment:
 *
 *  - PLANNED_STORED_CONFIG: a server stores a configuration and crashes before
 *    it sends the next message.  It restarts immediately.
 *  - PLANNED_LATE_SNAPSHOT: a server receives a snapshot while its disk stalls
 *    and its messages are lost.  The leader loses its quorum and transfers the
 *    leadership to this server.
 *  - PLANNED_TWO_LEADERS: a leader is cut off and receives responses late.  It
 *    continues to lead while the others elect a new leader.  Then a follower of
 *    the new leader loses its disk and can reach only the old leader.
 *  - PLANNED_OLD_COPY: the disk of the only server is copied.  When the cluster
 *    has grown, the copy replaces the disk.  The server leads alone until the
 *    other servers can reach it.
 *  - PLANNED_REMOVED: two of three servers are removed, one of them while it is
 *    cut off.  The other one loses its disk.  These two servers must not elect
 *    a leader.
 *  - PLANNED_LOST_BASE: a stream replica loses old data, see lost_base.h.
 *  - PLANNED_LIMP: links become slow, see limping.h.
 *  - PLANNED_GREEDY: a client overloads the links, see greedy_client.h.
 *
 * The seed selects the faults of a run.  The knob "plots" contains them as a
 * sum of enum planned_fault.
 */
#ifndef TESTS_SIM_PLANNED_FAULTS_H
#define TESTS_SIM_PLANNED_FAULTS_H

#include "tests/sim/sim.h"

enum planned_fault {
	PLANNED_STORED_CONFIG = 1,
	PLANNED_LATE_SNAPSHOT = 2,
	PLANNED_TWO_LEADERS = 4,
	PLANNED_ALL = 7,
	/* These exclude the others: the cluster starts with one server, or with
	 * three. */
	PLANNED_OLD_COPY = 8,
	PLANNED_REMOVED = 16,
	PLANNED_LOST_BASE = 32,
	PLANNED_LIMP = 64,
	PLANNED_GREEDY = 128,
};

struct planned_faults;
struct server;

/* Set the knobs for a healthy cluster without any other fault. */
void planned_calm_down(struct swarm *, struct prng *);
void planned_init(struct sim *);
void planned_free(struct planned_faults *);
void planned_event(struct sim *, const struct event *);
/*
 * Called when storage starts a batch of this server.  Return the time that the
 * batch takes: delay, or longer.
 */
uint64_t planned_batch_start(struct server *, uint64_t delay);
/* Called when the current batch is on disk.  Return true if the server died. */
bool planned_batch_end(struct server *);

#endif
