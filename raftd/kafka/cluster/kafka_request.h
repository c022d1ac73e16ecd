/*
 * kafka_request.h - requests of Kafka clients, and their responses.
 *
 * read_requests.h receives the requests, starts them and sends the responses.
 * This file has the functions that the handlers of all requests use.
 *
 * Many requests refer to partitions: they contain a list of topics, each with a
 * list of partitions.  Such a request is divided into parts, one for each
 * partition.
 *
 * A request can make any number of calls to raftd.  A call is open until raftd
 * replies.  When the request has no open calls, the respond() function of its
 * API runs.  This function sends the response, makes further calls, or waits
 * for another event.
 *
 * Ownership: a request belongs to its connection until its response was sent.
 * If the client disconnects earlier, `queue` is NULL, and the request is freed
 * after the last open call has returned.
 *
 * Limits: the length of a request (in_max in kafka.h), REQUEST_PARTS_MAX, and
 * the memory per connection and for all connections.  When a memory limit is
 * reached, the process stops reading from the connection.
 */
#ifndef RAFTD_KAFKA_CLUSTER_KAFKA_REQUEST_H
#define RAFTD_KAFKA_CLUSTER_KAFKA_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/wire/mp.h"
#include "raftd/gateway_common/inserts.h"
#include "raftd/gateway_common/usage.h"
#include "raftd/kafka/protocol/kafka_errors.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "raftd/kafka/topics/partition_cache.h"

#define REQUEST_LENGTH_LEN 4 /* size of the length prefix */
#define REQUEST_PARTS_MAX 65536
#define PART_TOPIC_MAX 255
#define PART_NUMBER_MAX 65535
#define REQUEST_QUEUE_MAX 256 /* open requests per connection */
/* size limit for all open requests of a connection */
#define REQUEST_QUEUE_BYTES (32u << 20)
/* size limit for the open requests of all connections */
#define REQUEST_INPUT_MAX (256u << 20)
#define REQUEST_MS 10000 /* default timeout for calls to raftd */
#define REQUEST_QUICK_MS 200

struct call;
struct conn;
struct fair_node;
struct fetch_entry;
struct kafka;
struct part;
struct process;
struct refused_batch;
struct request;
struct request_copy;
struct transaction;
TAILQ_HEAD(request_list, request);
LIST_HEAD(request_waiters, call);

#define COMPACT_ALWAYS (-1)

/*
 * Rights that a request needs, as bits.  Each bit applies to one kind of object
 * that the request can name.  kafka_rights.h checks them.
 */
enum {
	NEEDS_NOTHING = 1 << 0,
	/* for a topic, in the stream group of the partition; if the request
	 * names no partition, in one of the topic's groups */
	NEEDS_READ_TOPIC = 1 << 1,
	NEEDS_WRITE_TOPIC = 1 << 2,
	NEEDS_WHOLE_TOPIC = 1 << 3, /* write it in all its stream groups */
	/* for a consumer group */
	NEEDS_JOIN_GROUP = 1 << 4,  /* read its name, or share its topics */
	NEEDS_READ_GROUP = 1 << 5,  /* read its name */
	NEEDS_WRITE_GROUP = 1 << 6, /* write its name */
	NEEDS_TRANSACTION = 1 << 7, /* write the transactional ID */
	NEEDS_READ_TRANSACTION = 1 << 10,
	/* without an object: the right for at least one key */
	NEEDS_READ_ANY = 1 << 8,
	NEEDS_WRITE_ANY = 1 << 9,
	NEEDS_ADMIN = 1 << 11, /* in the first group; raftd checks it */
};

/* The functions for one kind of request. */
struct api_handler {
	/* start() reads the request.  respond() runs after start(), and again
	 * whenever no call is open.  `respond` can be NULL if another event
	 * sends the response. */
	void (*start)(struct request *);
	void (*respond)(struct request *);
	/* Free the state of the API at the end of the request, with or without
	 * a response.  `release` can be NULL. */
	void (*release)(struct request *);
	/* Stop waiting for records or other members, because the process
	 * drains.  Runs only while no call is open.  Can be NULL. */
	void (*end_wait)(struct request *);
	/* Return true if an unread request wants no response.  Can be NULL. */
	bool (*is_silent)(const struct request *);
};

