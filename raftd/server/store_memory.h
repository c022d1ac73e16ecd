/*
 * store_memory.h - warn if the stores of all groups outgrow the memory.
 *
 * The default of `store-max` leaves room for one store.  A server with several
 * groups can therefore run out of memory before any store is full.  Each group
 * process reports its store to the first process, which adds them up.
 */
#ifndef RAFTD_SERVER_STORE_MEMORY_H
#define RAFTD_SERVER_STORE_MEMORY_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/report/health.h"

struct server;

struct store_memory {
	uint64_t memory; /* bytes that the server may use; 0: unknown */
	uint64_t next_ns;
	struct host_store reported; /* to the first process */
	bool has_warned;
};

/* Report or check the sizes, at most once a second.  Call this in each turn. */
void store_memory_tick(struct server *, uint64_t now_ns);

#endif
