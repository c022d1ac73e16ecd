/*
 * partition_cache.h - find the stream group of a partition, with a cache of the
 * records in the first group (partition_record.h).
 *
 * A topic is looked up when a request first names it, and then stays in the
 * cache, because a partition never moves to another group.  An entry is wrong
 * only after the topic was deleted.  The stream group then reports that the
 * partition does not exist, and partitions_check_reply() removes the entry.  A
 * server sends nothing to a group that it does not lead, so in that case it
 * reads the record again.  It also reads the record again after any topic was
 * deleted or got new settings (spread_settings.h).
 *
 * The ID of a topic is the revision that created its record.  It never changes,
 * is the same for all partitions, and is higher for a later topic with the same
 * name.  Each write to a stream group carries the ID, so that a late write
 * cannot change a later topic (raftd/fsm/stream/state/streamids.h).
 *
 * The record of a topic is written before the partitions are created in the
 * stream groups.  Before a server handles its first request for a topic, it
 * creates any missing partitions.  If one server fails midway, another server
 * therefore creates the rest.
 *
 * Some topics have no record, because they were created directly in a group, by
 * raftctl(1) or by a release that supported only one stream group.  The missing
 * record is created when a client names the topic.  In addition, the leader of
 * each group regularly searches for topics without a record.  It warns if the
 * record of that name belongs to a topic in other groups.  The same search
 * passes changed defaults to the records (topic_defaults.h).
 */
#ifndef RAFTD_KAFKA_TOPICS_PARTITION_CACHE_H
#define RAFTD_KAFKA_TOPICS_PARTITION_CACHE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/records/partition_record.h"
#include "raftd/kafka/cluster/own_calls.h"
#include "raftd/kafka/protocol/kafka_errors.h"

#define PARTITIONS_MAX 100000 /* largest number of topics in the cache */
#define PARTITIONS_BUCKETS 4096
#define PARTITIONS_REFUSALS 64
/*
 * The cache can be outdated when a request arrives.  A retry within this time
 * may therefore go to a later topic with the same name.
 */
#define PARTITIONS_SUCCESSOR_MS 1000
#define PARTITIONS_NO_ROUTE UINT8_MAX /* see partitions_route() */

struct client_reply;
struct part;
struct request;

struct topic {
	struct mp_buf name;
	struct mp_buf record;
	struct partition_record layout; /* parsed record */
	uint64_t rev;			/* revision of the record */
	uint64_t id;
	/* value of cluster_changes() when the record was last read */
	uint64_t checked;
	/* revision of the defaults that the leader's record agreed with */
	uint64_t defaults_rev;
	/* ID of the last Metadata response that included this topic */
	uint64_t list_id;
	/* is_created[i]: the group layout.group[i] has all of its partitions of
	 * this topic */
	bool is_created[PARTITION_GROUPS_MAX];
	/* Bit i: a warning has named cluster.streams[i], which has another
	 * topic with this name. */
	uint64_t warned_groups;
	LIST_ENTRY(topic) link;
};

struct partition_cache {
	LIST_HEAD(, topic) bucket[PARTITIONS_BUCKETS];
	unsigned count;
	/* Topics whose writes were refused, by a hash of their IDs. */
	struct refusal {
		uint64_t id, since_ns;
		bool is_reported;
	} refusal[PARTITIONS_REFUSALS];
	/* State of the search for topics that have no record. */
	struct adoption {
		uint64_t next_ns;
		unsigned at;	   /* index in the cluster's list of groups */
		uint32_t group;	   /* group that is searched */
		uint64_t removals; /* cluster.removals before the search */
		struct mp_buf after, record;
		/* The limits of the topic `after`, if it is unclassified. */
		uint64_t listed_ms, listed_bytes;
		struct own_call call;
	} adoption;
};

enum partitions_lookup {
	PARTITIONS_CACHED, /* use the cache, and create missing partitions */
	PARTITIONS_KNOWN,  /* use the cache, or else read from this server */
	PARTITIONS_LOCAL,  /* read from this server */
	PARTITIONS_LEADER, /* read from the leader of the first group */
};

/*
 * Look up the topics of a request, except for parts that already have an error.
 * Refuse a topic if the client lacks the right for it in all stream groups.
 * Call next() after all calls to raftd have returned.  Store errors in
 * part.error.  A missing topic is not an error.
 */
void partitions_look_up(
    struct request *, enum partitions_lookup, void (*next)(struct request *));
/*
 * Return a topic from the cache, or NULL.  The pointer is valid until the next
 * event.
 */
struct topic *partitions_find(const struct kafka *, struct mp_span topic);
/*
 * Return the topic of a part from the cache.  Return NULL if it is missing, or
 * if the part has the UUID of another topic with this name.
 */
struct topic *partitions_topic_of(const struct part *);
/* Return the error for a part whose topic does not exist. */
enum kafka_error partitions_missing_error(const struct part *);
/*
 * Check whether this server accepts requests for the partition, and store its
 * group and the ID of its topic in the part.  The caller must have called
 * partitions_look_up().
 */
enum kafka_error partitions_check(struct request *, struct part *);
/*
 * Find the partitions of a topic that can be read without partitions_look_up():
 * they exist, this server leads them, and the client has the right.  Return the
 * topic's layout, or NULL if there are no such partitions.  Set route[i] to the
 * index of layout->group[i] in cluster.streams, or to PARTITIONS_NO_ROUTE.
 * `uuid` is NULL if the request has the name.
 */
const struct partition_record *partitions_route(const struct request *,
    struct mp_span topic, const uint8_t *uuid,
    uint8_t route[PARTITION_GROUPS_MAX]);
/*
 * Process a reply about a partition: if the partition does not exist, remove
 * the topic from the cache.
 */
void partitions_check_reply(
    struct request *, const struct part *, const struct client_reply *);

/*
 * Add a record to the cache.  Return false if the record is invalid, or if out
 * of memory.
 */
bool partitions_add(struct kafka *, struct mp_span topic, struct mp_span record,
    uint64_t rev, uint64_t id);
void partitions_remove(struct kafka *, struct mp_span topic);
/*
 * Warn if a group keeps refusing the writes of a cached topic as absent.  In a
 * deletion, the record disappears first.  Call this before
 * partitions_check_reply().
 */
void partitions_note_write(
    struct kafka *, struct mp_span topic, const struct client_reply *);
/*
 * Create the missing partitions of a topic in all groups that have a replica on
 * this server.  Store any error in part.error.
 */
void partitions_create(struct request *, struct part *);

/*
 * Build the record for a topic whose partitions are all in `group`.  `topic` is
 * the map that describes the topic in a stream.topics reply.  Return false if
 * the topic cannot have a record, for example because it has no partitions.
 */
bool partitions_put_record(
    const struct mp_map *topic, uint32_t group, struct mp_buf *record);
/*
 * Write the transaction that stores this record.  The transaction fails if the
 * topic already has a record or a removal note, or if any topic was deleted
 * after revision `removals`.
 */
void partitions_put_adoption(struct mp_buf *, const struct kafka *,
    struct mp_span topic, const struct mp_buf *record, uint64_t removals);

/* Create records for topics that have none.  Called regularly. */
void partitions_adopt_topics(struct kafka *);
void partitions_close(struct kafka *);

#endif
