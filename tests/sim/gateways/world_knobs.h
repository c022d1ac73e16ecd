/*
 * world_knobs.h - the properties of a run with gateways.
 */
#ifndef TESTS_SIM_GATEWAYS_WORLD_KNOBS_H
#define TESTS_SIM_GATEWAYS_WORLD_KNOBS_H

#include "tests/sim/swarm.h"

/* Replace all knobs.  They apply to each group of the run. */
void world_draw_knobs(struct swarm *, uint64_t seed);
void world_draw_watch_knobs(struct swarm *, uint64_t seed);
void world_draw_call_knobs(struct swarm *, uint64_t seed);
void world_draw_rule_knobs(struct swarm *, uint64_t seed);
void world_draw_job_knobs(struct swarm *, uint64_t seed);

#endif
