/*
 * plan.h - the servers and groups of a cluster, and the rule that places
 * replicas on them.
 *
 * raftd, raftctl and the Kafka gateway share this rule.  A server is named by
 * its position in plan.server, and a set of servers has one bit for each.  All
 * functions are pure.
 */
#ifndef RAFTCTL_LIB_PLACEMENT_PLAN_H
#define RAFTCTL_LIB_PLACEMENT_PLAN_H

#include "raftctl/lib/records/replica_set.h"

#define PLAN_NOWHERE (-1)  /* not, or no longer, a server of the cluster */
#define PLAN_REPLICAS 3	   /* default number of replicas */
#define PLAN_GROUPS_MAX 64 /* replicas that one server can run */
/* The Kafka gateway creates groups with this name, or with NAME-NUMBER. */
#define PLAN_KAFKA_NAME "streams"

struct plan_server {
	uint64_t id;
	char address[REGISTRY_ADDRESS_MAX], zone[REPLICA_ZONE_MAX];
	bool is_voter, is_in_sync, is_leaving;
	bool is_gone;	 /* silent for so long that its replicas are rebuilt */
	bool is_steady;	 /* back for so long that replicas may return to it */
	bool knows_room; /* the leader has a report of `room` */
	uint64_t room;	 /* bytes that copies may take on its disk */
	/* set by plan_count(), as after all moves */
	bool is_drained; /* or being replaced */
	unsigned replicas;
};

struct plan_group {
	char name[REGISTRY_NAME_MAX + 1];
	/* Before the first report, this has the group's first members. */
	struct replica_set set;
	uint32_t now;	/* servers with a replica */
	uint32_t later; /* the same after all moves; set by plan_count() */
	int leader;	/* PLAN_NOWHERE: unknown */
	bool streams;	/* it is a stream group */
	bool stays;	/* plan_improve() must not move it */
};

/* Must be zero at first. */
struct plan {
	struct plan_server server[REGISTRY_MEMBERS_MAX];
	unsigned servers;
	uint8_t cluster[REPLICA_CLUSTER_LEN];
	/* The other fields are from the registry. */
	struct plan_group *group; /* all except group 1 and removed groups */
	size_t groups, cap;
	struct replica_set first; /* of group 1 */
	uint64_t drained[REGISTRY_MEMBERS_MAX];
	unsigned drained_count;
	uint64_t last, last_rev; /* the counter, and its revision */
	uint32_t leftover;	 /* a removed group that has a record, or 0 */
};

static inline uint32_t
plan_bit(int server)
{
	return server == PLAN_NOWHERE ? 0 : UINT32_C(1) << server;
}

/* Read the keys of the registry, in their order.  Return 0 or -ENOMEM. */
int plan_add_key(struct plan *, const struct registry_key *);
/* Forget the registry, but not the servers. */
void plan_reset(struct plan *);
void plan_release(struct plan *);

int plan_find_server(const struct plan *, uint64_t id);
struct plan_group *plan_find_group(const struct plan *, uint32_t group);
/* Return true if the group has reported its members to this cluster. */
bool plan_is_reported(const struct plan *, const struct replica_set *);
/* Set `now` from the record of each group, and call plan_count(). */
void plan_locate(struct plan *);
/* Count the replicas again, after a change of `now` or of the moves. */
void plan_count(struct plan *);
/* Return the number of stream groups among the first `count` groups. */
unsigned plan_count_streams(const struct plan *, size_t count);

/* Return the number of servers on which the cluster puts replicas by itself. */
unsigned plan_capacity(const struct plan *);
/* Return the number of voters that a group should have. */
unsigned plan_wanted(const struct replica_set *, unsigned capacity);
/* Return the next number of the registry's counter. */
uint64_t plan_next_number(const struct plan *);
/*
 * Return the ID of a new member: in decimal, a number of the counter followed
 * by the server's ID.  The server's ID alone is not enough, because member IDs
 * are never reused, and the server may have had a replica before.
 */
uint64_t plan_member_id(uint64_t number, uint64_t server);

/* Return false if a server lacks the disk space for a copy of this group. */
bool plan_fits(const struct plan *, const struct plan_group *, int server);
/* Subtract a planned copy from the room of its server. */
void plan_reserve(struct plan *, const struct plan_group *, int server);
/* Set the error of a copy that does not fit on the server with this ID. */
void plan_fail_no_room(
    struct wire_error *, const struct replica_set *, uint64_t server);

/* Count the servers of `has` in a server's zone.  No zone is a zone apart. */
unsigned plan_count_in_zone(const struct plan *, uint32_t has, int server);
/* Return true if a server can take a copy of `g`, or with NULL a new group. */
bool plan_has_room(const struct plan *, const struct plan_group *g, int server);
/*
 * Choose an in-sync server for a new replica, or return PLAN_NOWHERE.  `has`
 * are the servers with a replica, and `from` is the one that gives it up, if
 * any.  Use a learner only if each voter has a replica.  Prefer a server that
 * was not drained, then the zone with the fewest replicas of the group, then
 * the server with the fewest replicas.
 */
int plan_choose(const struct plan *, uint32_t has, int from);
/* Do the same for a copy of a group, among the servers on which it fits. */
int plan_choose_for(
    const struct plan *, const struct plan_group *, uint32_t has, int from);
/* Return a usable server whose replica has no vote, or PLAN_NOWHERE. */
int plan_find_learner(const struct plan *, const struct replica_set *);
/*
 * Find the next move that improves the placement: first by the rule of
 * plan_choose(), then by the numbers of replicas.  Return its group, or NULL.
 */
struct plan_group *plan_improve(const struct plan *, int *from, int *to);

#endif
