/*
 * key_limits.h - the longest keys and values that this server accepts.
 *
 * --key-max and --value-max can be lower than the limits of the protocol.
 * These options apply to everything that a write would store, according to its
 * report.  The limits are not part of the replicated state: entries in the log
 * are applied even if the limits are lower now.
 *
 * Unless --value-max is set, a batch of Kafka's records can be longer.  The
 * gateway applies the limit of its topic (raftd/kafka/topics/batch_limit.h).
 *
 * --txn-ops-max limits the size of transactions in the same way.
 *
 * The limits do not apply to the cluster's own records about groups and topics,
 * only to data that users store.
 */
#ifndef RAFTD_HOST_DISPATCH_KEY_LIMITS_H
#define RAFTD_HOST_DISPATCH_KEY_LIMITS_H

#include "raftd/host/base/base.h"

/* The check of one request.  `status` and *err show the first excess. */
struct limits {
	const struct host *host;
	bool has_batch; /* see limits_is_batch() */
	enum wire_status status;
	struct wire_error *err;
	uint32_t touches;
	bool has_range; /* a touch has reported a range of keys */
};

/* Return true if this method stores a batch of Kafka's records. */
bool limits_is_batch(struct mp_span method);
/* Return true if a range can contain only its first key. */
bool limits_is_one_key(struct mp_span from, struct mp_span to);
/* Check one touch of the report.  `limits` is a struct limits. */
void limits_check_touch(void *limits, const struct fsm_touch *);
/* Check a command after its report.  Return WIRE_OK or WIRE_TOO_LARGE. */
enum wire_status limits_check_request(
    struct limits *, const struct request *, const struct fsm_traits *);
/*
 * Log a warning if appends have grown a value beyond the limit of a request,
 * and again whenever the length has doubled.
 */
void limits_warn_of_appends(struct host *);

#endif
