/*
 * store_ops.c - operations that concern several keys, topics, locks or leases.
 *
 * A txn uses three adjacent keys: if the first is unchanged, it writes that
 * key, writes or deletes the second, and reads the third.  A lease is sometimes
 * renewed before it expires.
 */
#include "loadgen/load/store_ops.h"

#include <string.h>

#include "loadgen/load/operations.h"
#include "raftctl/lib/wire/frame.h"

#define LEASE_TTL_MIN_MS 50u
#define LEASE_TTL_MAX_MS 500u
#define CONSUME_MAX 50u

/*
 * Return a pointer to the last known revision of a key.  The array has entries
 * only for the initial keys, so keys that are inserted later share these
 * entries.
 */
static uint64_t *
rev_of(struct ops *o, uint64_t key)
{
	return &o->revs[key % o->opt->work.keys];
}

static void
begin_request(
    struct mp_buf *out, uint32_t msgid, const char *method, uint32_t params)
{
	frame_put_request(out, msgid, method);
	mp_put_array(out, params);
}

static void
put_key(struct ops *o, struct mp_buf *out, uint64_t key)
{
	struct mp_span k = ops_key(o, key);

	mp_put_bin(out, k.p, k.len);
}

static void
put_new_value(struct ops *o, struct op *op, struct mp_buf *out)
{
	struct mp_span v = ops_value(o, op->id = o->next_id++);

	mp_put_bin(out, v.p, v.len);
}

static void
put_read_mode(struct ops *o, struct mp_buf *out)
{
	if (o->opt->read != RUN_LINEARIZABLE)
		mp_put_kv_str(out, "read", run_read_names[o->opt->read]);
}

static uint32_t
has_read_mode(const struct ops *o)
{
	return o->opt->read != RUN_LINEARIZABLE;
}

static void
put_ifrev(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	begin_request(out, msgid, "put", 3);
	put_key(o, out, op->key);
	put_new_value(o, op, out);
	mp_put_map(out, 1);
	mp_put_kv_u64(out, "if_rev", *rev_of(o, op->key));
}

static void
put_range(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	begin_request(out, msgid, "list", 2);
	mp_put_bin(out, o->opt->prefix, strlen(o->opt->prefix));
	mp_put_map(out, 2 + has_read_mode(o));
	mp_put_str(out, "from");
	put_key(o, out, op->key);
	mp_put_kv_u64(out, "limit", 1 + work_below(o->work, WORK_RANGE_MAX));
	put_read_mode(o, out);
}

/*
 * Begin an operation of a transaction: {name: {"key": key, ...}}.  The caller
 * must then add the remaining pairs to the inner map.  `pairs` is their number.
 */
static void
put_part(struct ops *o, struct mp_buf *out, const char *name, uint64_t key,
    uint32_t pairs)
{
	mp_put_map(out, 1);
	mp_put_str(out, name);
	mp_put_map(out, 1 + pairs);
	mp_put_str(out, "key");
	put_key(o, out, key);
}

/*
 * Write a transaction for three neighbouring keys.  If the first key has not
 * changed, the transaction changes the first and the second key, and reads the
 * third.  Otherwise the transaction reads the first two keys.
 */
static void
put_txn(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	uint64_t a = op->key, b = a + 1, c = a + 2;
	bool deletes = work_below(o->work, 4) == 0;

	begin_request(out, msgid, "txn", 1);
	mp_put_map(out, 3);
	mp_put_str(out, "if");
	mp_put_array(out, 1);
	mp_put_map(out, 2);
	mp_put_str(out, "key");
	put_key(o, out, a);
	mp_put_kv_u64(out, "rev", *rev_of(o, a));
	mp_put_str(out, "then");
	mp_put_array(out, 3);
	put_part(o, out, "put", a, 1);
	mp_put_str(out, "value");
	put_new_value(o, op, out);
	put_part(o, out, deletes ? "del" : "put", b, !deletes);
	if (!deletes) {
		mp_put_str(out, "value");
		put_new_value(o, op, out);
	}
	put_part(o, out, "get", c, 0);
	mp_put_str(out, "else");
	mp_put_array(out, 2);
	put_part(o, out, "get", a, 0);
	put_part(o, out, "get", b, 0);
}

static void
put_publish(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	uint32_t i, n = 1 + (uint32_t)work_below(o->work, 3);

	begin_request(out, msgid, "append", 2);
	put_key(o, out, op->key);
	mp_put_array(out, n);
	for (i = 0; i < n; i++)
		put_new_value(o, op, out);
}

static void
put_consume(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	struct call_state *s = &op->state;
	char prefix[RUN_PREFIX_MAX + 32];
	struct mp_span topic;

	if (s->topic == 0) {
		s->topic = op->key + 1;
		s->last_len = 0;
	}
	topic = ops_key(o, s->topic - 1);
	memcpy(prefix, topic.p, topic.len);
	prefix[topic.len] = '/';
	begin_request(out, msgid, "list", 2);
	mp_put_bin(out, prefix, topic.len + 1);
	mp_put_map(out, 1 + (s->last_len > 0) + has_read_mode(o));
	if (s->last_len > 0)
		mp_put_kv_bin(out, "after", s->last, s->last_len);
	mp_put_kv_u64(out, "limit", CONSUME_MAX);
	put_read_mode(o, out);
}

