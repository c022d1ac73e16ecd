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
	void *conn;
	struct user_count *user;
	uint64_t used_ns;
	bool is_idle;
};

struct eviction {
	const struct user_count *loser;	  /* NULL: no user has too many */
	struct eviction_candidate chosen; /* conn is NULL until there is one */
};

/* Begin the choice for a new client from this address. */
struct eviction eviction_begin(struct user_counts *, const char *address);
/* Consider a connection, which counts only if it belongs to the loser. */
void eviction_offer(struct eviction *, struct eviction_candidate);
/* Keep the less used of two connections in *least, whose conn can be NULL. */
void eviction_keep_less_used(
    struct eviction_candidate *least, struct eviction_candidate);

#endif
