/*
 * find_leader.h - find the leader among the addresses of a load.
 *
 * The search uses a link of its own, so an unreachable address delays no
 * operation.  The search tries each address once, and repeats after a pause,
 * because the leader can change.
 */
#ifndef LOADGEN_LOAD_FIND_LEADER_H
#define LOADGEN_LOAD_FIND_LEADER_H

#include "loadgen/load/shared_connection.h"

#define FINDER_PAUSE_NS 1000000000u

struct leader_finder {
	struct link_set set;
	struct link link;
	uint64_t next_ns; /* start of the next search; 0: a search is running */
};

/* Prepare a search with the addresses and the epoll descriptor of `set`. */
void finder_init(struct leader_finder *, const struct link_set *set);
void finder_release(struct leader_finder *);
/*
 * Continue the search.  Return true once for each search that succeeds, and set
 * *endpoint to the index of the leader's address.
 */
bool finder_poll(struct leader_finder *, uint64_t now_ns, unsigned *endpoint);

#endif
