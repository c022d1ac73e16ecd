/*
 * fair_share.h - share a limited number of watches or long polls among users.
 *
 * Each watch or poll takes one slot.  The limit for one user is the number of
 * free slots multiplied by SHARE_OF_FREE.  A single user can therefore take
 * nearly all slots, but some always remain for the next user.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_HOST_REQUESTS_FAIR_SHARE_H
#define RAFTD_HOST_REQUESTS_FAIR_SHARE_H

#include <bsd/sys/tree.h>
#include <stdint.h>

#define SHARE_OF_FREE 31

/* A user, with all of its connections. */
struct share_user {
	RB_ENTRY(share_user) node;
	uint64_t user;
	uint32_t count;
};
RB_HEAD(share_user_tree, share_user);

struct fair_share {
	struct share_user_tree users;
	uint32_t count, max; /* sum for all users, and its limit */
};

/* Return the slots that a single user gets.  Below that, no user is refused. */
static inline uint32_t
share_of_one_user(uint32_t max)
{
	return max - max / (SHARE_OF_FREE + 1);
}

void share_init(struct fair_share *, uint32_t max);
/*
 * Take one slot for a user.  On success, return 0 and store the user's entry in
 * the last argument.  Return -EBUSY if the user already has its share, and
 * -ENOMEM if out of memory.
 */
int share_take(struct fair_share *, uint64_t user, struct share_user **);
/* Release one slot. */
void share_give(struct fair_share *, struct share_user *);

#endif