/* A row of the table in api.c. */
struct api {
	const char *name;
	unsigned needs; /* never 0, so that each request states its rights */
	int16_t key, version_max;
	/* First version with the compact encoding (kt_compact()).  0: no
	 * supported version uses it; COMPACT_ALWAYS: all versions use it. */
	int16_t compact_from;
	/* First version that names topics only by UUID (topic_ids.h), or 0. */
	int16_t uuids_from;
	bool overlaps; /* requests of this kind may run in parallel */
	bool changes;  /* a write: it continues if the client disconnects */
	bool needs_no_cluster; /* needs no information about the cluster */
	bool precedes_login; /* a client may send it before it has logged in */
	/* the request begins with a consumer group or a transactional ID */
	bool names_group;
	bool allows_empty_group; /* see reader_names.h */
	const struct api_handler *handler;
};

/* The login of a connection, see login/sasl.h. */
struct login {
	enum {
		LOGIN_OPEN,    /* the client can still begin a login */
		LOGIN_FIRST,   /* it has chosen a mechanism */
		LOGIN_FINAL,   /* it has sent the first message of SCRAM */
		LOGIN_SETTLED, /* it has logged in, or does without a login */
		LOGIN_FAILED,
	} step;
	unsigned mechanism;
	unsigned requests; /* received before the login was complete */
	bool is_raw;	   /* the messages have no header */
	/* what the mechanism needs later; SCRAM: the first message's length */
	struct mp_buf messages;
	size_t first_len;
	uint64_t number; /* of the user, see auth_table.h */
	bool is_waiting; /* for a read of the users, see login/users.h */
	LIST_ENTRY(request_queue) link;
};

/* The requests of a connection. */
struct request_queue {
	struct conn *conn;
	struct request_list open; /* oldest first */
	unsigned count;
	size_t bytes;
	struct request *next; /* request that is being received */
	unsigned lane;	      /* of the open appends, see upstream.h */
	uint64_t lane_ns;     /* when the connection last needed that lane */
	/* The transaction that this connection has added to and not ended: the
	 * hash of its ID, and its number or 0. */
	uint32_t transaction_id;
	uint64_t transaction_number;
	struct refused_batch *refused; /* see resume_sequence.h */
	unsigned refusals;
	/* The group for which the client has used the wrong server since its
	 * last Metadata, or 0, and how often that has happened in a row. */
	uint32_t misrouted_group;
	unsigned corrections;
	uint64_t responded_ns;	/* last time that a response was being sent */
	bool is_past_handshake; /* it has more than versions and a login */
	bool is_output_ended;
	bool is_java, is_rdkafka; /* the library that ApiVersions has named */
	struct login login;
};

/* The state of a read, see read_queue.h. */
struct part_read {
	void (*start)(struct part *);
	size_t len;		 /* bytes to reserve; 0: the part has no read */
	struct fair_node *place; /* NULL unless the read waits */
};

