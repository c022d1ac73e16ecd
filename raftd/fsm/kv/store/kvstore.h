/*
 * kvstore.h - the state of the key-value store, and the functions that change
 * it.
 *
 * Invariants (kvstore_check):
 *  - The tree contains the newest version of each key, which can be a
 *    tombstone.  Each version links to the version that it replaced.  The
 *    versions of a key therefore form a chain that begins with the newest
 *    version.
 *  - `history` contains all changes after the revision `floor`, in the order of
 *    their revisions.  If has_floor_changes is set, it begins with all changes
 *    of `floor` itself, but lacks the versions that they replaced.
 *  - A reader can see the store at any revision r >= floor.  The content of a
 *    key at r is the first version in its chain whose mod_rev is at most r.
 *  - `sum` is the sum of the digests of all live records, see digest.h.
 *  - `keys` is the number of live records.  `bytes` is the total size of their
 *    keys and values.
 *
 * Neither the results of commands nor the digest depend on the length of the
 * history, because kvload() loads only the last revision.  However,
 * `compacted` is part of the state.  It is the revision before which the
 * history was discarded at the request of a client.
 *
 * The saved form (the snapshot format) uses little-endian integers:
 *
 *	offset	size
 *	0	8	"raftkv2\n", or "raftkv3\n" after the first lease,
 *			or "raftkv4\n" at feature level 2 or higher
 *	8	4	group
 *	12	2	feature level in raftkv4, otherwise 0
 *	14	2	fsm_rules.streams_upgraded
 *	16	8	revision
 *	24	8	replicated time, ms
 *	32	8	applied index
 *	40	8	number of records
 *	48	8	bytes of all keys and values
 *	only in raftkv4
 *		4	longest value that appends may produce
 *		4	1: unstarted, see restored_cluster.h; else 0
 *		8	compacted revision, 0: none
 *	then	...	the records, in the order of their keys:
 *		4	value length
 *		2	key length
 *		8	create_rev
 *		8	mod_rev
 *		8	version
 *		...	key, value
 *	then the sections of the types 1 to 3, in this order.  Each section
 *	begins with 16 bytes:
 *		4	type
 *		4	0
 *		8	number of items
 *	type 1	sessions (session.h).  The first item is
 *		8	horizon
 *		and the others are the timed sessions and then the lasting
 *		ones, each kind in the order of last use:
 *		1	length of the ID
 *		1	kind: 0 timed, 1 lasting
 *		2	0
 *		4	number of outcomes
 *		8	since
 *		8	used
 *		8	ack
 *		...	ID, and the outcomes in the order of seq:
 *			8	seq
 *			8	fingerprint of the request
 *			4	length of the data
 *			1	status
 *			3	0
 *			...	data
 *	The types 2 and 3 exist only in raftkv3 and raftkv4.  Each of their
 *	items begins with 4 bytes that contain the length of the rest of the
 *	item:
 *	type 2	leases (lease.h).  The first item is
 *		8	last ID that was assigned, in raftkv3 at least 1; in
 *			raftkv4 clients may have chosen higher IDs
 *		and the others, in the order of their IDs, are
 *		8	ID
 *		8	time to live, ms
 *		8	deadline, in replicated time
 *		1	1: automatic
 *		1	1: a timer
 *		1	1: a timer with a name
 *		1	0
 *		4	number of keys
 *		...	the keys, ascending: 2 bytes of length, and the key
 *		...	the key and the holder of the name, in the same form
 *	type 3	locks (lock.h).  The first item is
 *		8	number of changes
 *		8	last order number that was assigned
 *		and the others, in the order of their names, are
 *		2	length of the name
 *		2	0
 *		4	number of holders, at least 1
 *		4	number of waiters
 *		8	change number of the last change of the holders
 *		...	name, and the places: holders in the order of their
 *			tokens, then waiters in the order of arrival:
 *			8	order of arrival
 *			8	lease
 *			8	token, 0 for a waiter
 *			8	since, in replicated time
 *			8	process ID
 *			4	slots
 *			2	length of the host
 *			2	length of the holder
 *			...	host, holder
 *	type 4	the changes of the last revision, from feature level 13 on.  Its
 *		items begin with their lengths, too.  The first item is
 *		1	1: the changes follow; 0: they are unknown
 *		and the others, in the order of the history, are
 *		1	0 put, 1 delete, 2 expire
 *		...	key
 *	type 5	the summary of deletions (deletions.h), from feature level 16
 *		on.  Its items begin with their lengths, too.  The first item is
 *		8	revision after which the summary is complete
 *		...	the cells that are not 0, ascending: 2 bytes of number,
 *			and 8 bytes of revision
 *		and the others are the stems, ascending:
 *		8	last deletion in a branch without keys
 *		8	last deletion in any branch
 *		...	stem
 *	end	16	digest of the state, low half first
 *
 * A saved state is valid if these conditions are true: the keys are strictly
 * ascending, each revision is in 1..revision, the sections follow the rules of
 * session.h, lease.h and lock.h, and the counts and the digest match the
 * content.
 */
