/*
 * stranger.h - a client that may write only its own keys and its own job queue.
 *
 * It uses leases, key names and request IDs at will, and knows the ID of each
 * lease that holds a key of another client.  The run fails if it can use such a
 * lease.  The other workloads check that it has no effect on them.
 */
#ifndef TESTS_SIM_GATEWAYS_STRANGER_H
#define TESTS_SIM_GATEWAYS_STRANGER_H

#include "tests/sim/gateways/tasks.h"

/*
 * Load an access file on each node, and start the stranger's task.  All other
 * clients must connect as WIRE_SERVER.
 */
void stranger_start(struct world *);

#endif
