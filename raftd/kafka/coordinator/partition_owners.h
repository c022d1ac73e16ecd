/*
 * partition_owners.h - the partitions of a consumer group in the state
 * GROUP_SERVER_ASSIGNS, with their owners (KIP-848).
 *
 * Each partition has at most one owner, and only the owner can commit for it.
 * An assignor (assignors.h) chooses the target: the member that should own it.
 * A partition moves in three steps, each in a request of the member concerned:
 *
 *	1. The owner gets an assignment without it.  It is now revoked.
 *	2. The owner reports that it has stopped reading.  It is now free.
 *	3. The target becomes the owner, and gets a new epoch.
 *
 * A member learns about each step only after it is stored.  That write also
 * raises the fence (coordinator.h), which excludes the delayed commits of the
 * previous owner.  Targets are not stored, because the assignors keep a
 * balanced assignment.
 *
 * A deleted topic stays until its owners have taken the steps 1 and 2.  Only
 * then can a new topic of that name replace it.  Clients compare names, and
 * would otherwise keep their positions and skip records.
 *
 * The owners may have read the new topic meanwhile, but cannot commit, because
 * their positions can be those of the old one.  The group therefore remembers
 * the name, and starts the successor at offset 0 instead of auto.offset.reset.
 * Until the successor exists, the name is a topic without partitions.
 *
 * Epochs are taken from the group's generation, so a later owner has a higher
 * epoch.  Unlike in Kafka, a member keeps its epoch until it gains a partition.
 * A join thus fails no transaction of the other members.
 *
 * This module uses no clock and no socket.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_PARTITION_OWNERS_H
#define RAFTD_KAFKA_COORDINATOR_PARTITION_OWNERS_H

#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/coordinator/topic_catalog.h"

#define OWNERS_PARTITIONS_MAX 131072 /* of a group; bounds an assignor's time */
/* A name waits for its successor until this many other topics were deleted. */
#define OWNERS_DELETIONS_MAX 256
/* A member can have two subscriptions while it changes them. */
#define OWNERS_SUBSCRIPTIONS_MAX (GROUPS_MEMBERS_MAX + 1)

struct owned_partition {
	struct member *owner, *target; /* or NULL */
	int32_t epoch; /* the owner's, when it got the partition */
	bool is_revoked;
	bool is_reported; /* in the owner's current request */
};

struct owned_topic {
	struct mp_span name; /* must be first: it is the key */
	uint64_t id;	     /* 0: only a classic member has named the topic */
	struct owned_partition *partition;
	uint32_t count;
	bool is_deleted;
	uint64_t deletion; /* number of the name's last deletion; 0: none */
	/* one bit for the number of each subscription that includes it */
	uint64_t subscribers[OWNERS_SUBSCRIPTIONS_MAX / 64 + 1];
	uint8_t text[];
};

/* Members of the same client with the same topics share a subscription. */
struct subscription {
	unsigned number, members;
	struct mp_buf key; /* client, pattern and names */
	struct topic_pattern *pattern;
	uint64_t version; /* of the catalog, when its bits were set; 0: never */
	bool is_too_large; /* its topics exceed a limit */
	size_t bytes;
	TAILQ_ENTRY(subscription) link;
};

struct owners {
	struct owned_topic **topic; /* sorted by name */
	uint32_t topics, room, partitions;
	uint32_t deleted;   /* number of topics with is_deleted */
	uint64_t deletions; /* the last owned_topic.deletion */
	TAILQ_HEAD(, subscription) subscriptions; /* sorted by number */
	/* of the catalog, when all subscriptions were up to date, or 0 */
	uint64_t version;
	bool needs_targets;
	/* The number of the last change of a member, and of the last change
	 * that is in the open write, is stored, or may be sent to members. */
	uint64_t changed, storing, stored, released;
	unsigned pause; /* ticks until the next write may begin */
	/* consecutive writes for which exactly one member has waited */
	unsigned lone_writes;
	size_t *bytes; /* total for GROUPS_BYTES_MAX */
};

/* The format in which a request reports the partitions of its member. */
enum owned_format {
	OWNED_UNKNOWN,
	OWNED_BY_NAME, /* a list as in the metadata of a classic consumer */
	OWNED_BY_UUID, /* a list as in ConsumerGroupHeartbeat */
};

/* Return NULL if out of memory. */
struct owners *owners_new(size_t *bytes);
/* Free the owners of a group, and the subscriptions of its members. */
void owners_free(struct group *);
/* Find or add a topic, and let it grow.  Return NULL at a limit. */
struct owned_topic *owners_add_topic(
    struct owners *, struct mp_span name, uint64_t id, uint32_t partitions);
/* Return a topic, or NULL. */
const struct owned_topic *owners_find_topic(
    const struct owners *, struct mp_span name);
/* Remember that a topic of this name was deleted. */
void owners_add_deletion(struct owners *, struct mp_span name);
/* Return true if a missing offset means 0.  The group can be NULL. */
bool owners_starts_at_zero(const struct group *, struct mp_span topic);
bool owners_has_subscribers(const struct owned_topic *);

static inline bool
owners_is_subscribed(const struct owned_topic *t, const struct member *m)
{
	const struct subscription *s = m->subscription;

	return s != NULL &&
	       (t->subscribers[s->number / 64] >> s->number % 64 & 1) != 0;
}

/* Mark the group for storing, and make the member wait for that. */
void owners_note_change(struct group *, struct member *);
/* Apply the member's topics and pattern.  Return false if out of memory. */
bool owners_subscribe(struct group *, struct member *);
/* Free the partitions of a member, which remains their target. */
void owners_release_all(struct group *, struct member *);
void owners_remove_member(struct group *, struct member *);
/*
 * Make a classic member the owner of its assignment, or of the partitions that
 * it is still giving up.  Return false at a limit.
 */
bool owners_adopt(struct group *, struct member *, bool are_revoked);
/*
 * Bring the topics and the targets up to date, as far as the budget
 * (topic_pattern.h) allows.
 */
void owners_update(
    struct group *, const struct topic_catalog *, int64_t *budget);

/* Take the next steps for a member.  Return true if it gains a partition. */
bool owners_step(struct group *, struct member *, enum owned_format,
    struct mp_span owned, uint64_t now_ms);

enum member_progress {
	MEMBER_SETTLED,
	MEMBER_WAITS, /* for the assignor, or for another member */
	MEMBER_CAN_GAIN,
	MEMBER_MUST_GIVE,
};

enum member_progress owners_progress(
    const struct group *, const struct member *);
/* Return true if the member owns a partition of a deleted topic. */
bool owners_has_deleted(const struct owners *, const struct member *);
/* Return the state of the group as Kafka names it. */
const char *owners_state_name(const struct group *);
/*
 * Return true if the member has owned the partition since this epoch.  `id` is
 * that of the topic for which the offset would be stored, or 0 if unknown.
 */
bool owners_may_commit(const struct group *, const struct member *,
    int32_t epoch, struct mp_span topic, uint64_t id, int32_t partition);

/* Return true if the partition is in the member's assignment or target. */
static inline bool
owners_is_listed(
    const struct owned_partition *p, const struct member *m, bool is_target)
{
	return is_target ? p->target == m : p->owner == m && !p->is_revoked;
}

uint32_t owners_count_listed(
    const struct owned_topic *, const struct member *, bool is_target);
/* Write a member's assignment in the format of classic consumers. */
void owners_put_classic(
    struct mp_buf *, const struct group *, const struct member *);

#endif
