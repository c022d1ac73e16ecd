/*
 * check_calls.h - bursts of etcd's calls with deadlines: the profile "calls".
 *
 * Heavy users send more puts than the gateways can begin, on many connections.
 * A light user sends one put at a time.  The run fails if:
 *
 *	- a call reaches the client library after its deadline, or twice
 *	- a heavy user gets several turns while the light user waits
 *	- a call gets no response
 */
#ifndef TESTS_SIM_GATEWAYS_CALLS_CHECK_CALLS_H
#define TESTS_SIM_GATEWAYS_CALLS_CHECK_CALLS_H

#include "tests/sim/gateways/world.h"

extern const struct workload calls_workload;

#endif