/* One partition of a request, and the state of its processing. */
struct part {
	struct request *request;
	/* index of the topic in the request; the parts of a topic are
	 * adjacent */
	uint32_t topic_number;
	struct mp_span topic; /* points into the request, like `data` */
	struct mp_span data;
	/* UUID of the topic, in the request; NULL: the request has a name */
	const uint8_t *uuid;
	int32_t number;
	int64_t offset, time;
	int64_t start, end; /* offsets of the partition; -1: unknown */
	enum kafka_error error;
	/* stream group of the partition, and its index in cluster.streams; see
	 * partitions_check() */
	uint32_t group, group_index;
	uint64_t topic_id; /* the topic that the name meant; 0: not known */
	/* For find_partitions.c: number of groups that were searched for the
	 * topic, number of attempts to create its partitions, and the revision
	 * of the last removal. */
	unsigned searched, tries;
	uint64_t removals;
	bool from_leader;
	enum { CREATION_NONE, CREATION_DONE, CREATION_CHECKED } creation;
	/* For add_partitions.c: the new total number of partitions. */
	uint32_t parts_wanted;
	unsigned factor;	 /* replication factor of the topic; 0: none */
	unsigned copies;	 /* see settings_copies_min() */
	struct mp_span servers;	 /* see assigned_replicas.h */
	bool is_new;		 /* the topic is to be created */
	bool has_added_groups;	 /* or has tried to, see add_partitions.c */
	int32_t committed_epoch; /* leader epoch of a committed offset */
	/* For topics_wait_for_removal(): its callback, and the number of groups
	 * that have no note.  It watches for changes after revision `rev`. */
	void (*removal_cb)(
	    struct request *, struct part *, const struct client_reply *);
	unsigned cleared;
	uint64_t rev;
	/* See topics_query_age().  group_ms is 0 without a limit. */
	bool follows_group;
	uint64_t group_ms;
	bool is_no_topic;  /* `topic` names a resource that is not a topic */
	bool skips_lookup; /* partitions_look_up() ignores this part */
	/* For produce.c.  is_forwarded: this server is not the leader, so it
	 * forwards the append to the leader.  is_idempotent: the producer
	 * numbers its batches, and does its own retries.  may_overtake: an
	 * earlier request was open when the append was sent. */
	bool is_forwarded, is_idempotent, may_overtake;
	bool lacks_key;	 /* a record for a compacted topic has no key */
	bool may_resume; /* see resume_sequence.h */
	/* if not 0, the append inserts `data` at this byte of its parameters */
	uint32_t lent_at;
	uint32_t bytes_max; /* this and the following members are for fetch.c */
	uint32_t count;	    /* number of records */
	/* first offset of an open transaction, and the offset after the last
	 * record; -1: no transaction is open, so both are `end` */
	int64_t stable, written;
	struct mp_buf records;
	struct inserts inserts; /* of `records`, in shared buffers */
	struct fetch_entry *entry;
	struct part_read read;
	bool
	    needs_batch; /* for offsets_by_time.c: read the batch at `offset` */
	bool is_due;	 /* not yet sent to raftd; also used outside fetch.c */
	size_t bytes_asked; /* size limit of the open stream.read call */
};

struct request {
	struct kafka *kafka;
	struct request_queue *queue; /* NULL: the client has disconnected */
	const struct api *api;
	int16_t version;
	int32_t correlation;
	struct mp_span client; /* client ID; p is NULL if there is none */
	struct mp_buf in;
	size_t in_len;		 /* length of the whole request */
	struct kt_reader reader; /* unread rest of the request */
	struct mp_span group;	 /* consumer group, for committed_offsets.c */
	/* OffsetCommit: the member that commits */
	struct mp_span member, instance;
	int32_t generation;
	int64_t keep_ms; /* OffsetCommit: retention time, if it is positive */
	struct transaction *transaction; /* NULL: no transactional ID */
	/* Fetch, ListOffsets and OffsetFetch: wait for open transactions */
	bool reads_committed;
	/* error of the whole request, for requests about consumer groups */
	enum kafka_error error;
	struct mp_buf out;
	struct inserts inserts; /* of `out` */
	/* bytes of the response that count towards the output memory limit */
	size_t output_counted;
	/* size of decompressed data, which counts as input */
	size_t unpacked_len;
	size_t
	    derived_len; /* that, the parts and the copies; counts as input */
	struct usage usage;
	bool is_started, is_done;
	bool is_silent; /* the client wants no response */
	/* the coordinator was checked again, see coordinator_recheck() */
	bool is_rechecked;
	bool is_refusal_logged;
	uint64_t rules_version; /* of the access rules at the start; 0: none */
	/* the read of the users that the request or its response waits for */
	uint64_t users_read;
	bool awaits_second_read;
	/* JoinGroup: see offsets_check_topics() */
	bool are_offsets_checked;
	/* OffsetFetch and DescribeLogDirs: report all partitions */
	bool wants_all;
	/* CreateTopics and CreatePartitions: change nothing */
	bool validates_only;
	/* AlterPartitionReassignments: refuse lists of a new length */
	bool keeps_factors;
	/* DescribeGroups: include the allowed operations */
	bool wants_operations;
	struct part *part;
	uint32_t parts, parts_room;
	unsigned calls; /* number of open calls */
	unsigned reads; /* number of parts that have a read, see read_queue.h */
	uint32_t next_part; /* the search for parts to read resumes here */
	/* Called once instead of respond() when no call is open. */
	void (*next)(struct request *);
	/* for topic_ids_resolve() */
	struct {
		void (*next)(struct request *);
		uint64_t updates;    /* of the index, before the wait */
		uint64_t leader_rev; /* UINT64_MAX: not asked yet */
	} ids;
	struct request_copy *copies; /* see request_copy() */
	/* for partitions_look_up() */
	enum partitions_lookup lookup;
	bool creates_all;
	uint32_t timeout_ms; /* time limit from the request */
	uint64_t began_ns;
	void *state; /* private to the API */
	TAILQ_ENTRY(request) entry;
};

