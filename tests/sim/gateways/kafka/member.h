/*
 * member.h - a member of the consumer group, and the group's offsets.
 */
#ifndef TESTS_SIM_GATEWAYS_KAFKA_MEMBER_H
#define TESTS_SIM_GATEWAYS_KAFKA_MEMBER_H

#include "tests/sim/gateways/kafka/producer.h"

#define MEMBER_ID_MAX 128
#define MEMBER_SESSION_MS 3000
#define MEMBER_REBALANCE_MS 2000

struct member {
	struct kafka_client *client;
	struct kafka_history *history;
	const char *instance; /* of a static member, or NULL */
	char id[MEMBER_ID_MAX];
	/* history.joins when the ID was requested, and when it arrived */
	uint32_t id_requested, id_received;
	int32_t generation; /* 0: it must join */
	uint8_t partitions; /* its assignment, one bit each */
	bool is_kip848;	    /* see heartbeat.h; `generation` is its epoch */
	bool must_report;
	uint8_t uuid[KT_UUID_LEN];
	int32_t owned_since[SIM_PARTITIONS_MAX]; /* an epoch */
};

/* Begin without an ID, and choose a protocol. */
void member_start(struct member *);
/* The functions return false after an error, which may end the generation. */
bool member_join(struct member *);
bool member_heartbeat(struct member *);
/* A static member only forgets its ID, like a client that restarts. */
void member_leave(struct member *);
/* Read the stable offset.  The generation may be 0. */
bool member_read_offset(struct member *, unsigned partition);
/* Commit a new offset, in the producer's transaction unless that is NULL. */
bool member_commit(struct member *, unsigned partition, struct producer *);

#endif
