/*
 * key_limits.c - the longest keys and values that this server accepts.
 *
 * --key-max and --value-max can be lower than the limits of the protocol.
 * These options apply to everything that a write would store.  They cover the
 * methods `put`, `incr` and `append`, and each `put` in a transaction, even in
 * a nested transaction.  The limits are not part of the replicated state:
 * entries in the log are applied even if the limits are lower now.
 *
 * --txn-ops-max limits the size of transactions in the same way.
 *
 * The limits do not apply to the cluster's own records about groups and topics,
 * only to data that users store.
 *
 * This check lets a malformed write pass, because the state machine's accept()
 * refuses such a write.
 */
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/wire/registry.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/kv/txnargs.h"
#include "raftd/host/host_internal.h"
#include "raftd/host/log/retain_log.h"

static bool
is_within(const char *what, size_t len, size_t max, struct wire_error *err)
{
	if (len <= max)
		return true;
	(void)snprintf(err->message, sizeof(err->message),
	    "%s too long: %zu bytes, the limit is %zu", what, len, max);
	return false;
}

static bool
key_fits(const struct host *h, size_t len, struct wire_error *err)
{
	return is_within("key", len, h->opt.key_len_max, err);
}

static bool
value_fits(const struct host *h, struct mp_cur *c, struct wire_error *err)
{
	struct mp_span value;

	return mp_read_bytes(c, &value) < 0 ||
	       is_within("value", value.len, h->opt.value_len_max, err);
}

static bool
values_fit(const struct host *h, struct mp_cur *c, struct wire_error *err)
{
	uint32_t count;

	if (mp_read_array(c, &count) < 0)
		return true;
	while (count-- > 0)
		if (!value_fits(h, c, err))
			return false;
	return true;
}

static bool txn_fits(const struct host *, struct mp_cur, struct wire_error *);

static bool
ops_fit(const struct host *h, struct mp_cur c, uint32_t count,
    struct wire_error *err)
{
	struct txn_op o;

	while (count-- > 0 && txn_read_op(&c, &o, NULL) == WIRE_OK) {
		if (o.kind == TXN_NESTED && !txn_fits(h, o.txn, err))
			return false;
		if (o.kind == TXN_PUT && !registry_is_ours(o.key) &&
		    (!key_fits(h, o.key.len, err) ||
			!is_within(
			    "value", o.value.len, h->opt.value_len_max, err)))
			return false;
	}
	return true;
}

/*
 * Check a transaction.  The recursion is limited, because mp_scan() has refused
 * deeply nested transactions.
 */
static bool
txn_fits(const struct host *h, struct mp_cur c, struct wire_error *err)
{
	struct txn_lists l;

	return txn_read_lists(c, &l, NULL) != WIRE_OK ||
	       (ops_fit(h, l.yes, l.yes_ops, err) &&
		   ops_fit(h, l.no, l.no_ops, err));
}

/*
 * Check the number of operations in a client's transaction.  A leader does not
 * check a forwarded transaction, so that the result for a client does not
 * depend on which server is the leader.
 */
static bool
txn_is_short(const struct host *h, const struct request *r, struct mp_cur txn,
    struct wire_error *err)
{
	uint64_t max =
	    h->opt.txn_ops_max != 0 ? h->opt.txn_ops_max : TXN_OPS_MAX;

	return r->client == 0 ||
	       txn_check_size(txn, (uint32_t)max, err) == WIRE_OK;
}

/* Check the keys and values that a write with these parameters would store. */
static bool
records_fit(
    const struct host *h, const struct request *r, struct wire_error *err)
{
	struct mp_cur c = mp_cur_span(r->params);
	struct mp_span key;
	uint32_t count;

	if (mp_read_array(&c, &count) < 0)
		return true;
	if (mp_span_eq(r->method, "txn"))
		return txn_is_short(h, r, c, err) && txn_fits(h, c, err);
	if (mp_read_bytes(&c, &key) < 0 || registry_is_ours(key))
		return true;
	if (mp_span_eq(r->method, "put"))
		return key_fits(h, key.len, err) && value_fits(h, &c, err);
	if (mp_span_eq(r->method, "incr"))
		return key_fits(h, key.len, err);
	if (mp_span_eq(r->method, "stream.append")) /* topic, partition, data */
		return mp_skip(&c) < 0 || value_fits(h, &c, err);
	if (!mp_span_eq(r->method, "append"))
		return true;
	/* A stream group has topics, but no keys. */
	return (retains(h) ||
		   key_fits(h, key.len + 1 + KV_ENTRY_ID_LEN, err)) &&
	       values_fit(h, &c, err);
}

bool
limits_allow(
    const struct host *h, const struct request *r, struct wire_error *err)
{
	return records_fit(h, r, err) &&
	       is_within("request", r->len - r->guard.len,
		   host_request_len_max(&h->opt), err);
}
