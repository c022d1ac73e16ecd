/*
 * eviction.h - choose the connection that makes room for a new client.
 *
 * A single user may hold all connections while no other user needs one.  At the
 * limit, the user with the most loses one to a user that then still has fewer,
 * so that two users never take a connection back and forth.  An idle connection
 * goes before a busy one, and then the least recently used.
 */
#ifndef RAFTCTL_LIB_BASE_EVICTION_H
#define RAFTCTL_LIB_BASE_EVICTION_H

#include "raftctl/lib/base/user_counts.h"

struct eviction_candidate {
	void *conn; /* NULL: none yet */
	uint64_t used_ns;
	bool is_idle;
};

/* Return the user that loses a connection to this address, or NULL. */
const struct user_count *eviction_find_loser(
    struct user_counts *, const char *address);
/* Put a connection into *least if it is less used than the one there. */
void eviction_keep_less_used(struct eviction_candidate *least, void *conn,
    uint64_t used_ns, bool is_idle);

#endif
