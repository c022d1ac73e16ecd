/*
 * consumer_group.h - consumer groups: their members, and the rebalancing of
 * partitions.
 *
 * The members of a group share its partitions.  When a member joins or leaves,
 * all members join again (JoinGroup).  One of them, the leader, gets the list
 * of members and assigns the partitions.  Then each member fetches its
 * assignment (SyncGroup):
 *
 *	state		ends when				next state
 *	EMPTY		a member joins				PREPARING
 *	PREPARING	all have joined, or timeout		COMPLETING
 *	COMPLETING	the leader's assignments are stored	STABLE
 *	STABLE		a member joins, changes or leaves	PREPARING
 *
 * While a member uses the protocol of KIP-848 (group_heartbeat.h), the group is
 * in the state SERVER_ASSIGNS (partition_owners.h).  Its classic members then
 * join one by one when their partitions must change, and none of them leads.
 * When only classic members are left, the group continues with PREPARING.
 *
 * The caller stores a group when it becomes STABLE or EMPTY, and after each
 * change in SERVER_ASSIGNS.  The next coordinator restores it (coordinator.h).
 *
 * A member ID can join only once.  A removed member must get UNKNOWN_MEMBER,
 * because only this error makes it give up its partitions and positions.
 *
 * Generations never go back, because assignors trust the member with the higher
 * one.  A new group starts above a number called the floor.  An empty group is
 * kept until the caller has raised the floor to the group's generation, unless
 * the number of groups is close to GROUPS_MAX.
 *
 * This module uses no clock and no socket.
 * A waiter is an opaque pointer that identifies a request of the caller.
 * Each waiter gets one response, unless the caller removes it with
 * consumer_groups_remove_waiter().  The functions in struct
 * consumer_groups_events must not call functions of this module.
 *
 * Limits: GROUPS_MEMBERS_MAX members per group, GROUPS_MAX groups, and
 * GROUPS_BYTES_MAX bytes for the data of all members.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_CONSUMER_GROUP_H
#define RAFTD_KAFKA_COORDINATOR_CONSUMER_GROUP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/wire/fixed_tables.h"
#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/coordinator/group_settings.h"
#include "raftd/kafka/protocol/kafka_errors.h"

#define GROUPS_MEMBERS_MAX 1000
#define GROUPS_MAX 10000
#define GROUPS_BYTES_MAX (256u << 20)
#define GROUPS_ID_MAX 256
#define GROUPS_NAME_MAX 255 /* raftd stores no longer name of a reader */
/* The limit leaves new groups enough generations. */
#define GROUPS_FLOOR_MAX (INT32_MAX / 4)
#define GROUPS_SESSION_MS_MIN 1000
#define GROUPS_SESSION_MS_MAX 1800000
/*
 * Delay of the first rebalance of an empty group.  Consumers that start at the
 * same time then need only one rebalance.
 */
#define GROUPS_INITIAL_DELAY_MS 500
/*
 * Extra time for the first request of a restored member.  Some clients need
 * their whole session timeout to notice that their coordinator hangs.
 */
#define GROUPS_RESTORE_MS 10000
/*
 * Limits for the search of topics, in the units of topic_pattern.h.  All groups
 * share the budget of a tick.  Its own requests keep a group from starving.
 */
#define GROUPS_REQUEST_BUDGET 100
#define GROUPS_TICK_BUDGET 1000
/*
 * In SERVER_ASSIGNS, each change of a member rewrites the whole group.  After a
 * write, a group therefore collects changes for one tick per this many members.
 * Members that join in a row gain nothing from that, see choose_pause().
 */
#define GROUPS_MEMBERS_PER_PAUSE 200
#define GROUPS_CONSUMER "consumer" /* the type of groups that read topics */

struct topic_catalog;

enum group_state {
	GROUP_EMPTY,
	GROUP_PREPARING,
	GROUP_COMPLETING,
	GROUP_STABLE,
	GROUP_SERVER_ASSIGNS
};

struct member {
	struct mp_buf id, instance; /* member ID, and group.instance.id or "" */
	struct mp_buf client, host; /* client ID and address of the program */
	struct mp_buf who;	    /* see member_who() */
	bool has_who;
	/* Raw list from the JoinGroup request: protocol names, each followed by
	 * metadata for the leader. */
	struct mp_buf protocols;
	int32_t protocol_count;
	struct mp_buf assignment;
	uint64_t session_ms, rebalance_ms;
	uint64_t heartbeat_ms;
	bool is_restored;	 /* no request has arrived since the restore */
	void *joining, *syncing; /* waiters, or NULL */
	/* The member's own generation, from SERVER_ASSIGNS until the next
	 * generation of the whole group, or 0; and its value before. */
	int32_t epoch, previous_epoch;
	bool is_kip848;
	bool is_away; /* see EPOCH_AWAY */
	struct mp_buf pattern, rack;
	/* for partition_owners.h: */
	struct subscription *subscription;
	uint64_t changed;	/* number of its last change */
	uint64_t revoke_end_ms; /* deadline for its revoked partitions, or 0 */
	bool was_asked_to_report; /* during this revocation */
	unsigned number; /* temporary position in the list of members */
	TAILQ_ENTRY(member) link;
};

