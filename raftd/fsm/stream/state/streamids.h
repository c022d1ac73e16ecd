/*
 * streamids.h - refuse commands that were meant for an earlier topic with the
 * same name.
 *
 * A command can give the ID of its topic.  The client chooses the IDs, because
 * a topic can span several groups.  A later topic with the same name must have
 * a higher ID (raftd/kafka/topics/partition_cache.h).
 *
 * For each name, the group stores the lowest ID that is still valid.
 * stream.create raises it to the ID of the new topic.  stream.delete and
 * stream.reset raise it past the ID of the deleted topic, so they take effect
 * only once.  A command without an ID is not checked, and neither is a name for
 * which no ID is stored.  A read can give an ID, too.
 *
 * A name stays while the group has a topic with this name.  Otherwise it stays
 * for STREAM_IDLE_MS, or less if the group needs room for other names.
 *
 * Invariant: the names are sorted.
 */
#ifndef RAFTD_FSM_STREAM_STATE_STREAMIDS_H
#define RAFTD_FSM_STREAM_STATE_STREAMIDS_H

#include "raftd/fsm/stream/stream.h"

/* At most half of the names can belong to topics of the group. */
#define STREAM_NAMES_MAX (2 * STREAM_PARTS_MAX)

struct stream_args;
struct stream_input;

struct stream_name {
	uint64_t id_min;
	uint64_t stamp; /* time of the last change of id_min */
	uint32_t len;
	uint8_t name[];
};

/*
 * Return true if a command, or one of its positions, has the ID of a deleted
 * topic.  Set *topic to the name of this topic.
 */
bool streamids_is_late(
    const struct fsm *, const struct stream_args *, struct mp_span *topic);
/* Set the error for such a request, and return its status. */
enum wire_status streamids_refuse(struct mp_span topic, struct wire_error *);
/*
 * Store the ID of stream.create, stream.delete or stream.reset.  Return 0 or
 * -ENOMEM.
 */
int streamids_store(struct fsm *, const struct stream_args *);
/* Forget the names that have no topic, and did not change for `age_ms`. */
void streamids_purge(struct fsm *, uint64_t age_ms);
/* Forget all names. */
void streamids_reset(struct fsm *);

/* Write or read the names in the saved form. */
void streamids_save(struct mp_buf *, const struct fsm *);
void streamids_load(struct stream_input *, struct fsm *);

#endif
