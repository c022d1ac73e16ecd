/*
 * topic_ids.h - the IDs by which Kafka clients name topics.
 *
 * Clients see an ID of 16 bytes, called the UUID here.  Its first half is the
 * topic's own ID (partition_cache.h).  The second half is a hash of this ID and
 * the name, so the UUID of a topic in another cluster matches no other name.
 * Nothing is stored, and clients rely on these values: never change the hash.
 *
 * An index maps UUIDs to names.  It is filled from the local replica of the
 * first group when a request has a UUID that is newer than the index.  The
 * first update lists all topics, and later updates read only the changes.  The
 * index also keeps deleted topics, so it only proposes a name.  A handler then
 * looks up this name as usual, which checks the client's right.
 * partitions_check() and topics_get() refuse a topic with another ID.
 *
 * A response must not contain the name unless the client has the right.
 */
#ifndef RAFTD_KAFKA_TOPICS_TOPIC_IDS_H
#define RAFTD_KAFKA_TOPICS_TOPIC_IDS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/cluster/own_calls.h"

struct request;

struct topic_index {
	void *root; /* for tsearch(3) */
	size_t count;
	size_t listed; /* `count` after the last complete list */
	/* All topics that existed at this revision are in the index. */
	uint64_t rev;
	uint64_t list_rev; /* of the first page of the current list */
	uint64_t updates;  /* number of updates that have ended */
	bool has_failed;   /* the last update has failed */
	struct own_call call;
};

/* Write the UUID of the topic with this name and ID, or zeros if `id` is 0. */
void topic_uuid_put(struct mp_buf *, struct mp_span name, uint64_t id);
/* Return the ID in a UUID. */
uint64_t topic_uuid_id(const uint8_t *uuid);
/* Return true if all bytes are 0, which means that the request has no UUID. */
bool topic_uuid_is_null(const uint8_t *uuid);

/*
 * Return the name for a UUID if it is in the index now, or else {NULL, 0}.  The
 * name belongs to the request.
 */
struct mp_span topic_ids_find(struct request *, const uint8_t *uuid);
/*
 * Set the name of each part that has a UUID, but no name and no error.  If that
 * is not possible, set the error UNKNOWN_TOPIC_ID, or a temporary error.  Then
 * call next(), possibly before this function returns.
 */
void topic_ids_resolve(struct request *, void (*next)(struct request *));
void topic_ids_close(struct topic_index *);

#endif
