/*
 * api.h - functions that api.c calls for the requests of Kafka clients.
 */
#ifndef RAFTD_KAFKA_API_H
#define RAFTD_KAFKA_API_H

#include <stdint.h>

#include "raftd/kafka/cluster/kafka_request.h"

extern const struct api api_table[]; /* ends with a NULL name */

/*
 * Request the offset of the first record whose time is at least time_ms.  If
 * time_ms is UINT64_MAX, request the end of the partition.  The callback `cb`
 * gets a reply with the result under the key "offset".
 */
void offsets_query(
    struct request *, struct part *, uint64_t time_ms, request_cb *cb);

/*
 * Check a client that joins a group without members, and does not own it.  If
 * the group has offsets, the client must be allowed to read one of their
 * topics.  Store the result in r->error.
 */
void offsets_check_topics(struct request *);

void metadata_start(struct request *);
void metadata_respond(struct request *);
void metadata_release(struct request *);
void create_topics_start(struct request *);
void create_topics_respond(struct request *);
void delete_topics_start(struct request *);
void delete_topics_respond(struct request *);
void create_partitions_start(struct request *);
void create_partitions_respond(struct request *);
void describe_configs_start(struct request *);
void describe_configs_respond(struct request *);
void alter_configs_start(struct request *);
void incremental_alter_configs_start(struct request *);
void alter_configs_respond(struct request *);
void delete_records_start(struct request *);
void delete_records_respond(struct request *);

void produce_start(struct request *);
void produce_respond(struct request *);
void init_producer_id_start(struct request *);

void add_partitions_to_txn_start(struct request *);
void add_partitions_to_txn_respond(struct request *);
void add_offsets_to_txn_start(struct request *);
void end_txn_start(struct request *);
void transaction_respond(struct request *);

void fetch_start(struct request *);
void fetch_respond(struct request *);
void fetch_release(struct request *);

void describe_log_dirs_start(struct request *);
void describe_log_dirs_respond(struct request *);
void describe_log_dirs_release(struct request *);

void list_offsets_start(struct request *);
void list_offsets_respond(struct request *);
void offset_commit_start(struct request *);
void offset_commit_respond(struct request *);
void offset_commit_release(struct request *);
void txn_offset_commit_start(struct request *);
void txn_offset_commit_respond(struct request *);
void offset_fetch_start(struct request *);
void offset_delete_start(struct request *);
void offset_delete_respond(struct request *);

void find_coordinator_start(struct request *);
void join_group_start(struct request *);
void sync_group_start(struct request *);
void join_or_sync_release(struct request *);
void heartbeat_start(struct request *);
void leave_group_start(struct request *);
void describe_groups_start(struct request *);
void describe_groups_respond(struct request *);
void consumer_group_heartbeat_start(struct request *);
void list_groups_start(struct request *);
void list_groups_respond(struct request *);
void delete_groups_start(struct request *);
void delete_groups_respond(struct request *);

#endif
