/*
 * touches.c - report what the methods of the store touch.
 */
#include "raftd/fsm/kv/touches.h"

#include "raftd/fsm/kv/args/txnargs.h"
#include "raftd/fsm/kv/kv.h"

static void
report_named(const struct fsm_report *r, enum fsm_object object,
    enum fsm_use use, struct mp_span name)
{
	const struct fsm_touch t = {.object = object, .use = use, .name = name};

	fsm_report(r, &t);
}

static void
report_range(
    const struct fsm_report *r, enum fsm_use use, const struct kv_args *range)
{
	const struct fsm_touch t = {.object = FSM_RANGE,
	    .use = use,
	    .name = range->key,
	    .from = range->from,
	    .to = range->to};

	fsm_report(r, &t);
}

static void
report_kept_lease(const struct fsm_report *r, uint64_t id, bool is_simple)
{
	const struct fsm_touch t = {.object = FSM_LEASE,
	    .use = FSM_CHANGES,
	    .lease = id,
	    .is_simple = is_simple,
	    .keeps_lease = true};

	fsm_report(r, &t);
}

/*
 * Report the options of a write.  The result of a write with `if_lock` shows
 * whether this lock is held.
 */
static inline void
report_options(
    const struct kv_args *a, const struct fsm_report *r, bool is_simple)
{
	if (a->has.if_lock)
		fsm_report(r, &(struct fsm_touch){.object = FSM_NAME,
				  .use = FSM_READS,
				  .name = a->if_lock,
				  .is_simple = is_simple});
	if (a->has.lease)
		report_kept_lease(r, a->lease, is_simple);
}

static inline void
report_simple(const struct kv_args *a, const struct fsm_report *r,
    enum fsm_use use, struct mp_span key)
{
	const struct fsm_touch t = {.object = FSM_KEY,
	    .use = use,
	    .name = key,
	    .value = a->value,
	    .is_simple = true,
	    .is_plain = a->own_options == 0};

	fsm_report(r, &t);
}

/* ---- keys -------------------------------------------------------------- */

void
touches_put(const struct kv_args *a, const struct fsm_report *r)
{
	report_simple(a, r, FSM_STORES, a->key);
	report_options(a, r, true);
}

void
touches_delete(const struct kv_args *a, const struct fsm_report *r)
{
	struct mp_cur keys = a->keys;
	struct mp_span key;

	for (uint32_t i = 0; i < a->key_count; i++)
		if (mp_read_bytes(&keys, &key) == 0)
			report_simple(a, r, FSM_CHANGES, key);
	report_options(a, r, true);
}

void
touches_incr(const struct kv_args *a, const struct fsm_report *r)
{
	report_named(r, FSM_KEY, FSM_COMPUTES, a->key);
	report_options(a, r, false);
}

void
touches_append(const struct kv_args *a, const struct fsm_report *r)
{
	const struct fsm_touch t = {.object = FSM_TOPIC,
	    .use = FSM_STORES,
	    .name = a->key,
	    .key_len = a->key.len + 1 + KV_ENTRY_ID_LEN,
	    .value = fsm_longest_value(a->keys, a->key_count)};

	fsm_report(r, &t);
	report_options(a, r, false);
}

void
touches_get(const struct kv_args *a, const struct fsm_report *r)
{
	report_simple(a, r, FSM_READS, a->key);
}

void
touches_range(const struct kv_args *a, const struct fsm_report *r)
{
	report_range(r, FSM_READS, a);
}

void
touches_queue(const struct kv_args *a, const struct fsm_report *r)
{
	report_range(r, FSM_CHANGES, a);
}

void
touches_watch(const struct kv_args *a, const struct fsm_report *r)
{
	report_named(r, a->prefix ? FSM_RANGE : FSM_KEY, FSM_READS, a->key);
}

void
touches_nothing(const struct kv_args *a, const struct fsm_report *r)
{
	(void)a;
	(void)r;
}

/* ---- transactions ------------------------------------------------------ */

static void report_txn(struct mp_cur, const struct fsm_report *);

static void
report_txn_put(const struct txn_op *o, const struct fsm_report *r)
{
	const struct fsm_touch t = {.object = FSM_KEY,
	    .use = FSM_STORES,
	    .name = o->key,
	    .value = o->value,
	    .is_plain =
		!o->append && !o->keep_value && o->lease == 0 && o->ttl == 0};

	fsm_report(r, &t);
	if (o->lease != 0)
		report_kept_lease(r, o->lease, false);
}

static void
report_operations(struct mp_cur c, uint32_t count, const struct fsm_report *r)
{
	struct txn_op o;

	while (count-- > 0 && txn_read_op(&c, &o, NULL) == WIRE_OK)
		switch (o.kind) {
		case TXN_PUT:
			report_txn_put(&o, r);
			break;
		case TXN_DEL:
			if (o.is_range)
				report_range(r, FSM_CHANGES, &o.range);
			else
				report_named(r, FSM_KEY, FSM_CHANGES, o.key);
			break;
		case TXN_GET:
			report_named(r, FSM_KEY, FSM_READS, o.key);
			break;
		case TXN_RANGE:
			report_range(r, FSM_READS, &o.range);
			break;
		case TXN_NESTED:
			report_txn(o.txn, r);
			break;
		}
}

/* Report a transaction.  The parser has limited the depth of the recursion. */
static void
report_txn(struct mp_cur c, const struct fsm_report *r)
{
	struct txn_compare m;
	struct txn_lists l;

	(void)txn_read_lists(c, &l, NULL);
	while (l.conds-- > 0 && txn_read_compare(&l.cond, &m, NULL) == WIRE_OK)
		if (m.lock.len > 0)
			report_named(r, FSM_NAME, FSM_READS, m.lock);
		else if (m.is_range)
			report_range(r, FSM_READS, &m.range);
		else
			report_named(r, FSM_KEY, FSM_READS, m.key);
	report_operations(l.yes, l.yes_ops, r);
	report_operations(l.no, l.no_ops, r);
}

void
touches_txn(const struct kv_args *a, const struct fsm_report *r)
{
	report_txn(a->txn, r);
}

/* ---- leases and locks -------------------------------------------------- */

void
touches_renewal(const struct kv_args *a, const struct fsm_report *r)
{
	struct mp_cur ids = a->keys;
	uint64_t id;

	if (a->key_count == 0)
		report_kept_lease(r, a->number, false);
	for (uint32_t i = 0; i < a->key_count; i++)
		if (mp_read_u64(&ids, &id) == 0)
			report_kept_lease(r, id, false);
}

void
touches_lease(const struct kv_args *a, const struct fsm_report *r)
{
	const struct fsm_touch t = {
	    .object = FSM_LEASE, .use = FSM_CHANGES, .lease = a->number};

	fsm_report(r, &t);
}

void
touches_lock(const struct kv_args *a, const struct fsm_report *r)
{
	report_named(r, FSM_NAME, FSM_CHANGES, a->key);
	report_options(a, r, false);
}

/* The lease only selects the place in the lock, so it is not reported. */
void
touches_unlock(const struct kv_args *a, const struct fsm_report *r)
{
	report_named(r, FSM_NAME, FSM_CHANGES, a->key);
}

void
touches_lock_wait(const struct kv_args *a, const struct fsm_report *r)
{
	report_named(r, FSM_NAME, FSM_READS, a->key);
}