/* A member ID that was sent with MEMBER_ID_REQUIRED, and has not joined yet. */
struct pending_member {
	struct mp_buf id;
	uint64_t end_ms;
	TAILQ_ENTRY(pending_member) link;
};

struct group {
	struct mp_buf id, type;
	struct mp_buf protocol; /* "" before the members agree on one */
	enum group_state state;
	int32_t generation;
	struct member *leader;
	struct owners *owners; /* only in SERVER_ASSIGNS */
	TAILQ_HEAD(member_list, member) members;
	unsigned count;
	TAILQ_HEAD(, pending_member) pending; /* oldest first */
	unsigned pending_count;
	/* Time when the current wait ends.  PREPARING: the group waits for all
	 * members.  COMPLETING: the group waits for the leader. */
	uint64_t end_ms;
	bool was_empty;	  /* PREPARING: the group was empty before */
	bool is_assigned; /* the leader has sent the current assignments */
	bool is_unstored; /* the stored copy of the group is outdated */
	bool
	    is_storing; /* a write is open, see consumer_groups_begin_store() */
	enum kafka_error refusal; /* of commits, after a refused write */
	bool is_kept; /* stored and kept even if empty, for its generation */
	struct group_settings settings; /* as of the last heartbeat */
	/* ID of the last DescribeGroups response that included this group */
	uint64_t list_id;
	LIST_ENTRY(group) bucket;
	TAILQ_ENTRY(group) link;
};

struct join {
	struct mp_span group, member, instance, type, client, host;
	struct mp_span who;    /* see member_who() */
	struct mp_span new_id; /* member ID to use if the client has none */
	bool needs_id;	       /* the client must join again with the new ID */
	bool can_skip_assignment;
	struct mp_span protocols;
	int32_t protocol_count;
	uint64_t session_ms, rebalance_ms;
	bool is_kip848;
	struct mp_span pattern, rack;	/* only with is_kip848 */
	struct group_settings settings; /* likewise */
};

struct consumer_groups_events {
	/* Report the result of a JoinGroup request.  After an error, the member
	 * is NULL.  After MEMBER_ID_REQUIRED, the client must use the new ID.
	 * `leader` is the member ID of the leader.  If the group is stable,
	 * the leader must not assign partitions. */
	void (*joined)(void *waiter, enum kafka_error, const struct group *,
	    const struct member *, struct mp_span leader);
	void (*synced)(
	    void *waiter, enum kafka_error, struct mp_span assignment);
};

struct consumer_groups;

/* Create an empty set of groups.  Return NULL if out of memory. */
struct consumer_groups *consumer_groups_new(
    const struct consumer_groups_events *);
/* Free all groups, without a response to their waiters. */
void consumer_groups_free(struct consumer_groups *);
void consumer_groups_add_tables(
    const struct consumer_groups *, struct fixed_tables *);
/* Count each group for the user of its first member. */
struct gateway_users;
void consumer_groups_add_users(
    const struct consumer_groups *, struct gateway_users *);

/* Set the topics for SERVER_ASSIGNS.  The catalog must stay valid. */
void consumer_groups_use_catalog(
    struct consumer_groups *, const struct topic_catalog *);

void consumer_groups_join(struct consumer_groups *, const struct join *,
    void *waiter, uint64_t now_ms);
/*
 * Fetch the assignment of a member.  If the member is the leader, `assignments`
 * contains the assignments of all members, in the format of SyncGroup: member
 * IDs, each followed by bytes.  The response waits until the group is stored.
 */
void consumer_groups_sync(struct consumer_groups *, struct mp_span group,
    struct mp_span member, struct mp_span instance, int32_t generation,
    struct mp_span assignments, int32_t count, void *waiter, uint64_t now_ms);
enum kafka_error consumer_groups_heartbeat(struct consumer_groups *,
    struct mp_span group, struct mp_span member, struct mp_span instance,
    int32_t generation, uint64_t now_ms);
/*
 * Remove a member.  If the member ID is empty, find the member by its instance
 * ID.
 */
enum kafka_error consumer_groups_leave(struct consumer_groups *,
    struct mp_span group, struct mp_span member, struct mp_span instance,
    uint64_t now_ms);
/*
 * Check whether this member may commit offsets.  A client without a generation
 * may commit while the group has no members.  In SERVER_ASSIGNS, the caller
 * must also check each partition with owners_may_commit().
 */
