/*
 * show_readers.h - the readers of a topic and their lag, for `topic show`.
 *
 * A failure leaves the list incomplete, but does not fail the command.
 */
#ifndef RAFTCTL_COMMAND_READERS_SHOW_READERS_H
#define RAFTCTL_COMMAND_READERS_SHOW_READERS_H

#include "raftctl/cli/cli.h"
#include "raftctl/lib/kafka/topic_calls.h"

/* Set `cli`, and zero the rest. */
struct shown_readers {
	const struct cli *cli;
	struct shown_reader *reader;
	size_t count, cap;
	/* In a key-value group: the entries so far, and the readers whose
	 * positions are before the last of them. */
	uint64_t entries;
	size_t passed;
	bool is_incomplete;
};

/*
 * Add the readers of a topic in stream groups.  The caller has described the
 * topic in all its groups, except for those that have failed.  A Kafka topic
 * has a `record`, and any other has its readers `only` in its own group.
 */
void readers_add_streams(struct shown_readers *, struct topic_cluster *,
    struct mp_span topic, const struct topic_record *record,
    const struct topic_group *only, const uint32_t *failed, size_t failures);
/* Return true if a key-value group says that it would not list the readers. */
bool readers_are_denied(
    struct topic_cluster *, struct topic_group *, struct mp_span topic);
/*
 * Add a reader of a key-value group.  This is a key_topic_cb.  Then pass the ID
 * of each entry to readers_count_entry(), in ascending order.
 */
bool readers_add_key_cb(struct mp_span name, struct mp_span id, void *readers);
void readers_count_entry(struct shown_readers *, struct mp_span id);
/* Note the result of a call for readers, and print an unexpected error. */
void readers_check(
    struct shown_readers *, const struct topic_cluster *, enum wire_status);

/* Add the readers to the record of the topic. */
void readers_set_fields(struct shown_readers *, json_t *topic);
/* Print them as text, after readers_set_fields(). */
void readers_print(const struct shown_readers *);
void readers_release(struct shown_readers *);

#endif
