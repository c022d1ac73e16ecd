/*
 * topic_catalog.h - a list of all topics, for consumer groups with server-side
 * assignment (KIP-848).
 *
 * The catalog follows the local replica of the first group, so it can be older
 * than the catalog of an earlier coordinator.  It is empty while no consumer
 * group needs it.
 *
 * An entry keeps its index until `era` changes, even if its topic is deleted.
 * A pattern therefore has to test only the names that were added since its last
 * search.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_TOPIC_CATALOG_H
#define RAFTD_KAFKA_COORDINATOR_TOPIC_CATALOG_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/records/partition_record.h"
#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/cluster/own_calls.h"

struct catalog_entry {
	struct mp_span name; /* must be first: it is the key */
	uint64_t id;	     /* see partition_cache.h; 0: deleted */
	struct partition_record layout;
	uint8_t text[];
};

struct topic_catalog {
	struct own_call call; /* first member, see on_topics() */
	struct catalog_entry **entry;
	uint32_t count, room, deleted;
	void *root; /* for tsearch(3) */
	/* The list is complete, and the access rules are up to date. */
	bool is_ready;
	uint64_t rev;	   /* all changes up to this revision are included */
	uint64_t list_rev; /* of the first page of the current list */
	uint64_t era;
	uint64_t version; /* grows when a topic or an access rule changes */
	uint64_t rules_version;
	uint64_t next_poll_ms;
	const struct kafka *kafka; /* NULL: all clients may read all topics */
};

/* Add or replace a topic.  Delete it if `id` is 0 or the record is invalid. */
bool catalog_set(struct topic_catalog *, struct mp_span name, uint64_t id,
    struct mp_span record);
/* Return the topic, or NULL if it does not exist. */
const struct catalog_entry *catalog_find(
    const struct topic_catalog *, struct mp_span name);
/* who.p is NULL if the member's client is unknown, see member_who(). */
bool catalog_allows(const struct topic_catalog *, struct mp_span who,
    const struct catalog_entry *);
/* Update the catalog.  Call this regularly while it is needed. */
void catalog_poll(struct topic_catalog *, struct kafka *, uint64_t now_ms);
/* Remove all entries.  The catalog can be used again. */
void catalog_reset(struct topic_catalog *);

#endif
