/*
 * keys_hash.c - the method keys.hash: a digest of the records at a revision.
 */
#include "raftd/fsm/kv/keys_hash.h"

#include "raftctl/lib/base/text/hex.h"
#include "raftd/fsm/digest.h"
#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/store/long_queries.h"

enum wire_status
keys_hash_query(const struct fsm *f, uint64_t rev, struct mp_buf *reply,
    struct wire_error *err)
{
	size_t i = kvstore_since(f, rev),
	       changes = f->history.changes.count - i;
	struct fsm_digest sum = f->sum;
	const struct record *r;
	char text[33] = "";

	if (changes > KEYS_HASH_CHANGES_MAX)
		return kvargs_fail(err, WIRE_USAGE,
		    "cannot hash revision %llu: more than %u changes follow it",
		    (unsigned long long)rev, (unsigned)KEYS_HASH_CHANGES_MAX);
	if (changes > 0 && progress_scans_left(f->progress) == 0)
		return WIRE_NOT_APPLIED;
	progress_add_scans(f->progress, changes);
	for (; (r = kvstore_change(f, i)) != NULL; i++) {
		if (record_is_live(r))
			digest_sub(&sum, record_get_digest(r));
		if (record_is_live(record_older(r)))
			digest_add(&sum, record_get_digest(record_older(r)));
	}
	hex_encode_u64(sum.hi, text);
	hex_encode_u64(sum.lo, text + 16);
	mp_put_map(reply, 5);
	mp_put_kv_u64(reply, "rev", rev);
	mp_put_kv_u64(reply, "current_rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_kv_u64(reply, "compacted", f->compacted);
	mp_put_kv_str(reply, "digest", text);
	return WIRE_OK;
}
