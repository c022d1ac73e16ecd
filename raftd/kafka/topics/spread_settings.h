/*
 * spread_settings.h - pass changed settings of a topic to its stream groups.
 *
 * The transaction that changes a topic's record also writes these keys:
 *
 *	raftkit/kafka/settings			all servers check their cache
 *	raftkit/kafka/settings/GROUP/TOPIC	a note for each of its groups
 *
 * The leader of a group sees the note, copies the settings from the record to
 * the group, and deletes the note.  A change therefore takes effect even if
 * servers fail meanwhile.  The revision of the record is the version of the
 * settings, so a late copy cannot overwrite a newer one.
 */
#ifndef RAFTD_KAFKA_TOPICS_SPREAD_SETTINGS_H
#define RAFTD_KAFKA_TOPICS_SPREAD_SETTINGS_H

#include "raftctl/lib/kafka/topic_settings.h"
#include "raftd/kafka/cluster/own_calls.h"
#include "raftd/kafka/cluster/own_keys.h"

/* The note that is being processed. */
struct settings_note {
	struct own_call call;
	uint32_t group;
	uint64_t rev;
	uint8_t topic[255];
	size_t len;
	/* from the topic's record */
	struct settings_draft draft;
	uint64_t version, id;
	/* For a while after a refusal, only the notes after this one count. */
	struct own_key refused;
	uint64_t refused_until_ns;
};

/*
 * Process a note.  `name` is GROUP/TOPIC.  Return false if this poll can skip
 * the later notes of the group.
 */
bool settings_handle_note(struct kafka *, struct mp_span name, uint64_t rev);

#endif
