/*
 * membership.h - encode the payload of RECORD_CONFIG: the members of a group.
 * The format is described in raftwal(5).
 */
#ifndef RAFTWAL_DIRECTORY_MEMBERSHIP_H
#define RAFTWAL_DIRECTORY_MEMBERSHIP_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

/* The fields of a configuration other than the member list. */
struct membership {
	bool joint;
	uint32_t count;		 /* number of members */
	const uint64_t *removed; /* ids of former members */
	uint32_t removed_count;
	/* Every id up to and including this value belongs to a current or
	 * former member.  0: no such limit. */
	uint64_t removed_floor;
};

struct membership_member {
	/* voter: the bits RAFT_VOTER_NEW and RAFT_VOTER_OLD, or 0 for no
	 * vote */
	uint64_t id, voter;
	const char *address;	 /* address for connections between servers */
	const char *name, *zone; /* NULL or empty: none */
	uint64_t priority;
	bool promote, leaving;
};

/*
 * Call membership_begin(), then membership_put() for each of the `count`
 * members in ascending order of ids, then membership_end().
 */
void membership_begin(struct mp_buf *, const struct membership *);
void membership_put(struct mp_buf *, const struct membership_member *);
void membership_end(struct mp_buf *, const struct membership *);

#endif