static void
put_watch(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	struct call_state *s = &op->state;

	begin_request(out, msgid, "watch.next", 2);
	mp_put_bin(out, o->opt->prefix, strlen(o->opt->prefix));
	mp_put_map(out, s->is_watching ? 3 : 1);
	mp_put_kv_bool(out, "prefix", true);
	if (!s->is_watching)
		return;
	mp_put_kv_u64(out, "since", s->since);
	mp_put_kv_u64(out, "wait", CALL_WATCH_WAIT_MS);
}

static void
put_lock(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	struct call_hold *s = &op->state.lock;
	struct mp_span name;

	if (s->step == CALL_FIRST)
		s->key = op->key;
	if (s->step == CALL_USE) {
		begin_request(out, msgid, "put", 3);
		put_key(o, out, s->key);
		put_new_value(o, op, out);
		mp_put_map(out, 2);
		name = ops_key(o, s->key);
		mp_put_kv_bin(out, "if_lock", name.p, name.len);
		mp_put_kv_u64(out, "if_token", s->token);
		return;
	}
	begin_request(out, msgid, s->step == CALL_FIRST ? "lock" : "unlock", 2);
	put_key(o, out, s->key);
	if (s->step == CALL_FIRST) {
		mp_put_map(out, 2);
		mp_put_kv_u64(out, "ttl", CALL_LOCK_TTL_MS);
		mp_put_kv_bool(out, "queue", false);
	} else {
		mp_put_map(out, 1);
		mp_put_kv_u64(out, "lease", s->lease);
	}
}

/*
 * Write the next request of a lease operation.  Each lease has a new key that
 * no other client uses, because a second put of the key would end the lease.
 */
static void
put_lease(struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	struct call_hold *s = &op->state.lease;
	uint64_t ttl = LEASE_TTL_MIN_MS +
		       work_below(o->work, LEASE_TTL_MAX_MS - LEASE_TTL_MIN_MS);

	switch (s->step) {
	case CALL_FIRST:
		s->key = o->opt->work.keys + o->next_id;
		s->lease = 0;
		begin_request(out, msgid, "put", 3);
		put_key(o, out, s->key);
		put_new_value(o, op, out);
		mp_put_map(out, 1);
		mp_put_kv_u64(out, "ttl", ttl);
		return;
	case CALL_RENEW:
		begin_request(out, msgid, "lease.renew", 1);
		mp_put_u64(out, s->lease);
		return;
	default:
		begin_request(out, msgid, "get", 2);
		put_key(o, out, s->key);
		mp_put_map(out, 1 + has_read_mode(o));
		mp_put_kv_bool(out, "state", true);
		put_read_mode(o, out);
	}
}

bool
calls_write(const struct call_state *s)
{
	return s->lease.step == CALL_FIRST || s->lease.step == CALL_RENEW;
}

void
calls_put_request(
    struct ops *o, struct op *op, uint32_t msgid, struct mp_buf *out)
{
	static void (*const put_functions[])(
	    struct ops *, struct op *, uint32_t, struct mp_buf *) = {put_ifrev,
	    put_range, put_txn, put_publish, put_consume, put_lock, put_lease,
	    put_watch, stream_produce, stream_fetch, stream_trim};

	put_functions[op->kind - WORK_IFREV](o, op, msgid, out);
}

/* ---- responses ---------------------------------------------------------- */

/*
 * Set *rev to the revision of the record in m[key], or to 0 if that record is
 * nil.
 */
static int
record_rev(const struct mp_map *m, const char *key, uint64_t *rev)
{
	struct mp_cur c;
	struct mp_map record;

	if (mp_get(m, key, &c) < 0)
		return -1;
	*rev = 0;
	if (mp_peek(&c) == MP_NIL)
		return 0;
	return mp_read_mapping(&c, &record) < 0 ||
		       mp_get_u64(&record, "mod_rev", rev) < 0
		   ? -1
		   : 0;
}

static int
save_put_rev(struct ops *o, const struct op *op, const struct mp_map *m)
{
	bool succeeded;

	if (mp_get_bool(m, "succeeded", &succeeded) < 0)
		return -1;
	o->not_swapped += op->measured && !succeeded;
	return succeeded ? mp_get_u64(m, "rev", rev_of(o, op->key))
			 : record_rev(m, "prev", rev_of(o, op->key));
}

