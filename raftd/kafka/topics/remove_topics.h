/*
 * remove_topics.h - remove deleted topics from their stream groups.
 *
 * To delete a topic, a request deletes the record of the topic.  The same
 * transaction writes a removal note, which is a key (own_keys.h), for each
 * group that has partitions of the topic.  The leader of the group removes the
 * partitions, and then deletes the note.  Until all notes are removed, no topic
 * with this name can be created.
 *
 * Any stream group can have committed offsets of the topic.  The other groups
 * therefore get a note, too.  Its value is REMOVAL_OFFSETS, and their leaders
 * remove only the offsets.
 *
 * A former leader can process a note long after its deletion.  The revision of
 * the note is higher than the ID of the deleted topic, and lower than that of
 * its successor (partition_cache.h).  The leader sends this revision as the
 * topic's ID, so the group never removes a successor.
 */
#ifndef RAFTD_KAFKA_TOPICS_REMOVE_TOPICS_H
#define RAFTD_KAFKA_TOPICS_REMOVE_TOPICS_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/cluster/own_calls.h"

#define REMOVAL_NAME_MAX 272  /* a group number, a slash and a topic */
#define REMOVAL_NOTES_MAX 512 /* further notes wait for the next round */
#define REMOVAL_CALLS_MAX 32  /* notes that are processed in parallel */

struct queued_note {
	struct own_call call; /* first member, for the callbacks */
	uint32_t group;
	uint64_t rev;
	bool has_only_offsets;
	bool is_orphan;			/* its group was deleted */
	uint8_t name[REMOVAL_NAME_MAX]; /* GROUP/TOPIC */
	size_t len, topic_at;
};

/*
 * The removal works in rounds.  A round accepts notes in ascending order, so
 * repeated polls add no note twice.  The round ends when no call is open.
 */
struct removal {
	struct queued_note note[REMOVAL_NOTES_MAX];
	unsigned notes, started, calls;
	bool has_failed; /* start no further note in this round */
	/* an unknown group that has a note, or 0, and since when */
	uint32_t missing;
	uint64_t missing_ns;
};

struct partition_record;

/*
 * Write the operations of the transaction that deletes a topic: delete its
 * record, write the notes, and change OWN_KEYS_REMOVALS.
 */
void removal_put_operations(struct mp_buf *, const struct kafka *,
    struct mp_span topic, const struct partition_record *);
/*
 * Begin a transaction that fails while a topic with this name has a note.  The
 * caller adds `more` comparisons.
 */
void removal_begin_if_done(
    struct mp_buf *, const struct kafka *, struct mp_span topic, uint32_t more);
/*
 * Process a note.  `name` is GROUP/TOPIC.  Return false if this poll can skip
 * the later notes of the group.
 */
bool removal_handle_note(
    struct kafka *, struct mp_span name, struct mp_span value, uint64_t rev);

#endif
