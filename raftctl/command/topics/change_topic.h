/*
 * change_topic.h - delete a topic of stream groups, or change its settings.
 *
 * Both changes begin with the transaction that raftd-kafka uses, which leaves a
 * note for each stream group (raftctl/lib/kafka/kafka_keys.h).  raftctl then
 * processes the notes itself, so it needs no running raftd-kafka.  After an
 * interruption, raftd-kafka or a repeated command processes the rest.
 *
 * Group 1 refuses the transaction if it shares a full disk with the records.
 * The stream groups are then changed first, which frees the disk.
 *
 * Errors are reported as in raftctl/lib/kafka/topic_calls.h.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_CHANGE_TOPIC_H
#define RAFTCTL_COMMAND_TOPICS_CHANGE_TOPIC_H

#include "raftctl/command/topics/find_topic.h"

struct setting_change {
	struct mp_span name;
	struct mp_span value; /* empty: restore the default */
};

/* Return the revision of the last removal.  Read it before find_topic(). */
enum wire_status read_removals(struct topic_cluster *, uint64_t *rev);
/* Complete the deletions of this name, and count their notes. */
enum wire_status finish_removal(
    struct topic_cluster *, struct mp_span topic, unsigned *notes);
enum wire_status remove_topic(
    struct topic_cluster *, struct found_topic *, uint64_t removals);
enum wire_status configure_topic(struct topic_cluster *, struct found_topic *,
    uint64_t removals, const struct setting_change *, unsigned count);

#endif