static int
save_txn_rev(struct ops *o, const struct op *op, const struct mp_map *m)
{
	struct mp_cur results;
	struct mp_map record;
	bool succeeded;
	uint32_t n;

	if (mp_get_bool(m, "succeeded", &succeeded) < 0 ||
	    mp_get(m, "results", &results) < 0 ||
	    mp_read_array(&results, &n) < 0 || n == 0)
		return -1;
	o->not_swapped += op->measured && !succeeded;
	if (succeeded)
		return mp_get_u64(m, "rev", rev_of(o, op->key));
	if (mp_peek(&results) == MP_NIL) {
		*rev_of(o, op->key) = 0;
		return 0;
	}
	return mp_read_mapping(&results, &record) < 0
		   ? -1
		   : mp_get_u64(&record, "mod_rev", rev_of(o, op->key));
}

/*
 * Save the key of the last record as the read position.  At the end of the
 * topic, sometimes switch to another topic.
 */
static int
save_position(struct ops *o, struct op *op, const struct mp_map *m)
{
	struct call_state *s = &op->state;
	struct mp_cur records;
	struct mp_map record;
	struct mp_span key;
	uint32_t n, i;

	if (mp_get(m, "records", &records) < 0 ||
	    mp_read_array(&records, &n) < 0)
		return -1;
	for (i = 0; i < n; i++)
		if (mp_read_mapping(&records, &record) < 0 ||
		    mp_get_bytes(&record, "key", &key, sizeof(s->last)) < 0)
			return -1;
	if (n > 0) {
		memcpy(s->last, key.p, key.len);
		s->last_len = key.len;
	} else if (work_below(o->work, 20) == 0) {
		s->topic = 0;
	}
	return 0;
}

static int
advance_lock(struct ops *o, struct op *op, const struct mp_map *m)
{
	struct call_hold *s = &op->state.lock;
	bool yes = true;

	if (s->step == CALL_FIRST) {
		if (mp_get_bool(m, "held", &yes) < 0 ||
		    mp_get_u64(m, "token", &s->token) < 0 ||
		    mp_get_u64(m, "lease", &s->lease) < 0)
			return -1;
		if (yes)
			s->step = CALL_USE;
		s->uses = 1 + (unsigned)work_below(o->work, 3);
	} else if (s->step == CALL_USE) {
		if (mp_get_bool(m, "succeeded", &yes) < 0)
			return -1;
		/* If the write was refused, the client no longer has the
		 * lock. */
		if (!yes || --s->uses == 0)
			s->step = yes ? CALL_LAST : CALL_FIRST;
	} else {
		s->step = CALL_FIRST;
	}
	o->not_swapped += op->measured && !yes;
	return 0;
}

static int
advance_lease(struct ops *o, struct op *op, const struct mp_map *m)
{
	struct call_hold *s = &op->state.lease;
	struct mp_map record;
	struct mp_cur c;

	if (s->step == CALL_USE) {
		if (mp_get(m, "record", &c) < 0)
			return -1;
		if (mp_peek(&c) == MP_NIL) {
			s->step = CALL_FIRST;
			return 0;
		}
		if (mp_read_mapping(&c, &record) < 0 ||
		    mp_get_u64(&record, "lease", &s->lease) < 0)
			return -1;
		if (s->uses > 0 && work_below(o->work, 8) == 0) {
			s->uses--;
			s->step = CALL_RENEW;
		}
		return 0;
	}
	if (s->step == CALL_FIRST)
		s->uses = (unsigned)work_below(o->work, 4);
	s->step = CALL_USE;
	return 0;
}

static int
save_watch_rev(struct op *op, const struct mp_map *m)
{
	op->state.is_watching = true;
	return mp_get_u64(m, "rev", &op->state.since);
}

enum wire_status
calls_read_response(struct ops *o, struct op *op, struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;
	int r = mp_read_mapping(&c, &m);

	if (r == 0) {
		switch (op->kind) {
		case WORK_IFREV:
			r = save_put_rev(o, op, &m);
			break;
		case WORK_TXN:
			r = save_txn_rev(o, op, &m);
			break;
		case WORK_CONSUME:
			r = save_position(o, op, &m);
			break;
		case WORK_LOCK:
			r = advance_lock(o, op, &m);
			break;
		case WORK_LEASE:
			r = advance_lease(o, op, &m);
			break;
		case WORK_WATCH:
			r = save_watch_rev(op, &m);
			break;
		case WORK_PRODUCE:
		case WORK_FETCH:
		case WORK_TRIM:
			r = stream_read_response(o, op, &m);
			break;
		default:
			break;
		}
	}
	return r < 0 ? WIRE_PROTOCOL_ERROR : WIRE_OK;
}

void
calls_failed(struct ops *o, struct op *op, enum wire_status status)
{
	struct call_state *s = &op->state;

	if (op->kind >= WORK_PRODUCE)
		stream_failed(o, op, status);
	/* Start again with a new lock or lease.  The old lock or lease
	 * expires, because the client does not renew it. */
	if (status == WIRE_UNKNOWN || status == WIRE_ABSENT) {
		if (op->kind == WORK_LOCK)
			s->lock.step = CALL_FIRST;
		if (op->kind == WORK_LEASE)
			s->lease.step = CALL_FIRST;
	}
	if (op->kind == WORK_WATCH && status == WIRE_COMPACTED)
		s->is_watching = false;
}
