/*
 * api.c - supported requests of Kafka clients, their versions and rights.
 *
 * Clients use this list to decide which features to enable.  The version range
 * of each request starts at 0, because some clients would otherwise disable
 * compression.  A request is refused if its version is too old for a feature
 * that the request needs.  The ranges usually end where those of Kafka 4.2 do.
 * sarama before 1.46 ignores this list, and sends the versions of the Kafka
 * release in its configuration.
 *
 * To support another request, define its handler in a file in the folder of its
 * subject, as records/delete_records.c does.  Then declare the handler here,
 * and add a row to the table.  List the request in raftkit-kafka(7), and add it
 * to tests/interop/kafka/kafka_raw.py and tests/interop/kafka/kafka_access.py.
 */
#include "raftd/kafka/api.h"

#include <string.h>

#include "raftd/kafka/kafka.h"

#define API_VERSIONS_KEY 18
/* first version of ApiVersions with the compact encoding */
#define COMPACT_SINCE 3
/* first version of ApiVersions that can list a feature with the minimum 0 */
#define FEATURE_ZERO_SINCE 4
#define TRANSACTION_FEATURE "transaction.version"
#define TRANSACTION_VERSION 2
/* Clients ignore finalized features with a lower epoch than they have seen. */
#define FEATURES_EPOCH 16

/* Tagged fields of the response to ApiVersions. */
enum { TAG_SUPPORTED, TAG_FEATURES_EPOCH, TAG_FINALIZED };

/* consumers/ */
extern const struct api_handler offset_commit_handler;
extern const struct api_handler offset_fetch_handler;
extern const struct api_handler txn_offset_commit_handler;
extern const struct api_handler offset_delete_handler;
extern const struct api_handler find_coordinator_handler;
extern const struct api_handler join_group_handler;
extern const struct api_handler heartbeat_handler;
extern const struct api_handler leave_group_handler;
extern const struct api_handler sync_group_handler;
extern const struct api_handler describe_groups_handler;
extern const struct api_handler list_groups_handler;
extern const struct api_handler delete_groups_handler;
extern const struct api_handler consumer_group_heartbeat_handler;
extern const struct api_handler consumer_group_describe_handler;

/* cluster/ */
extern const struct api_handler describe_cluster_handler;
extern const struct api_handler describe_acls_handler;
extern const struct api_handler create_acls_handler;
extern const struct api_handler delete_acls_handler;
extern const struct api_handler describe_quotas_handler;

/* login/ */
extern const struct api_handler sasl_authenticate_handler;
extern const struct api_handler sasl_handshake_handler;
extern const struct api_handler describe_credentials_handler;
extern const struct api_handler alter_credentials_handler;

/* records/ */
extern const struct api_handler delete_records_handler;
extern const struct api_handler fetch_handler;
extern const struct api_handler list_offsets_handler;
extern const struct api_handler offset_for_leader_epoch_handler;
extern const struct api_handler produce_handler;

/* topics/ */
extern const struct api_handler alter_configs_handler;
extern const struct api_handler incremental_alter_configs_handler;
extern const struct api_handler create_partitions_handler;
extern const struct api_handler describe_configs_handler;
extern const struct api_handler describe_log_dirs_handler;
extern const struct api_handler create_topics_handler;
extern const struct api_handler delete_topics_handler;
extern const struct api_handler metadata_handler;
extern const struct api_handler alter_reassignments_handler;
extern const struct api_handler list_reassignments_handler;
extern const struct api_handler alter_log_dirs_handler;
extern const struct api_handler elect_leaders_handler;
extern const struct api_handler list_config_resources_handler;

/* transactions/ */
extern const struct api_handler init_producer_id_handler;
extern const struct api_handler add_partitions_to_txn_handler;
extern const struct api_handler add_offsets_to_txn_handler;
extern const struct api_handler end_txn_handler;
extern const struct api_handler describe_producers_handler;
extern const struct api_handler describe_transactions_handler;
extern const struct api_handler list_transactions_handler;

