/*
 * topic_calls.h - blocking calls about topics, to all groups of a cluster.
 *
 * raftctl and raftsnap manage topics with these calls.  A topic can span
 * several groups, so there is one connection per group, opened at its first
 * call.
 *
 * A function that fails sets topic_cluster.error, and returns its status.
 * Spans and cursors in a result are valid until the next call.  A function that
 * takes parameters releases them.
 */
#ifndef RAFTCTL_LIB_KAFKA_TOPIC_CALLS_H
#define RAFTCTL_LIB_KAFKA_TOPIC_CALLS_H

#include <sys/queue.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/kafka/kafka_keys.h"
#include "raftctl/lib/wire/topic_part.h"

#define TOPIC_NAME_MAX 255 /* in a stream group */

/* Whether a stream group stores positions in the topic that was described. */
enum topic_readers {
	TOPIC_READERS_UNASKED,
	TOPIC_READERS_UNKNOWN, /* after an error, or from version 1.16 */
	TOPIC_READERS_NONE,
	TOPIC_READERS_SOME,
};

struct topic_group {
	uint32_t id;
	char name[REGISTRY_NAME_MAX + 1]; /* or the number, if it is unknown */
	bool is_streams;
	enum topic_readers readers;
	uint64_t replicas; /* set by topic_read_status() */
	uint64_t level;	   /* set by a listing of its topics; 0: unknown */
	struct client_sync *sync;
	STAILQ_ENTRY(topic_group) link;
};

struct topic_cluster {
	struct client_config config;
	uint32_t timeout_ms;		   /* of each call */
	STAILQ_HEAD(, topic_group) groups; /* without the removed ones */
	struct topic_group *first;	   /* group 1 */
	bool has_all_groups; /* the client may read the registry */
	struct client_answer answer;
	struct wire_error error;
};

/* A key of group 1. */
struct topic_key {
	uint64_t rev, create_rev; /* 0: the key does not exist */
	uint64_t store_rev;	  /* revision of the store at this read */
	struct mp_span value;
};

/* The record of a Kafka topic. */
struct topic_record {
	uint64_t rev, id; /* 0: no record */
	uint64_t store_rev;
	struct partition_record layout;
	struct mp_buf text;
};

/* A topic in one stream group. */
struct topic_listing {
	struct mp_span name; /* empty: no such topic */
	bool has_retention_ms;
	uint64_t retention_ms, retention_bytes;
	uint64_t restore; /* see raftd/fsm/stream/streamrestore.h */
	uint64_t skipped; /* offsets in the gaps between records */
	bool is_hidden;
	bool is_kafka; /* the group knows that a Kafka client has created it */
	/* It has its own age limit, and the group cannot tell its origin. */
	bool is_unclassified;
	uint32_t parts; /* that topic_next_part() has not read yet */
	struct mp_cur part;
};

/* A page of the topics of a stream group, and the group's limits. */
struct topic_page {
	uint64_t retention_ms, retention_bytes;
	uint64_t bytes; /* of the records that count for the size limit */
	uint64_t exempt_bytes; /* of the others */
	bool has_more;
	uint32_t left;
	struct mp_cur at;
};

/* Read the list of groups.  Close the cluster even after an error. */
enum wire_status topic_cluster_open(
    struct topic_cluster *, const struct client_config *, uint32_t timeout_ms);
void topic_cluster_close(struct topic_cluster *);
__attribute__((format(printf, 3, 4))) enum wire_status topic_fail(
    struct topic_cluster *, enum wire_status, const char *fmt, ...);
/* Fail because of an invalid response, or because memory has run out. */
enum wire_status topic_fail_response(struct topic_cluster *);
enum wire_status topic_fail_memory(struct topic_cluster *);

/* Return a group, or NULL if it was removed or is unknown. */
struct topic_group *topic_group_by_id(const struct topic_cluster *, uint32_t);
/* Find a group by name or number, also without the list of groups. */
enum wire_status topic_find_group(
    struct topic_cluster *, const char *name, struct topic_group **);
enum wire_status topic_read_status(
    struct topic_cluster *, struct topic_group *);

/* Send a request.  Unless `result` is NULL, the result must be a map. */
enum wire_status topic_call(struct topic_cluster *, struct topic_group *,
    const char *method, struct mp_buf *params, unsigned flags,
    struct mp_map *result);
/* Set the error from a failed call to a group, and return its status. */
enum wire_status topic_fail_call(struct topic_cluster *,
    const struct topic_group *, const struct wire_error *);
/*
 * Send a transaction of kafka_keys.h exactly once.  Return WIRE_CONDITION if
 * its condition is false.  `rev` can be NULL.
 */
enum wire_status topic_txn(
    struct topic_cluster *, struct mp_buf *params, uint64_t *rev);
enum wire_status topic_get(
    struct topic_cluster *, struct own_key, struct topic_key *);
/* Replace *record, which is zeroed at first, by the current record. */
enum wire_status topic_read_record(
    struct topic_cluster *, struct mp_span topic, struct topic_record *);
void topic_record_release(struct topic_record *);
bool topic_record_has_group(const struct topic_record *, uint32_t group);

/* List the topics with a prefix after the name `after`, even hidden ones. */
enum wire_status topic_list(struct topic_cluster *, struct topic_group *,
    struct mp_span prefix, struct mp_span after, struct topic_page *);
enum wire_status topic_next(
    struct topic_cluster *, struct topic_page *, struct topic_listing *);
enum wire_status topic_next_part(
    struct topic_cluster *, struct topic_listing *, struct topic_part *);
/* Describe one topic.  A missing topic is not an error. */
enum wire_status topic_describe(struct topic_cluster *, struct topic_group *,
    struct mp_span topic, struct topic_listing *);
/*
 * Set `readers` of the stream groups that topic_describe() has not asked.  The
 * calls run at the same time.
 */
void topic_ask_for_readers(
    struct topic_cluster *, struct mp_span topic, uint32_t timeout_ms);

#endif
