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
	uint64_t next_ns; /* the search pauses until this time */
	unsigned pass;	  /* see link_place; grows with each failed search */
	struct link_place found; /* result of the last successful search */
};

/* Prepare a search with the addresses and the epoll descriptor of `set`. */
void finder_init(struct leader_finder *, const struct link_set *set);
void finder_release(struct leader_finder *);
/* Continue the search.  Return true once for each search that succeeds. */
bool finder_poll(struct leader_finder *, uint64_t now_ns);

#endif
