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
 * The remaining voters must also be able to elect a leader, whichever of them
 * has the longest log.  Some of them must therefore each have working links to
 * a quorum among themselves.  The present leader gets no credit, because the
 * leadership can move before a server stops.
 *
 * raftd and raftctl share this rule.  All functions are pure.
 */
#ifndef RAFTCTL_LIB_PLACEMENT_TOLERANCE_H
#define RAFTCTL_LIB_PLACEMENT_TOLERANCE_H

#include "raftctl/lib/records/replica_set.h"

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

#define TOLERANCE_NO_LINK UINT32_MAX

/*
 * How long ago each member has seen its link to each other member work in both
 * directions, by their positions.  A link counts only if neither end objects.
 * An end that does not report its links has zeros.
 */
struct tolerance_links {
	uint32_t age_ms[REGISTRY_MEMBERS_MAX][REGISTRY_MEMBERS_MAX];
};

/* The known state of a group. */
struct tolerance_facts {
	struct tolerance_server server[REGISTRY_MEMBERS_MAX]; /* of group 1 */
	unsigned servers;
	struct tolerance_member member[REGISTRY_MEMBERS_MAX];
	unsigned members;
	const struct replica_set *record; /* for its moves; NULL: none */
	uint64_t min_insync;
	struct tolerance_links links;
	/* The links of group 1, for replicas that a move has yet to create. */
	struct tolerance_links server_links;
	uint64_t link_ms_max; /* an older link does not count; 0: no limit */
};

/* The number of servers, or else zones, that a group can always lose. */
struct tolerance {
	unsigned servers, zones;
	unsigned cluster_zones; /* 0: no server has a zone */
};

struct tolerance tolerance_count(const struct tolerance_facts *);
/* Return true if the group survives without these bits of facts.server. */
bool tolerance_survives(const struct tolerance_facts *, uint32_t stopped);
/* Return true if the link between these positions of facts.member counts. */
bool tolerance_has_link(const struct tolerance_facts *, unsigned a, unsigned b);
/* Return the servers that stop, or may stop, with this zone. */
uint32_t tolerance_find_zone(const struct tolerance_facts *, const char *zone);

#endif
