/*
 * sim_faults.h - plan and cause faults.
 *
 * A seed determines a sequence of numbered steps.  Each step has its own stream
 * of random numbers.  Omitting a step (`--drop 3,17`) therefore does not change
 * the others.  A step that is not applicable has no effect.
 *
 * The profile "normal" causes only faults under which all guarantees of
 * raftkit-guarantees(7) hold.  For example, damage affects only a minority of
 * the disks.
 */
#ifndef TESTS_SIM_SIM_FAULTS_H
#define TESTS_SIM_SIM_FAULTS_H

#include "tests/sim/sim.h"

void nemesis_init(struct sim *);
void nemesis_free(struct nemesis *);
void nemesis_event(struct sim *, const struct event *);
/* Cut all links of a server, and heal the network after this time. */
void nemesis_isolate(struct server *, uint64_t length);
/*
 * Stop the nemesis, remove all faults among a random quorum and start its
 * servers.  Other servers keep their faults.  Return the servers that must now
 * be live, or 0 if no quorum is possible.
 */
uint32_t nemesis_heal_quorum(struct sim *);
/*
 * Remove the remaining faults if some servers have no permanent fault except
 * bit rot.  Return these servers.
 */
uint32_t nemesis_heal_damaged(struct sim *);
/*
 * Replace a server's disk by an empty one, within the guarantees: the other
 * servers must first have stored the server's current start. _later returns
 * false if this is not possible now.  Poll _ready until it returns true, then
 * call _now. _never cancels the plan.
 */
bool nemesis_plan_wipe(struct sim *, struct server *);
bool nemesis_can_replace(struct sim *, struct server *);
void nemesis_replace_disk(struct sim *, struct server *);
void nemesis_cancel_plan(struct sim *);
/*
 * Return true if a majority of the founders would have lost their disks with
 * this one.  They would found the cluster again, as at their first start.
 */
bool nemesis_would_refound(const struct sim *, const struct server *);
/*
 * Copy the disk now. nemesis_replace_disk() later replaces the disk by this
 * copy.
 */
bool nemesis_plan_copy(struct sim *, struct server *);
uint32_t nemesis_steps(const struct sim *); /* steps so far */

#endif