static inline size_t
request_response_len(const struct request *r)
{
	return r->out.len + r->inserts.len;
}

/*
 * Send the response in r->out, which begins with its header.  No other request
 * starts before this function returns.
 */
void request_respond(struct request *);
/* Reject an invalid request, and close the connection. */
void request_reject(struct request *);
/*
 * Add `len`, which can be negative, to the number of bytes that are stored for
 * the response.
 */
void request_count_output(struct request *, int64_t len);

/*
 * Charge `len` decompressed bytes to the request.  They count towards the input
 * memory limits until the request is freed.  Return an error if a limit would
 * be exceeded.
 */
enum kafka_error request_count_unpacked(struct request *, size_t len);

/* Return a copy that belongs to the request, or {NULL, 0} if out of memory. */
struct mp_span request_copy(struct request *, struct mp_span);

/* Return true if the client has disconnected, and gets no response. */
bool request_is_abandoned(const struct request *);
/* Return the name of the client, as in raftd.access(5). */
struct mp_span request_who(const struct request *);

/* Return true if the request and its response use the compact encoding. */
static inline bool
request_is_compact(const struct request *r)
{
	return r->api->compact_from != 0 && r->version >= r->api->compact_from;
}

/* Return true if the request and its response have UUIDs instead of names. */
static inline bool
request_has_uuids(const struct request *r)
{
	return r->api->uuids_from != 0 && r->version >= r->api->uuids_from;
}

/* Write the throttle time if the version of the request is at least `since`. */
void request_put_throttle_time(struct request *, int16_t since);

/* Return the option `topic_id` for a read of this partition, or 0. */
uint64_t part_read_id(const struct part *);
/* Return true if the part's `topic` and `number` are valid for raftd. */
bool part_is_valid(const struct part *);
/* Compare two parts by topic and number, for qsort() and bsearch(). */
int part_compare(const void *, const void *);

/*
 * Add a part.  If there are too many, reject the request and return NULL.  Add
 * all parts before the first call to raftd, because this function can move
 * existing parts to another address.
 */
struct part *request_add_part(struct request *);
/*
 * Allocate room for `count` parts, before the first one is added.  These parts
 * never move, so they can be added at any time.  Return false if out of memory.
 */
bool request_reserve_parts(struct request *, uint32_t count);
/*
 * Read a list of topics with their partitions, and add a part for each
 * partition.  The callback `read` reads the fields that follow the partition
 * number; it is NULL if the list contains only numbers.  Return false if the
 * request was rejected.  A null list has no parts, and r->part is then NULL.
 * If the request has UUIDs, the parts have no names until topic_ids_resolve().
 */
bool request_read_parts(struct request *, size_t part_len_min,
    void (*read)(struct request *, struct part *));
