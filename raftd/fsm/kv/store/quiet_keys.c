/*
 * quiet_keys.c - prove that keys have not changed in revisions that the history
 * no longer has.
 *
 * A put leaves its revision in the tree until the key's deletion leaves the
 * history.  Two summaries (deletions.h) cover the deletions:
 *
 *  - `discarded` has those that have left this server's history.  Watches use
 *    it, because a later deletion is no reason to refuse a watch.
 *  - `deleted` has all.  Snapshots contain it, because it does not depend on
 *    the length of the history.
 *
 * Neither summary affects commands or the digest.
 */
#include <sys/param.h>

#include "raftd/fsm/kv/store/kvstore.h"

static size_t
get_shared_len(struct mp_span key, const struct record *r)
{
	return r != NULL ? tree_common_len(key, record_key_span(r)) : 0;
}

void
quiet_note_deletion(struct fsm *f, const struct tree_path *path, uint64_t rev)
{
	const struct tree_pos at = tree_pos_of(&f->tree, path);
	struct tree_pos after = at, before = at;
	const struct mp_span key = record_key_span(tree_next(&after));
	size_t len = get_shared_len(key, tree_next_live(&after));

	/* The deletion of a range leaves many tombstones before the key.  Skip
	 * them only if a key before them can have a longer stem. */
	if (get_shared_len(key, tree_prev(&before)) > len) {
		size_t other;

		before = at;
		other = get_shared_len(key, tree_prev_live(&before));
		len = MAX(len, other);
	}
	deletions_add(&f->deleted, key, len, rev);
}

void
quiet_note_discard(struct fsm *f, const struct tree_path *path)
{
	struct tree_pos after = tree_pos_of(&f->tree, path), before = after;
	const struct record *r = tree_next(&after);
	const struct mp_span key = record_key_span(r);
	/* Tombstones count, because their keys may have been live then. */
	const size_t next = get_shared_len(key, tree_next(&after));
	const size_t prev = get_shared_len(key, tree_prev(&before));

	deletions_add(&f->discarded, key, MAX(next, prev), record_mod_rev(r));
}

void
quiet_forget(struct fsm *f, uint64_t rev)
{
	deletions_reset(&f->deleted, rev);
	deletions_reset(&f->discarded, rev);
}

struct proof {
	const struct key_set *keys;
	uint64_t since, oldest;
	uint64_t scans; /* versions that it may still read */
	bool has_key;	/* a key was live from `since` until `oldest` */
};

/* Return true if no version of this key is known or suspected in the gap. */
static bool
check_versions(struct proof *p, const struct record *r)
{
	for (; p->scans > 0; r = record_older(r)) {
		p->scans--;
		if (record_mod_rev(r) <= p->oldest) {
			p->has_key = p->has_key || record_is_live(r);
			return record_mod_rev(r) <= p->since;
		}
		/* A snapshot lacks the versions that its last revision has
		 * replaced. */
		if (record_older(r) == NULL)
			return record_is_live(r) &&
			       record_create_rev(r) == record_mod_rev(r);
	}
	return false;
}

static bool
check_tree(struct proof *p, const struct tree *t)
{
	const struct mp_span first = key_set_first(p->keys);
	struct tree_pos pos = tree_seek(t, first.p, first.len);
	const struct record *r;

	while ((r = p->has_key ? tree_next_newer(&pos, p->since)
			       : tree_next(&pos)) != NULL &&
	       key_set_contains(p->keys, record_key_span(r)))
		if (!check_versions(p, r))
			return false;
	return true;
}

bool
quiet_between(const struct fsm *f, const struct key_set *keys, uint64_t since,
    uint64_t oldest, uint64_t *scans)
{
	struct proof p = {keys, since, oldest, *scans, false};
	const bool lacks_puts =
	    since >= f->discarded.start && check_tree(&p, &f->tree);

	*scans = p.scans;
	if (!lacks_puts)
		return false;
	return (p.has_key && !keys->prefix) ||
	       deletions_exclude(&f->discarded, keys, since, p.has_key);
}
