/*
 * requests.h - send Kafka requests from a task, and read the responses.
 *
 * A client has one connection to each node.  If a response is late, the client
 * closes the connection, and the request becomes a stray: it can still arrive.
 * By default, all clients use one topic and one consumer group.
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_REQUESTS_H
#define TESTS_SIM_GATEWAYS_KAFKA_REQUESTS_H

#include "raftd/kafka/protocol/kafka_errors.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "tests/sim/gateways/task_socket.h"

#define SIM_PARTITIONS_MAX 8
#define NO_ANSWER (-2) /* in place of an error code */
#define NO_NODE (-1)

enum api_key {
	API_PRODUCE = 0,
	API_FETCH = 1,
	API_LIST_OFFSETS = 2,
	API_METADATA = 3,
	API_OFFSET_COMMIT = 8,
	API_OFFSET_FETCH = 9,
	API_FIND_COORDINATOR = 10,
	API_JOIN_GROUP = 11,
	API_HEARTBEAT = 12,
	API_LEAVE_GROUP = 13,
	API_SYNC_GROUP = 14,
	API_SASL_HANDSHAKE = 17,
	API_VERSIONS = 18,
	API_CREATE_TOPICS = 19,
	API_DELETE_TOPICS = 20,
	API_DELETE_RECORDS = 21,
	API_INIT_PRODUCER_ID = 22,
	API_ADD_PARTITIONS = 24,
	API_ADD_OFFSETS = 25,
	API_END_TXN = 26,
	API_TXN_OFFSET_COMMIT = 28,
	API_SASL_AUTHENTICATE = 36,
	API_INCREMENTAL_ALTER_CONFIGS = 44,
	API_CONSUMER_GROUP_HEARTBEAT = 68,
};

enum coordinator_kind { COORDINATOR_GROUP, COORDINATOR_TRANSACTION };

struct kafka_client {
	struct task *task;
	char who[32];
	const char *topic, *group;
	struct task_socket socket[SIM_SERVERS_MAX];
	/* number of the connection to each node; it changes with each one */
	unsigned connection[SIM_SERVERS_MAX], connections;
	int leader[SIM_PARTITIONS_MAX], coordinator[2]; /* nodes, or NO_NODE */
	const char *coordinated[2]; /* names of these coordinators */
	bool knows_uuids;	    /* the client uses the newest versions */
	bool replaces_topic;
	uint8_t uuid[KT_UUID_LEN]; /* of the topic; zeros: not known */
	int32_t factor;		   /* stored with that topic; 0: not known */
	/* the current request, and its response */
	enum api_key key;
	int version;
	bool is_compact;
	bool has_uuid; /* it names the topic by its UUID */
	struct mp_buf out, response;
	struct kt_reader in;
};

void kafka_client_init(struct kafka_client *, struct task *);
/* Continue under another name, like a client on another machine. */
void kafka_client_move(struct kafka_client *);
void kafka_client_release(struct kafka_client *);
/* Log an error.  Then forget the nodes, and pause. */
void kafka_back_off(struct kafka_client *, int error);
/* Return true if the same request can succeed later. */
bool kafka_is_temporary(int error);

/* Return a node, or NO_NODE if it is not known now. */
int kafka_any_node(struct kafka_client *);
int kafka_leader(struct kafka_client *, unsigned partition);
int kafka_coordinator(
    struct kafka_client *, enum coordinator_kind, const char *name);
/* Return true if the next request to a coordinator uses a new version. */
bool kafka_prefers_new(const struct kafka_client *);

/* Write a request.  The functions choose the encoding of its version. */
void kafka_begin(
    struct kafka_client *, enum api_key, int version, bool compact);
void kafka_put_text(struct kafka_client *, const char *);
void kafka_put_count(struct kafka_client *, unsigned);
void kafka_put_tags(struct kafka_client *);
/* Write the name or the UUID of the topic. */
void kafka_put_topic(struct kafka_client *);
/* Begin a list with the topic and one partition, or end it. */
void kafka_put_partition(struct kafka_client *, unsigned partition);
void kafka_end_partition(struct kafka_client *);

/* Send the request.  Return false if there is no connection. */
bool kafka_send(struct kafka_client *, int node);
/*
 * Wait for the next response, `extra_ms` longer than usual.  Return false if
 * none arrives; see socket_close() for `strays`.
 */
bool kafka_receive(
    struct kafka_client *, int node, unsigned extra_ms, unsigned *strays);
bool kafka_exchange(struct kafka_client *, int node, unsigned *strays);

/* Read the response. */
struct mp_span kafka_text(struct kafka_client *);
int32_t kafka_count(struct kafka_client *);
void kafka_skip_tags(struct kafka_client *);
/* Read the name or the UUID of the topic. */
void kafka_skip_topic(struct kafka_client *);
/* Read a list with one partition, up to the fields after its number. */
void kafka_skip_partition(struct kafka_client *);
/* Read a throttle time, and an error code of the request or of a partition. */
int kafka_read_code(struct kafka_client *);
int kafka_read_partition_code(struct kafka_client *);

#endif
