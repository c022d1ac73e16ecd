/*
 * kafka.h - the process raftd-kafka, which serves Kafka clients for one raftd.
 *
 * raftd/gateway_common/ contains the parts that all gateways share.  api.c has
 * the table of supported requests, with the handler for each of them.
 *
 * The manual page is raftkit-kafka(7).
 */
#ifndef RAFTD_KAFKA_KAFKA_H
#define RAFTD_KAFKA_KAFKA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftd/gateway_common/process.h"
#include "raftd/kafka/cluster/access_rules.h"
#include "raftd/kafka/cluster/kafka_cluster.h"
#include "raftd/kafka/cluster/listeners.h"
#include "raftd/kafka/cluster/spread_leaders.h"
#include "raftd/kafka/consumers/lag_report.h"
#include "raftd/kafka/coordinator/coordinator_slots.h"
#include "raftd/kafka/coordinator/group_settings.h"
#include "raftd/kafka/login/users.h"
#include "raftd/kafka/records/cleaner.h"
#include "raftd/kafka/topics/partition_cache.h"
#include "raftd/kafka/topics/remove_topics.h"
#include "raftd/kafka/topics/spread_settings.h"
#include "raftd/kafka/topics/topic_defaults.h"
#include "raftd/kafka/topics/topic_ids.h"
#include "raftd/kafka/transactions/transaction_expiry.h"
#include "raftd/kafka/transactions/transaction_notes.h"

/*
 * Length limit for a request, which can contain batches for many partitions.
 * The limit is Kafka's default.  If necessary, it is raised so that
 * KAFKA_REQUEST_VALUES batches of the maximum length fit into a request.
 */
#define KAFKA_REQUEST_LEN (100u << 20)
#define KAFKA_REQUEST_VALUES 8
#define KAFKA_REQUEST_SPARE (1u << 20)

struct call;
struct coordinator;
struct consumer_groups;
struct read_queue;
struct request;
struct shared_reads;
struct tails;

struct kafka {
	struct process process; /* must be first, see kafka_of() */
	size_t in_max;		/* size limit for a request */
	uint64_t partitions;	/* default number of partitions of a topic */
	uint64_t election_ms;	/* --election of raftd */
	bool creates_topics;	/* auto-create missing topics */
	/* --client-output of raftd; 0: unknown */
	uint64_t client_output_max;
	/* raftd's limit for a batch; 0: --value-max is set, and applies */
	uint64_t batch_len_max;
	/* lower bounds for the settings of consumer groups */
	uint64_t group_min_ms[GROUP_SETTINGS];
	uint64_t group_changes; /* revision of GROUP_SETTINGS_CHANGES */
	size_t input_bytes;
	/* the only request that may be received beyond the memory limit */
	struct request *allowed_request;
	/* Counter that gives a response a unique ID.  The ID is used to avoid
	 * listing a topic or a consumer group twice in that response. */
	uint64_t last_list_id;
	LIST_HEAD(, call) calls; /* open calls, see kafka_request.c */
	struct access_rules rules;
	struct users_copy users;
	bool is_insecure; /* accept a password without TLS */
	struct cluster cluster;
	struct listeners listeners;
	struct partition_cache cache;
	struct topic_index index;
	struct coordinator_slots slots;
	struct removal removal;
	struct spread spread;
	struct settings_note settings_note;
	struct topic_defaults defaults;
	struct cleaner cleaner;
	struct delivery delivery[DELIVERIES_MAX];
	struct transaction_expiry expiry;
	struct lag_report lag;
	struct own_call newgroup;
	struct read_queue *reads;
	struct shared_reads *shared_reads; /* NULL: raftd has passed none */
	struct tails *tails;
	struct coordinator *coordinator;
	struct consumer_groups
	    *groups; /* consumer groups that this server coordinates */
};

static inline struct kafka *
kafka_of(struct process *d)
{
	return (struct kafka *)d;
}

/* The process of this service must be part of a struct kafka. */
extern const struct process_service kafka_service;

#endif
