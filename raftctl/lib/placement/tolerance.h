/*
 * tolerance.h - the failures that a group survives.
 *
 * A group survives if it can still commit.  That must hold for its present
 * voters, for both halves of a joint configuration, and after each change that
 * is under way, because a change can finish at any moment.
 *
 * Only a member that is known to work counts.  A server without a zone can be
 * in any zone, so the loss of a zone includes that server.
 *
 * raftd and raftctl share this rule.  All functions are pure.
 */
#ifndef RAFTCTL_LIB_PLACEMENT_TOLERANCE_H
#define RAFTCTL_LIB_PLACEMENT_TOLERANCE_H

#include "raftctl/lib/wire/replica_set.h"

/* The halves of a configuration.  Only a joint one has old voters. */
#define TOLERANCE_NEW 1
#define TOLERANCE_OLD 2

struct tolerance_server {
	uint64_t id;
	const char *zone; /* "": none */
};

struct tolerance_member {
	uint64_t server; /* ID; 0: unknown */
	unsigned halves; /* in which it votes; 0: a learner */
	bool will_vote, is_leaving;
	bool is_in_sync;
	bool works; /* it is in sync, and can vote and store entries */
};

/* The known state of a group. */
struct tolerance_facts {
	struct tolerance_server server[REGISTRY_MEMBERS_MAX]; /* of group 1 */
	unsigned servers;
	struct tolerance_member member[REGISTRY_MEMBERS_MAX];
	unsigned members;
	const struct replica_set *record; /* for its moves; NULL: none */
	uint64_t min_insync;
};

/* The number of servers, or else zones, that a group can always lose. */
struct tolerance {
	unsigned servers, zones;
	unsigned cluster_zones; /* 0: no server has a zone */
};

struct tolerance tolerance_count(const struct tolerance_facts *);
/* Return true if the group survives without these bits of facts.server. */
bool tolerance_survives(const struct tolerance_facts *, uint32_t stopped);
/* Return the servers that stop, or may stop, with this zone. */
uint32_t tolerance_find_zone(const struct tolerance_facts *, const char *zone);

#endif