#ifndef RAFTD_FSM_KV_STORE_KVSTORE_H
#define RAFTD_FSM_KV_STORE_KVSTORE_H

#include "raftd/fsm/fsm.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/kv/memory/ring.h"
#include "raftd/fsm/kv/memory/slab.h"
#include "raftd/fsm/kv/memory/tree.h"
#include "raftd/fsm/kv/store/deletions.h"
#include "raftd/fsm/kv/store/job_index.h"
#include "raftd/fsm/kv/store/lock.h"
#include "raftd/fsm/kv/store/paused_entry.h"
#include "raftd/fsm/old_rules.h"
#include "raftd/fsm/session.h"

#define KV_HISTORY_MARKS 64

/*
 * Recent changes in revision order, each with the version that it replaced.
 */
struct kv_history {
	struct ring changes; /* the versions that these changes created */
	uint64_t bytes;	     /* memory that only the history needs */
	/* total weight of all changes so far, see fsm_watch_ops.weight */
	uint64_t weight;
	uint64_t bytes_max, ms_max; /* see kvstore_set_history() */
	/* bytes_max is lowered in steps until it reaches this value */
	uint64_t bytes_goal;
	/* Pairs of time and revision, sampled during the last ms_max
	 * milliseconds.  old_rev is the last revision before that period. */
	struct {
		uint64_t time, rev;
	} mark[KV_HISTORY_MARKS];
	uint32_t marks;
	uint64_t old_rev;
	uint64_t held_rev; /* see fsm_watch_ops.hold */
};

struct progress; /* see long_queries.h */

struct fsm {
	uint32_t group;
	struct fsm_rules rules; /* see feature_level.h */
	uint64_t applied;	/* index of the last applied entry */
	uint64_t time;		/* largest stamp of all entries, ms */
	uint64_t rev;		/* revision of the last change */
	uint64_t floor;		/* oldest revision in this server's history */
	bool has_floor_changes; /* see the invariants */
	/* The revision at which the successor of a removed group began, or 0.
	 * It is not saved, like the history. */
	uint64_t first_rev;
	/* a client compacted the history before this revision */
	uint64_t compacted;
	uint64_t keys, bytes;
	uint64_t alarms;   /* number of live records of alarms, see alarm.h */
	uint64_t auth_rev; /* mod_rev of REGISTRY_AUTH; 0: the key is absent */
	/* The same for REGISTRY_BLOCKS, and the end of its first block. */
	uint64_t blocks_rev, blocks_end_ms;
	uint64_t access_rev;		/* the same for REGISTRY_ACCESS */
	struct fsm_grown longest_grown; /* not part of the state */
	/* Time since the last entry, for queries.  It is 0 while an entry is
	 * applied, because results must be equal on all servers. */
	uint64_t query_ahead;
	/* last entry that has replaced or deleted a value; not saved */
	uint64_t last_deleted;
	uint64_t deleting_rev; /* the last revision, if it has deleted a key */
	struct fsm_digest sum;
	struct tree tree;
	struct slab slab; /* memory of all records */
	struct kv_history history;
	struct deletions deleted, discarded; /* see quiet_keys.c */
	struct sessions sessions;
	struct leases leases;
	struct locks locks;
	struct job_index jobs;
	struct kv_image *image;	     /* image that is being read, or NULL */
	struct progress *progress;   /* progress of long queries, or NULL */
	struct paused_entry *paused; /* partly applied entry, or NULL */
	struct old_rules old;	     /* follows from rules.level */
	uint32_t step_keys;	     /* PAUSED_STEP_KEYS; only tests lower it */
	/* a change ran out of memory halfway; no more entries may be applied */
	bool broken;
};

struct fsm *kvstore_new(uint32_t group);
void kvstore_free(struct fsm *);

/*
 * Return the live record of a key, or NULL.  Set *path for kvstore_put() and
 * kvstore_delete().
 */
struct record *kvstore_find(
    const struct fsm *, struct mp_span key, struct tree_path *path);
/*
 * Store a value with the revision `rev`.  If `append` is set, add the value to
 * the end of the current value.  Detach the key from its previous lease, and
 * attach it to the given lease, if any.  `path` is the result of kvstore_find()
 * for this key, and is invalid afterwards.  Return 0 or -ENOMEM.  After an
 * error, the store is unchanged.
 */
int kvstore_put(struct fsm *, uint64_t rev, struct tree_path *path,
    struct mp_span key, struct mp_span value, bool append, struct lease *);
/*
 * Replace the live record at `path` by a tombstone.  `flags` is RECORD_EXPIRED
 * or 0.  Return 0 or -ENOMEM.
 */
int kvstore_delete(
    struct fsm *, uint64_t rev, struct tree_path *path, unsigned flags);
/*
 * Set how much history to keep: the changes of the last ms_max milliseconds of
 * replicated time, but no more than bytes_max bytes.  The last
 * KV_HISTORY_REVS_MAX revisions are always kept, up to KV_HISTORY_BYTES_MAX
 * bytes.
 *
 * This setting is not part of the state, so servers can have different
 * settings.  A lower bytes_max takes effect in steps, over several entries.
 */