enum kafka_error consumer_groups_check_commit(struct consumer_groups *,
    struct mp_span group, struct mp_span member, struct mp_span instance,
    int32_t generation, uint64_t now_ms);
/*
 * Remove a waiter whose client has disconnected.  The member remains until its
 * session expires.
 */
void consumer_groups_remove_waiter(struct consumer_groups *, void *waiter);
/* Process timeouts.  The caller must do this about every 100 ms. */
void consumer_groups_tick(struct consumer_groups *, uint64_t now_ms);
/*
 * Remove all groups for which is_coordinator() returns false, because another
 * server coordinates them now.  Their waiters get NOT_COORDINATOR.
 */
void consumer_groups_remove_moved(struct consumer_groups *,
    bool (*is_coordinator)(const void *ctx, struct mp_span group),
    const void *ctx);

/*
 * Return the group if it must be stored now, else NULL.  The group can be
 * empty.  The caller must call consumer_groups_end_store() when the write has
 * ended.
 */
const struct group *consumer_groups_begin_store(
    struct consumer_groups *, struct mp_span group);

enum store_result {
	STORE_DONE,
	STORE_FAILED,
	/* The write had no effect, but a later commit could succeed.  Members
	 * may not commit until the next write, because the next coordinator
	 * would let the members of the stored generation commit, too. */
	STORE_REFUSED,
	STORE_NO_ROOM, /* the same, because there are too many groups */
};

/*
 * Send the assignments of the given generation to the waiting members.  Do so
 * even if the write has failed, because consumers must be able to read from a
 * full disk.  In that case, consumer_groups_begin_store() returns the group
 * again.
 */
void consumer_groups_end_store(struct consumer_groups *, struct mp_span group,
    int32_t generation, enum store_result);
/*
 * Discard the assignments of the given generation, unless the members already
 * have them.  In both cases, the waiting members get NOT_COORDINATOR.
 * The next coordinator may give the same partitions to other members.
 */
void consumer_groups_discard_assignments(struct consumer_groups *,
    struct mp_span group, int32_t generation, uint64_t now_ms);

/* Return the floor that the empty groups need, or 0 if it is high enough. */
int32_t consumer_groups_wanted_floor(const struct consumer_groups *);
/* Set the floor after it was stored.  Ignore a lower value. */
void consumer_groups_raise_floor(struct consumer_groups *, int32_t floor);

/* The stored state of a group, apart from its members. */
struct stored_group {
	struct mp_span id, type, protocol, leader;
	int32_t generation;
	bool server_assigns;
};

/*
 * Restore a stable group, and then each of its members.  A group that gets no
 * members is stored again as empty.  Do nothing if the group exists, a limit is
 * reached, or memory runs out; the functions then return NULL.
 */
struct group *consumer_groups_restore(
    struct consumer_groups *, const struct stored_group *);
struct member *consumer_groups_restore_member(struct consumer_groups *,
    struct group *, const struct stored_group *, const struct join *,
    struct mp_span assignment, uint64_t now_ms);

/* Return the group, or NULL if it has no members. */
const struct group *consumer_groups_find(
    const struct consumer_groups *, struct mp_span group);
/*
 * Like consumer_groups_find(), but also return NULL if the response identified
 * by list_id already contains the group.  A response thus describes each group
 * only once.
 */
const struct group *consumer_groups_find_unlisted(
    struct consumer_groups *, struct mp_span group, uint64_t list_id);
const struct group *consumer_groups_first(const struct consumer_groups *);
/* Return the member, or NULL.  The group can be NULL. */
const struct member *consumer_groups_member(
    const struct group *, struct mp_span id);
/* Return the member's protocol; in SERVER_ASSIGNS, the one that it prefers. */
struct mp_span member_protocol(const struct group *, const struct member *);
/* Return the metadata of a member for that protocol. */
struct mp_span member_metadata(const struct group *, const struct member *);
/* Return the rest of a consumer's metadata, from its owned partitions on. */
struct mp_span member_owned(const struct group *, const struct member *);

static inline int32_t
member_generation(const struct group *g, const struct member *m)
{
	return g->owners != NULL ? m->epoch : g->generation;
}

static inline struct mp_span
consumer_groups_text(const struct mp_buf *b)
{
	return mp_span(b->data == NULL ? (const uint8_t *)"" : b->data, b->len);
}

/* Return group.instance.id.  The pointer is NULL if the member has none. */
static inline struct mp_span
member_instance(const struct member *m)
{
	return m->instance.len > 0 ? consumer_groups_text(&m->instance)
				   : mp_span(NULL, 0);
}

/*
 * Return the name of the client, as in raftd.access(5).  The pointer is NULL if
 * the member was restored from a record without this name.
 */
static inline struct mp_span
member_who(const struct member *m)
{
	return m->has_who ? consumer_groups_text(&m->who) : mp_span(NULL, 0);
}

#endif
