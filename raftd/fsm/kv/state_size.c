/*
 * state_size.c - the memory size of the state, and the commands that enlarge
 * it.
 */
#include "raftd/fsm/kv/state_size.h"

/*
 * Overhead of a record: its header, its entry in the tree, and the bytes that
 * malloc adds.
 *
 * The value was measured in an early release, with 10 million records.  Records
 * now have less than half of this overhead.  The value is unchanged, because a
 * cluster may still have servers that run that release.  A store that has
 * reached the size limit must also fit into the memory of those servers.
 */
#define KEY_OVERHEAD 96
/* Size of a lease in bytes, with its entries in both trees and one key. */
#define LEASE_COST 256

uint64_t
quota_used(const struct fsm *f)
{
	return f->bytes + f->keys * KEY_OVERHEAD +
	       (f->leases.timer_count + f->leases.count) * LEASE_COST;
}

static bool txn_grows(struct mp_cur);

/*
 * Return true if a list of operations may increase the size of the state.  The
 * list has the form [{"put": ...}, {"txn": ...}, ...].
 *
 * NOTE: a list that occurs twice counts as empty.  Servers refuse such a
 * transaction before the log, but old logs must replay as before.
 */
static bool
list_grows(const struct mp_map *txn, const char *list)
{
	struct mp_span name;
	struct mp_cur c, args;
	uint32_t count, pairs;

	if (mp_get(txn, list, &c) < 0 || mp_read_array(&c, &count) < 0)
		return false;
	while (count-- > 0) {
		if (mp_read_map(&c, &pairs) < 0 || pairs != 1 ||
		    mp_read_bytes(&c, &name) < 0)
			return true; /* txn_parser refuses it */
		args = c;
		if (mp_skip(&c) < 0 || mp_span_eq(name, "put") ||
		    (mp_span_eq(name, "txn") && txn_grows(args)))
			return true;
	}
	return false;
}

/*
 * Return true if either branch of a transaction (`then` or `else`) may increase
 * the size of the state.  MP_DEPTH_MAX limits the recursion.
 */
static bool
txn_grows(struct mp_cur txn)
{
	struct mp_map m;

	return mp_read_mapping(&txn, &m) < 0 || list_grows(&m, "then") ||
	       list_grows(&m, "else");
}

bool
quota_txn_grows(const struct kv_args *a)
{
	return txn_grows(a->txn);
}

bool
quota_always_grows(const struct kv_args *a)
{
	(void)a;
	return true;
}

uint32_t
quota_ids_left(const struct fsm *f, struct mp_span id)
{
	return sessions_room(&f->sessions, id);
}
