/*
 * spread_blocks.h - pass the list of blocked clients from the store of group 1
 * to all processes of this server.
 *
 * Threads: the event thread of the first process.
 */
#ifndef RAFTD_SERVER_SPREAD_BLOCKS_H
#define RAFTD_SERVER_SPREAD_BLOCKS_H

#include <stdint.h>

#include "raftctl/lib/wire/blocks.h"

struct server;

struct spread_blocks {
	struct blocks list;
	uint64_t rev; /* of the stored list; 0: there is none */
};

/* Call this after each turn.  Return the next deadline (mono_ns). */
uint64_t spread_blocks_tick(struct server *, uint64_t now_ns);

#endif
