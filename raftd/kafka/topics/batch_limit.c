/*
 * batch_limit.c - the size limits for batches of records.
 */
#include "raftd/kafka/topics/batch_limit.h"

#include "raftctl/lib/kafka/topic_settings.h"
#include "raftd/kafka/kafka.h"

size_t
batch_limit_of_server(const struct kafka *k)
{
	uint64_t len = k->batch_len_max;

	/* raftd must be able to return the batch. */
	if (k->client_output_max >= WIRE_OVERHEAD_MAX &&
	    len > k->client_output_max - WIRE_OVERHEAD_MAX)
		len = k->client_output_max - WIRE_OVERHEAD_MAX;
	return len > k->process.value_len_max ? (size_t)len
					      : k->process.value_len_max;
}

size_t
batch_limit_of_topic(const struct kafka *k, const struct topic_settings *s)
{
	const size_t most = batch_limit_of_server(k);
	uint64_t len = s != NULL ? settings_batch_len_max(s) : INT64_MAX;

	if (len == INT64_MAX && k->batch_len_max != 0)
		len = SETTINGS_BATCH_LEN_USUAL;
	return len < most ? (size_t)len : most;
}

size_t
batch_limit_of_write(const struct kafka *k, struct mp_span topic)
{
	const struct topic *t = partitions_find(k, topic);
	const size_t len =
	    batch_limit_of_topic(k, t != NULL ? &t->layout.settings : NULL);

	return len > k->process.value_len_max ? len : k->process.value_len_max;
}

size_t
batch_limit_of_read(const struct kafka *k, struct mp_span topic)
{
	const struct topic *t = partitions_find(k, topic);
	const size_t most = batch_limit_of_server(k);
	const uint64_t len = t != NULL && k->batch_len_max != 0
				 ? settings_stored_len_max(&t->layout.settings)
				 : most;

	return len < most ? (size_t)len : most;
}
