/*
 * sim_scrub.h - the simulated servers periodically check their disks, as raftd
 * does, and repair bit rot.
 *
 * If a scrub finds damage, a fault must have caused it.  If a scrub finds no
 * more damage, the disk is intact again.  From then on the server must fulfil
 * the same guarantees as the others.  All servers with bit rot must reach this
 * state at the end of a run.
 */
#ifndef TESTS_SIM_SIM_SCRUB_H
#define TESTS_SIM_SIM_SCRUB_H

#include "tests/sim/sim_server.h"

void scrub_sim_started(struct server *);
/* Called when some old entries were unreadable: check this range soon. */
void scrub_sim_request(struct server *, uint64_t from, uint64_t to);
/* Called when a snapshot could not be sent: check all snapshots soon. */
void scrub_sim_request_snapshots(struct server *);

enum scrub_scope { SCRUB_ALL, SCRUB_ENTRIES, SCRUB_SNAPSHOTS };

void scrub_sim_round(struct server *, enum scrub_scope); /* EV_SCRUB */

#endif
