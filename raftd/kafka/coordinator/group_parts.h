/*
 * group_parts.h - the parts of consumer_group.c that group_heartbeat.c shares.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_GROUP_PARTS_H
#define RAFTD_KAFKA_COORDINATOR_GROUP_PARTS_H

#include "raftd/kafka/coordinator/consumer_group.h"

#define GROUPS_BUCKETS 1024

struct consumer_groups {
	const struct consumer_groups_events *events;
	const struct topic_catalog *catalog; /* or NULL */
	LIST_HEAD(, group) bucket[GROUPS_BUCKETS];
	TAILQ_HEAD(, group) list;
	unsigned count;
	size_t bytes;
	int32_t floor;
};

/* Replace the bytes of a buffer, and count them for GROUPS_BYTES_MAX. */
void groups_set_buf(struct consumer_groups *, struct mp_buf *, struct mp_span);
/* Return the group even if it is empty, or NULL. */
struct group *groups_find_any(
    const struct consumer_groups *, struct mp_span id);
struct group *groups_add(struct consumer_groups *, struct mp_span id);
void groups_set_empty(struct group *);
struct member *groups_find_member(const struct group *, struct mp_span id);
struct member *groups_find_instance(const struct group *, struct mp_span);
struct member *groups_add_member(
    struct consumer_groups *, struct group *, struct mp_span id);
void groups_remove_member(
    struct consumer_groups *, struct group *, struct member *, uint64_t now_ms);
enum kafka_error groups_check_join(
    const struct consumer_groups *, const struct group *, const struct join *);
/* Copy the settings to the member.  Return true if its protocols changed. */
bool groups_update_member(
    struct consumer_groups *, struct member *, const struct join *);
/* Give a static member the ID of its successor. */
void groups_fence_instance(
    struct consumer_groups *, struct member *, struct mp_span new_id);
/* Encode the assignment of a classic member, for its next SyncGroup. */
bool groups_set_assignment(
    struct consumer_groups *, struct group *, struct member *);
/* Give the member a new epoch. */
void groups_raise_epoch(struct group *, struct member *);
/* Respond to the classic members that wait for GROUP_SERVER_ASSIGNS. */
void groups_answer_joins(
    struct consumer_groups *, struct group *, uint64_t now_ms);

#endif
