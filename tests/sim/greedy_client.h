/*
 * greedy_client.h - PLANNED_GREEDY, and the checks that go with it.
 *
 * In a healthy cluster with narrow links, a greedy client keeps far more large
 * puts open than the cluster completes in the time to live of a lease.  It uses
 * one or several connections, to any servers.  Meanwhile, a careful client at
 * any server renews its lease in time.
 *
 * The lease must not expire, and each renewal must be quick.  The greedy client
 * only waits: it gets no error, and it still fills the links.
 */
#ifndef TESTS_SIM_GREEDY_CLIENT_H
#define TESTS_SIM_GREEDY_CLIENT_H

#include "tests/sim/sim.h"

#define GREEDY_STEP_NS (10 * SIM_MS)

/* Set the other knobs to fit this fault. */
void greedy_draw_knobs(struct swarm *, uint64_t seed);
void greedy_step(struct sim *);
void greedy_reply(
    struct sim *, uint64_t client, const struct piece *, unsigned count);
void greedy_free(struct greedy *);

#endif