void kvstore_set_history(struct fsm *, uint64_t bytes_max, uint64_t ms_max);
/*
 * Remove changes that exceed the limits of kvstore_set_history(), or that a
 * client has compacted.  Call this before an entry is applied, never after it.
 * This order lets watchers receive all changes of an entry, even if these
 * changes exceed the limits.  The current revision is always kept.  One call
 * removes a limited number of changes, so a large revision leaves in parts.
 */
void kvstore_trim(struct fsm *);
/* Do the same between entries, see fsm_watch_ops.expire. */
bool kvstore_expire(struct fsm *, uint64_t now);

/*
 * Access the changes after revision `floor` by their position in the history.
 * kvstore_since() returns the position of the first change after revision
 * `rev`.  kvstore_change() returns the record that change `i` created, or NULL
 * after the last change.  For this record, record_older() returns the version
 * that the change replaced.
 */
size_t kvstore_since(const struct fsm *, uint64_t rev);
const struct record *kvstore_change(const struct fsm *, size_t i);

/*
 * Return the version of a key at revision rev, or NULL if the key did not exist
 * at that revision.
 */
const struct record *kvstore_version_at(
    const struct record *newest, uint64_t rev);

struct fsm_digest kvstore_digest(const struct fsm *);
/*
 * Compute the digest of the state from all records.  Tests compare the result
 * with kvstore_digest().
 */
struct fsm_digest kvstore_recount(const struct fsm *);
bool kvstore_check(const struct fsm *);

/*
 * kvsave.c: read the saved form of the current state in pieces, while the
 * state continues to change.  kvsave_begin() returns -EBUSY if another image
 * is being read.  kvsave_read() appends whole records until `b` contains at
 * least `want` bytes, so `want` also limits the duration of the call.  The
 * function returns 1 if more data follows, 0 at the end, or -ENOMEM.
 */
int kvsave_begin(struct fsm *);
int kvsave_read(struct fsm *, struct mp_buf *b, size_t want);
void kvsave_end(struct fsm *);
/* Write the whole saved form in one call. */
int kvsave_all(
    struct fsm *, int (*write)(void *ctx, const void *, size_t), void *ctx);
/*
 * Keep a live record that is being replaced, if the image still has to read it.
 * The image shares the record with the history, until the history clears
 * RECORD_REPLACED instead of freeing it.
 */
void kvsave_keep_record(struct fsm *, struct record *);
bool kvsave_has_record(const struct fsm *, const struct record *);
/* Let go of a record that the image has read.  Ignore it if it is not kept. */
void kvsave_release_record(struct fsm *, struct record *);
/* Copy the key of the oldest change, if the image still has to read it. */
void kvsave_copy_change(struct fsm *);

/*
 * kvload.c: load the saved form into an empty store.  The function `read` must
 * fill the whole buffer or fail.  Return 0, -EBADMSG if the state is invalid,
 * -EPROTO if the state was saved by a newer release, -ENOMEM, or the error of
 * `read`.  After an error, the store is empty.
 */
int kvload(struct fsm *, int (*read)(void *ctx, void *, size_t), void *ctx);

/*
 * last_revision.c: read the section with the changes of the last revision.
 * `puts` is the number of loaded records of this revision.
 */
struct kvform_input;
int kvload_last_revision(
    struct fsm *, const struct kvform_input *, uint64_t puts);
/* Append a loaded record to the history.  Return 0 or -ENOMEM. */
int kvstore_add_change(struct fsm *, struct record *);

/*
 * For kvload.c: add a record without history.  Return 0 and take ownership of
 * the record, or return -ENOMEM.
 */
int kvstore_add_record(struct fsm *, struct record *);
/* Allocate a record and call record_init().  Return NULL if out of memory. */
struct record *kvstore_record_new(struct fsm *, const struct record_info *);
void kvstore_record_free(struct fsm *, struct record *); /* accepts NULL */
/*
 * Attach a loaded record to a lease.  Return -EBADMSG if the key does not exist
 * or already has a lease.
 */
int kvstore_attach_lease(struct fsm *, struct mp_span key, struct lease *);
/* Return the value of a key, or no bytes if the key is absent. */
struct mp_span kvstore_get_value(struct fsm *, struct mp_span key);
/* Return true if a lease was ever created. */
static inline bool
kvstore_has_leases(const struct fsm *f)
{
	return f->leases.last_id != 0;
}
void kvstore_reset(struct fsm *);

/*
 * Remove the whole history.  Clients can then no longer read or watch older
 * revisions.
 */
void kvstore_drop_history(struct fsm *);
/*
 * Increase the revision by `revs`, and the last lease ID and the counters of
 * locks by `ids`, so that the cluster never issues the numbers in between.
 * Used when a cluster is restored or recovered.
 */
void kvstore_advance(struct fsm *, uint64_t revs, uint64_t ids);
/*
 * Replace the value of a record, but keep its revisions.  Used when a cluster
 * is restored from the state of another cluster.  This removes the history.
 * Return -ENOENT if the record does not exist or has a lease.
 */
int kvstore_rewrite(struct fsm *, struct mp_span key, struct mp_span value);

#endif