static void api_versions_start(struct request *);
static const struct api_handler api_versions_handler = {
    .start = api_versions_start,
};

const struct api api_table[] = {
    {.name = "Produce",
	.needs = NEEDS_WRITE_TOPIC | NEEDS_TRANSACTION,
	.key = 0,
	.version_max = 13,
	.compact_from = 9,
	.uuids_from = 13,
	.changes = true,
	.overlaps = true,
	.handler = &produce_handler},
    {.name = "Fetch",
	.needs = NEEDS_READ_TOPIC,
	.key = 1,
	.version_max = 18,
	.compact_from = 12,
	.uuids_from = 13,
	.handler = &fetch_handler},
    {.name = "ListOffsets",
	.needs = NEEDS_READ_TOPIC,
	.key = 2,
	.version_max = 11,
	.compact_from = 6,
	.handler = &list_offsets_handler},
    {.name = "Metadata",
	.needs = NEEDS_READ_TOPIC,
	.key = 3,
	.version_max = 13,
	.compact_from = 9,
	.handler = &metadata_handler},
    {.name = "OffsetCommit",
	.needs = NEEDS_WRITE_GROUP,
	.key = 8,
	.version_max = 10,
	.compact_from = 8,
	.uuids_from = 10,
	.changes = true,
	.names_group = true,
	.allows_empty_group = true,
	.handler = &offset_commit_handler},
    {.name = "OffsetFetch",
	.needs = NEEDS_READ_GROUP,
	.key = 9,
	.version_max = 10,
	.compact_from = 6,
	.uuids_from = 10,
	.allows_empty_group = true,
	.handler = &offset_fetch_handler},
    {.name = "FindCoordinator",
	.needs = NEEDS_NOTHING,
	.key = 10,
	.version_max = 6,
	.compact_from = 3,
	.handler = &find_coordinator_handler},
    {.name = "JoinGroup",
	.needs = NEEDS_JOIN_GROUP,
	.key = 11,
	.version_max = 9,
	.compact_from = 6,
	.names_group = true,
	.handler = &join_group_handler},
    {.name = "Heartbeat",
	.needs = NEEDS_JOIN_GROUP,
	.key = 12,
	.version_max = 4,
	.compact_from = 4,
	.names_group = true,
	.handler = &heartbeat_handler},
    {.name = "LeaveGroup",
	.needs = NEEDS_JOIN_GROUP,
	.key = 13,
	.version_max = 5,
	.compact_from = 4,
	.changes = true,
	.names_group = true,
	.handler = &leave_group_handler},
    {.name = "SyncGroup",
	.needs = NEEDS_JOIN_GROUP,
	.key = 14,
	.version_max = 5,
	.compact_from = 4,
	.names_group = true,
	.handler = &sync_group_handler},
    {.name = "DescribeGroups",
	.needs = NEEDS_JOIN_GROUP,
	.key = 15,
	.version_max = 6,
	.compact_from = 5,
	.allows_empty_group = true,
	.handler = &describe_groups_handler},
    {.name = "ListGroups",
	.needs = NEEDS_JOIN_GROUP,
	.key = 16,
	.version_max = 5,
	.compact_from = 3,
	.handler = &list_groups_handler},
    {.name = "SaslHandshake",
	.needs = NEEDS_NOTHING,
	.key = 17,
	.version_max = 1,
	.needs_no_cluster = true,
	.precedes_login = true,
	.handler = &sasl_handshake_handler},
    {.name = "ApiVersions",
	.needs = NEEDS_NOTHING,
	.key = API_VERSIONS_KEY,
	.version_max = 4,
	.needs_no_cluster = true,
	.precedes_login = true,
	.handler = &api_versions_handler},
    {.name = "CreateTopics",
	.needs = NEEDS_WRITE_TOPIC,
	.key = 19,
	.version_max = 7,
	.compact_from = 5,
	.changes = true,
	.handler = &create_topics_handler},
    {.name = "DeleteTopics",
	.needs = NEEDS_WHOLE_TOPIC,
	.key = 20,
	.version_max = 6,
	.compact_from = 4,
	.changes = true,
	.handler = &delete_topics_handler},
    {.name = "DeleteRecords",
	.needs = NEEDS_WRITE_TOPIC,
	.key = 21,
	.version_max = 2,
	.compact_from = 2,
	.changes = true,
	.handler = &delete_records_handler},
    {.name = "InitProducerId",
	.needs = NEEDS_WRITE_ANY | NEEDS_TRANSACTION,
	.key = 22,
	.version_max = 5,
	.compact_from = 2,
	.handler = &init_producer_id_handler},
    {.name = "OffsetForLeaderEpoch",
	.needs = NEEDS_READ_TOPIC,
	.key = 23,
	.version_max = 4,
	.compact_from = 4,
	.handler = &offset_for_leader_epoch_handler},
    /* Later versions are only for requests between Kafka's brokers. */
    {.name = "AddPartitionsToTxn",
	.needs = NEEDS_WRITE_TOPIC | NEEDS_TRANSACTION,
	.key = 24,
	.version_max = 3,
	.compact_from = 3,
	.names_group = true,
	.handler = &add_partitions_to_txn_handler},
    {.name = "AddOffsetsToTxn",
	.needs = NEEDS_TRANSACTION,
	.key = 25,
	.version_max = 4,
	.compact_from = 3,
	.names_group = true,
	.handler = &add_offsets_to_txn_handler},
    {.name = "EndTxn",
	.needs = NEEDS_TRANSACTION,
	.key = 26,
	.version_max = 5,
	.compact_from = 3,
	.names_group = true,
	.handler = &end_txn_handler},
    {.name = "TxnOffsetCommit",
	.needs = NEEDS_WRITE_GROUP | NEEDS_TRANSACTION,
	.key = 28,
	.version_max = 5,
	.compact_from = 3,
	.handler = &txn_offset_commit_handler},
    {.name = "DescribeAcls",
	.needs = NEEDS_NOTHING,
	.key = 29,
	.version_max = 3,
	.compact_from = 2,
	.handler = &describe_acls_handler},
    {.name = "CreateAcls",
	.needs = NEEDS_NOTHING,
	.key = 30,
	.version_max = 3,
	.compact_from = 2,
	.handler = &create_acls_handler},
    {.name = "DeleteAcls",
	.needs = NEEDS_NOTHING,
	.key = 31,
	.version_max = 3,
	.compact_from = 2,
	.handler = &delete_acls_handler},
    {.name = "DescribeConfigs",
	.needs = NEEDS_READ_TOPIC | NEEDS_READ_GROUP | NEEDS_READ_ANY,
	.key = 32,
	.version_max = 4,
	.compact_from = 4,
	.handler = &describe_configs_handler},
    {.name = "AlterConfigs",
	.needs = NEEDS_WHOLE_TOPIC | NEEDS_WRITE_GROUP,
	.key = 33,
	.version_max = 2,
	.compact_from = 2,
	.changes = true,
	.handler = &alter_configs_handler},
    {.name = "AlterReplicaLogDirs",
	.needs = NEEDS_WHOLE_TOPIC,
	.key = 34,
	.version_max = 2,
	.compact_from = 2,
	.changes = true,
	.handler = &alter_log_dirs_handler},
    {.name = "DescribeLogDirs",
	.needs = NEEDS_READ_ANY,
	.key = 35,
	.version_max = 4,
	.compact_from = 2,
	.handler = &describe_log_dirs_handler},
    {.name = "SaslAuthenticate",
	.needs = NEEDS_NOTHING,
	.key = 36,
	.version_max = 2,
	.compact_from = 2,
	.needs_no_cluster = true,
	.precedes_login = true,
	.handler = &sasl_authenticate_handler},
    {.name = "CreatePartitions",
	.needs = NEEDS_WHOLE_TOPIC,
	.key = 37,
	.version_max = 3,
	.compact_from = 2,
	.changes = true,
	.handler = &create_partitions_handler},
    {.name = "DeleteGroups",
	.needs = NEEDS_WRITE_GROUP,
	.key = 42,
	.version_max = 2,
	.compact_from = 2,
	.changes = true,
	.allows_empty_group = true,
	.handler = &delete_groups_handler},
    {.name = "ElectLeaders",
	.needs = NEEDS_WHOLE_TOPIC,
	.key = 43,
	.version_max = 2,
	.compact_from = 2,
	.changes = true,
	.handler = &elect_leaders_handler},
    {.name = "IncrementalAlterConfigs",
	.needs = NEEDS_WHOLE_TOPIC | NEEDS_WRITE_GROUP,
	.key = 44,
	.version_max = 1,
	.compact_from = 1,
	.changes = true,
	.handler = &incremental_alter_configs_handler},
    {.name = "AlterPartitionReassignments",
	.needs = NEEDS_WHOLE_TOPIC,
	.key = 45,
	.version_max = 1,
	.compact_from = COMPACT_ALWAYS,
	.changes = true,
	.handler = &alter_reassignments_handler},
    {.name = "ListPartitionReassignments",
	.needs = NEEDS_NOTHING,
	.key = 46,
	.version_max = 0,
	.compact_from = COMPACT_ALWAYS,
	.handler = &list_reassignments_handler},
    {.name = "OffsetDelete",
	.needs = NEEDS_WRITE_GROUP,
	.key = 47,
	.version_max = 0,
	.changes = true,
	.names_group = true,
	.handler = &offset_delete_handler},
    {.name = "DescribeClientQuotas",
	.needs = NEEDS_READ_ANY,
	.key = 48,
	.version_max = 1,
	.compact_from = 1,
	.handler = &describe_quotas_handler},
    {.name = "DescribeUserScramCredentials",
	.needs = NEEDS_ADMIN,
	.key = 50,
	.version_max = 0,
	.compact_from = COMPACT_ALWAYS,
	.handler = &describe_credentials_handler},
    {.name = "AlterUserScramCredentials",
	.needs = NEEDS_ADMIN,
	.key = 51,
	.version_max = 0,
	.compact_from = COMPACT_ALWAYS,
	.changes = true,
	.handler = &alter_credentials_handler},
    {.name = "DescribeCluster",
	.needs = NEEDS_NOTHING,
	.key = 60,
	.version_max = 2,
	.compact_from = COMPACT_ALWAYS,
	.handler = &describe_cluster_handler},
    {.name = "DescribeProducers",
	.needs = NEEDS_READ_TOPIC,
	.key = 61,
	.version_max = 0,
	.compact_from = COMPACT_ALWAYS,
	.handler = &describe_producers_handler},
    {.name = "DescribeTransactions",
	.needs = NEEDS_READ_TRANSACTION,
	.key = 65,
	.version_max = 0,
	.compact_from = COMPACT_ALWAYS,
	.handler = &describe_transactions_handler},
    {.name = "ListTransactions",
	.needs = NEEDS_READ_TRANSACTION,
	.key = 66,
	.version_max = 2,
	.compact_from = COMPACT_ALWAYS,
	.handler = &list_transactions_handler},
    {.name = "ConsumerGroupHeartbeat",
	.needs = NEEDS_JOIN_GROUP | NEEDS_READ_TOPIC,
	.key = 68,
	.version_max = 1,
	.compact_from = COMPACT_ALWAYS,
	.names_group = true,
	.handler = &consumer_group_heartbeat_handler},
    {.name = "ConsumerGroupDescribe",
	.needs = NEEDS_JOIN_GROUP,
	.key = 69,
	.version_max = 1,
	.compact_from = COMPACT_ALWAYS,
	.allows_empty_group = true,
	.handler = &consumer_group_describe_handler},
    {.name = "ListConfigResources",
	.needs = NEEDS_READ_ANY | NEEDS_READ_TOPIC | NEEDS_READ_GROUP,
	.key = 74,
	.version_max = 1,
	.compact_from = COMPACT_ALWAYS,
	.handler = &list_config_resources_handler},
    {.name = NULL},
};