/*
 * Read a list, and add a part for each element.  `read` reads the element.
 * Return false if the request was rejected.
 */
bool request_read_list(struct request *, size_t element_len_min,
    void (*read)(struct request *, struct part *));

/*
 * Write the parts to the response, as a list of topics with their partitions.
 * The callback `put` writes the fields that follow the partition number.
 */
void request_put_parts(
    struct request *, void (*put)(struct request *, const struct part *));

/*
 * Call a raftd method in a group on behalf of the client.  The function
 * releases `params`, which can have up to request_call_len_max() bytes, or a
 * batch.  cb gets the reply before respond() runs, unless the client has
 * disconnected.  If a part is given, any error from raftd is stored in it.
 */
size_t request_call_len_max(const struct kafka *);
typedef void request_cb(
    struct request *, struct part *, const struct client_reply *);
void request_call(struct request *, struct part *, uint32_t group,
    const char *method, struct mp_buf *params, unsigned flags,
    uint32_t timeout_ms, request_cb *);
/*
 * Run a `txn` in the first group as this process, for a change that the client
 * has requested.  Its right was checked against the copy of the access rules,
 * so raftd refuses the call if it has reloaded them since then.  The same holds
 * for a login and the table of users.  The client then gets an error that it
 * can retry.
 */
void request_call_checked(
    struct request *, struct part *, struct mp_buf *params, request_cb *);
/*
 * Like request_call(), but with the identity of this process.  Use it only for
 * reads, and to complete a change that is already decided.
 */
void request_call_internal(struct request *, struct part *, uint32_t group,
    const char *method, struct mp_buf *params, unsigned flags, request_cb *);
/*
 * Like request_call(), for cases where a late reply is useless.  The timeout is
 * REQUEST_QUICK_MS, and cb must handle errors.
 */
void request_call_quick(struct request *, uint32_t group, const char *method,
    struct mp_buf *params, request_cb *);
/*
 * Write the first two parameters of a call about a partition: its topic and its
 * number.  The caller appends the other parameters.  `count` is the total
 * number of parameters.
 */
void request_put_partition(
    struct mp_buf *, const struct part *, uint32_t count);
/*
 * Begin the options of a write to a partition, with the ID of its topic.  The
 * caller adds `more` options.
 */
void request_put_options(struct mp_buf *, const struct part *, uint32_t more);

/*
 * Delay the request by `ms` milliseconds.  The delay counts as an open call.
 * Return false if out of memory.
 */
bool request_delay(struct request *, uint32_t ms);
/* Do the same, but let request_wake() end the delay early. */
bool request_wait(struct request *, struct request_waiters *, uint32_t ms);
/* End the delays of these requests, after the current event. */
void request_wake(struct request_waiters *);
/* Continue with next() after the other events, or reject the request. */
void request_yield(struct request *, void (*next)(struct request *));
/*
 * Return true if a request that handles its elements one by one has used its
 * time, or if its response is large.  The remaining elements then get an error
 * that the client retries.
 */
bool request_is_exhausted(const struct request *);
/* Return true if a later request of the connection has started. */
bool request_is_followed(const struct request *);
bool request_is_younger(const struct request *, uint32_t limit_ms);
/*
 * Return true if a failed operation may be repeated: the request is not
 * followed, and is younger than limit_ms.
 */
bool request_may_retry(const struct request *, uint32_t limit_ms);
/*
 * Resume a request that was waiting for an event: run respond() if no call is
 * open.
 */
void request_continue(struct request *);

/* Free a request that is in no queue and has no open calls. */
void kafka_request_free(struct request *);
/* Return NULL if the client has disconnected. */
struct conn *request_conn(const struct request *);
/*
 * Cancel the batches of blocked clients that still wait for their turn in
 * raftd.  After any other end of a connection, they are appended.
 */
void request_abandon_blocked(struct process *);
/*
 * Free all open calls when the process exits.  All clients must have
 * disconnected.
 */
void request_free_calls(struct kafka *);

#endif
