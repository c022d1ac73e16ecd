/*
 * world_faults.h - faults of whole nodes and of gateway processes, and the
 * operator, who registers the groups, moves leaders, adds a node and upgrades.
 *
 * Each group also has its own faults (sim_faults.h).  The steps of both kinds
 * are numbered from 0, and --drop omits a number in all of them.
 */
#ifndef TESTS_SIM_GATEWAYS_WORLD_FAULTS_H
#define TESTS_SIM_GATEWAYS_WORLD_FAULTS_H

#include "tests/sim/gateways/world.h"

void world_start_faults(struct world *);
void world_end_faults(struct world *);
/* Cut or restore the links of a node in the groups from `first` on. */
void world_isolate(struct world *, unsigned node, unsigned first, bool is_cut);

#endif