/* Offer the requests for SASL only if clients can log in. */
static bool
is_offered(const struct kafka *k, const struct api *a)
{
	return k->process.has_logins || !a->precedes_login ||
	       a->key == API_VERSIONS_KEY;
}

static uint32_t
count_offered(const struct kafka *k)
{
	uint32_t count = 0;

	for (const struct api *a = api_table; a->name != NULL; a++)
		count += is_offered(k, a);
	return count;
}

/* Write a tagged field whose list contains only TRANSACTION_FEATURE. */
static void
put_feature(struct mp_buf *b, unsigned tag, int16_t first, int16_t second)
{
	const struct mp_span name =
	    mp_span(TRANSACTION_FEATURE, sizeof(TRANSACTION_FEATURE) - 1);

	kt_put_varint(b, tag);
	kt_put_varint(b, 1 + 1 + name.len + 2 + 2 + 1);
	kt_put_varint(b, 1 + 1);
	kt_put_compact(b, name);
	kt_put_i16(b, first);
	kt_put_i16(b, second);
	kt_put_tags(b);
}

/* Write the tagged fields, which finalize transaction version 2. */
static void
put_features(struct request *r)
{
	const bool lists_supported = r->version >= FEATURE_ZERO_SINCE;

	kt_put_varint(&r->out, lists_supported + 2u);
	if (lists_supported)
		put_feature(&r->out, TAG_SUPPORTED, 0, TRANSACTION_VERSION);
	kt_put_varint(&r->out, TAG_FEATURES_EPOCH);
	kt_put_varint(&r->out, sizeof(int64_t));
	kt_put_i64(&r->out, FEATURES_EPOCH);
	put_feature(
	    &r->out, TAG_FINALIZED, TRANSACTION_VERSION, TRANSACTION_VERSION);
}

