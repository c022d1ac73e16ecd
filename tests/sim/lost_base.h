/*
 * lost_base.h - PLANNED_LOST_BASE, and the checks that go with it.
 *
 * The leader of a stream group loses its base, the snapshot before its oldest
 * entry, while a follower loses its disk.  Or a server is left without old
 * entries, as earlier releases did if they sent a later snapshot instead.  The
 * server counts as damaged, so sim_scrub.h requires its repair.
 */
#ifndef TESTS_SIM_LOST_BASE_H
#define TESTS_SIM_LOST_BASE_H

#include "tests/sim/sim_server.h"

/* Take the next step.  *target is the server that will be wiped, or NULL. */
void lost_base_step(struct sim *, struct prng *, struct server **target);
/* Return true if a running server has a snapshot that it may send. */
bool lost_base_is_back(const struct server *);
/* Check that no server hides or spreads a lack of records. */
void lost_base_check(struct server *, const struct raft_status *);

#endif
