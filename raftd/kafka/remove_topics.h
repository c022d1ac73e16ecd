/*
 * remove_topics.h - remove deleted topics from their stream groups.
 *
 * To delete a topic, a request deletes the record of the topic.  The same
 * transaction writes a removal note, which is a key (own_keys.h), for each
 * group that has partitions of the topic.  The leader of the group removes the
 * partitions, and then deletes the note.  Until all notes are removed, no topic
 * with this name can be created.
 */
#ifndef RAFTD_KAFKA_REMOVE_TOPICS_H
#define RAFTD_KAFKA_REMOVE_TOPICS_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/wire/mp.h"
#include "raftd/kafka/own_calls.h"

#define REMOVAL_NAME_MAX 256

/* State of the removal.  Topics are removed one at a time. */
struct removal {
	uint32_t group;
	uint8_t topic[REMOVAL_NAME_MAX];
	size_t len;
	unsigned not_found; /* number of times that the group was not found */
	struct own_call call;
};

struct partition_record;

/*
 * Write the notes for a topic as operations of a transaction: one for each
 * stream group of the topic, and one that changes OWN_KEYS_REMOVALS.
 */
void removal_put_notes(
    struct mp_buf *, struct mp_span topic, const struct partition_record *);
/* Process a note.  `name` is GROUP/TOPIC. */
void removal_handle_note(struct kafka *, struct mp_span name);

#endif
