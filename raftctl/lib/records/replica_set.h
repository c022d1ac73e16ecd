/*
 * replica_set.h - the record of a group's replicas in the store of group 1.
 *
 * The key is REGISTRY_PREFIX, the group's number and REGISTRY_PLACE_SUFFIX.
 * The record has three writers, and each of them compares its revision:
 *
 *	raftctl			adds and cancels moves
 *	the leader of group 1	adds the moves that a group needs, and begins
 *				the first one
 *	the group's leader	carries that move out, and reports the members
 *
 * The group's own log remains the truth about its members.  The record of group
 * 1 has only moves, each of which replaces a server.
 *
 * The value is a MessagePack map, see replica_set.c.
 */
#ifndef RAFTCTL_LIB_RECORDS_REPLICA_SET_H
#define RAFTCTL_LIB_RECORDS_REPLICA_SET_H

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/wire.h"

#define REPLICA_MOVES_MAX 16
#define REPLICA_ZONE_MAX 32 /* includes the NUL */
#define REPLICA_CLUSTER_LEN 16
#define REPLICA_FORMERS_MAX 16
#define REPLICA_KEY_MAX 32 /* includes the NUL */

struct replica_place {
	uint64_t member;
	uint64_t server; /* 0: unknown */
	bool is_voter;	 /* or will become one by itself */
	bool is_lost;	 /* silent, and its server has left the cluster */
	bool is_down;	 /* silent or in doubt, although its server runs */
	bool is_unasked; /* the cluster has added it by itself */
	bool is_gone;	 /* silent for the time of rebuild-after */
	bool is_guest;	 /* rebuilt on a drained server, which stays drained */
};

struct replica_move {
	uint64_t from; /* server; 0: add a replica */
	uint64_t to;   /* server; 0: the planner chooses */
	bool is_unasked, is_cancelled;
	bool is_replacing; /* it lasts as long as the move of group 1 */
	/* The other fields are set when the move begins. */
	uint64_t old_member, new_member; /* one of them can be 0 */
	bool is_learner;		 /* the new member gets no vote */
	uint64_t begun_ms;		 /* replicated time */
	/* of the new member */
	char address[REGISTRY_ADDRESS_MAX], zone[REPLICA_ZONE_MAX];
	uint64_t priority;
	bool takes_any;	  /* from the start: `to` may change for lack of room */
	bool has_replica; /* the new member is older than the move: no copy */
	bool spreads;	  /* from the start: it only improves the places */
	bool is_guest;	  /* the new member will be, see struct replica_place */
};

struct replica_set {
	uint32_t group; /* from the key */
	uint64_t rev;	/* of the key; 0: it does not exist */
	uint64_t born;	/* as in the registry */
	uint64_t wanted;
	bool has_shrunk; /* it once had more voters than in a later report */
	/* No command has named a server for it.  A program of an earlier
	 * release drops this flag, so the replicas then stay. */
	bool is_unnamed;
	/* The last report: the cluster ID of group 1 at that time, that of the
	 * group and those from before its recoveries, and the index of its
	 * configuration.  Before the first report, the index is 0. */
	uint8_t cluster[REPLICA_CLUSTER_LEN], history[REPLICA_CLUSTER_LEN];
	uint8_t former[REPLICA_FORMERS_MAX][REPLICA_CLUSTER_LEN];
	unsigned formers;
	uint64_t index;
	struct replica_place replica[REGISTRY_MEMBERS_MAX];
	unsigned count;
	struct replica_move move[REPLICA_MOVES_MAX];
	unsigned moves;
	/* Bit ID % 64 of each server that has refused a replica. */
	uint64_t refusers;
	uint64_t lead;		 /* server that leads after the moves, or 0 */
	struct wire_error error; /* what delays the next move, or WIRE_OK */
	/* The next fields are 0 again after the last move has succeeded. */
	uint64_t bytes;	       /* of the leader's files; 0: unknown */
	uint64_t withdrawals;  /* copies that were deleted for lack of room */
	uint64_t withdrawn_ms; /* when the cluster last gave up a copy */
};

static inline uint64_t
replica_set_refuser_bit(uint64_t server)
{
	return UINT64_C(1) << server % 64;
}

static inline bool
replica_move_is_begun(const struct replica_move *m)
{
	return m->old_member != 0 || m->new_member != 0;
}

/* Return the length of the key. */
size_t replica_set_key(uint32_t group, char key[REPLICA_KEY_MAX]);
/* Return the group to which the key of a record belongs, or 0. */
uint32_t replica_set_group(struct mp_span key);
/* Return 0 or -EBADMSG.  The fields `group` and `rev` become 0. */
int replica_set_read(struct mp_span value, struct replica_set *);
void replica_set_put(struct mp_buf *, const struct replica_set *);
/* Append a comparison of the revision, or a put, to a transaction. */
void replica_set_put_if(struct mp_buf *, const struct replica_set *);
void replica_set_put_then(struct mp_buf *, const struct replica_set *);

/* Return a replica, or NULL. */
const struct replica_place *replica_set_find_member(
    const struct replica_set *, uint64_t member);
const struct replica_place *replica_set_find_server(
    const struct replica_set *, uint64_t server);
/* Return true if the group had this cluster ID before a recovery. */
bool replica_set_had_history(
    const struct replica_set *, const uint8_t *cluster);
/* Return the number of voters that are not lost. */
unsigned replica_set_count_voters(const struct replica_set *);
/* Return the first move that leaves a server and is not cancelled, or NULL. */
const struct replica_move *replica_set_find_leaving(
    const struct replica_set *, uint64_t server);
void replica_set_drop_move(struct replica_set *, unsigned at);

#endif
