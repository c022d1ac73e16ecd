/*
 * user_counts.h - count what each user holds: connections, watches, long polls,
 * leases or request IDs.  share.h defines a user.
 *
 * A zeroed struct is an empty table.  A user is freed with its last item.
 *
 * A single user may hold all connections while no other user needs one.  At the
 * limit, the user with the most loses one to a user that then still has fewer,
 * so that two users never take a connection back and forth.  An idle connection
 * goes before a busy one, and then the least recently used.
 *
 * Threads: the event thread.
 */
#ifndef RAFTCTL_LIB_BASE_SHARES_USER_COUNTS_H
#define RAFTCTL_LIB_BASE_SHARES_USER_COUNTS_H

#include <bsd/sys/tree.h>
#include <stddef.h>
#include <stdint.h>

#define USERS_NAME_MAX 160 /* size of an address, including the NUL */

struct user_count {
	RB_ENTRY(user_count) node;
	struct user_counts *table;
	uint64_t id;
	size_t sum; /* for the caller, to add up a figure of this user */
	uint32_t count;
	char address[]; /* "" unless the table counts connections */
};

struct user_counts {
	RB_HEAD(user_tree, user_count) all;
	uint32_t count; /* of the items of all users */
};

uint32_t users_count(struct user_counts *, uint64_t id);
/* Return the user with the most items, or NULL if there are none. */
const struct user_count *users_largest(const struct user_counts *);
/* Count an item of a user with an address.  Return NULL if out of memory. */
struct user_count *users_add(struct user_counts *, uint64_t id, const char *);
/* Do the same for a new connection, which has no name yet. */
struct user_count *users_add_connection(
    struct user_counts *, const char *address);
/*
 * Add an item if the user holds less than SHARE_NEARLY_ALL of `max`.  Return 0,
 * -EBUSY or -ENOMEM.
 */
int users_take(
    struct user_counts *, uint64_t id, uint32_t max, struct user_count **);
void users_remove(struct user_count *); /* one item; the user can be NULL */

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