static bool
contains(struct mp_span s, const char *word)
{
	return s.len > 0 && memmem(s.p, s.len, word, strlen(word)) != NULL;
}

/* Recognize the client's library.  librdkafka's bindings have other names. */
static void
read_software(struct request_queue *q, struct kt_reader *f)
{
	const struct mp_span name = kt_compact(f);
	const struct mp_span version = kt_compact(f);

	q->is_java = mp_span_eq(name, "apache-kafka-java");
	q->is_rdkafka = contains(name, "rdkafka") ||
			contains(name, "confluent-kafka") ||
			contains(version, "rdkafka");
}

/*
 * Send the list of versions.  If this ApiVersions request has an unsupported
 * version, use the oldest format, which all clients understand.  Only the
 * client's software is read from the request, and it may be invalid.
 */
static void
api_versions_start(struct request *r)
{
	bool is_known = r->version <= r->api->version_max;
	bool is_compact = is_known && r->version >= COMPACT_SINCE;
	struct kt_reader unread = r->reader;

	if (is_compact) {
		kt_skip_tags(&unread); /* of the header */
		read_software(r->queue, &unread);
	}
	kt_put_i16(&r->out, is_known ? KAFKA_NONE : KAFKA_UNSUPPORTED_VERSION);
	if (is_compact)
		kt_put_varint(&r->out, count_offered(r->kafka) + 1);
	else
		kt_put_i32(&r->out, (int32_t)count_offered(r->kafka));
	for (const struct api *a = api_table; a->name != NULL; a++) {
		if (!is_offered(r->kafka, a))
			continue;
		kt_put_i16(&r->out, a->key);
		kt_put_i16(&r->out, 0);
		kt_put_i16(&r->out, a->version_max);
		if (is_compact)
			kt_put_varint(&r->out, 0); /* no tagged fields */
	}
	if (is_known)
		request_put_throttle_time(r, 1);
	if (is_compact)
		put_features(r);
	request_respond(r);
}
