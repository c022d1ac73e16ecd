/*
 * slow_servers.h - find the servers that respond much later than the others.
 *
 * Once a second, the mean latency of each server is compared with that of the
 * best other one.  A server is slow if it fails twice in a row.
 */
#ifndef LOADGEN_LOAD_SLOW_SERVERS_H
#define LOADGEN_LOAD_SLOW_SERVERS_H

#include <stdint.h>

#include "raftctl/lib/client/endpoint.h"

/* Initialize this with zeros.  A set has one bit for each endpoint. */
struct slow_servers {
	uint64_t sum_ns[ENDPOINTS_MAX], responses[ENDPOINTS_MAX];
	uint64_t next_ns; /* time of the next comparison */
	uint64_t failed;  /* set of servers that failed their last comparison */
	uint64_t slow;
};

void slow_servers_count(
    struct slow_servers *, unsigned endpoint, uint64_t latency_ns);
/* Return the set of slow servers. */
uint64_t slow_servers_find(struct slow_servers *, uint64_t now_ns);

#endif
