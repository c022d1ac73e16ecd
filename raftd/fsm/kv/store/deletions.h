/*
 * deletions.h - a bounded summary of deletions, without the deleted names.
 *
 * The summary can prove that no key of a range was deleted after a revision.
 * It has two parts, and either one is enough for a proof.
 *
 * Stems serve ranges that have keys.  The stem of a deleted key is the longest
 * prefix that it shares with a remaining key.  If a prefix had some key all the
 * time, the stem of each deletion in it begins with that prefix.  When the last
 * key with a stem is deleted, its shorter stem replaces that stem.  When there
 * are too many stems, those in the most crowded branches merge into wide stems,
 * which cover every key that begins with them.
 *
 * Cells serve empty ranges.  A deletion writes its revision to the cells that
 * the hashes of its directories select.  A range had no deletion if the cell of
 * one of its directories is old.
 *
 * Invariants:
 *  - The summary covers each deletion that was added, if it is after `start`.
 *  - The stems are ascending, and each is a prefix of a key that remains.
 *  - The content depends only on the calls, so that all servers save the same
 *    bytes.  A summary that runs out of memory restarts at the new deletion.
 *
 * A summary belongs to the thread of its store.  kvstore.h has the saved form.
 */
#ifndef RAFTD_FSM_KV_STORE_DELETIONS_H
#define RAFTD_FSM_KV_STORE_DELETIONS_H

#include "raftd/fsm/key_set.h"
#include "raftd/fsm/kv/store/kvform.h"

/* Limits of the saved form.  A summary needs at most 200 kB of memory. */
#define DELETIONS_STEMS_MAX 1024
#define DELETIONS_STEM_LEN_MAX 128
#define DELETIONS_DEPTH 6 /* path components that have cells */
#define DELETIONS_ROWS (2 * DELETIONS_DEPTH + 1)
#define DELETIONS_COLUMNS 256

/* Zeros are an empty summary. */
struct deletions {
	uint64_t start;
	struct deletions_table *table; /* NULL before the first deletion */
};

/* Free the content, and cover only the revisions after `start`. */
void deletions_reset(struct deletions *, uint64_t start);
/*
 * Add a deletion.  Revisions must not decrease.  `stem_len` is at least the
 * length of the longest prefix that the key shares with another live key.
 */
void deletions_add(
    struct deletions *, struct mp_span key, size_t stem_len, uint64_t rev);
/*
 * Return true if the summary proves that none of these keys was deleted after
 * revision `since`.  Set `has_key` if one of them was live from `since` until
 * the last deletion that was added.
 */
bool deletions_exclude(const struct deletions *, const struct key_set *,
    uint64_t since, bool has_key);
/* Replace the content of `to`.  After -ENOMEM, the caller must reset it. */
int deletions_copy(struct deletions *to, const struct deletions *from);

/* Append the section KVFORM_DELETIONS. */
void deletions_save(const struct deletions *, struct mp_buf *);
/*
 * Read that section of a state with revision `rev`.  Return 0, -EBADMSG,
 * -ENOMEM or the error of the input.  The caller must then reset the summary.
 */
int deletions_load(
    struct deletions *, const struct kvform_input *, uint64_t rev);

/* ---- quiet_keys.c: the summaries of a store ------------------------------ */

struct fsm;
struct tree_path;

/* Call this before the live record at `path` is deleted. */
void quiet_note_deletion(struct fsm *, const struct tree_path *, uint64_t rev);
/* Call this before the tombstone at `path` leaves the tree. */
void quiet_note_discard(struct fsm *, const struct tree_path *);
/* Empty both summaries.  They then prove nothing up to revision `rev`. */
void quiet_forget(struct fsm *, uint64_t rev);
/*
 * Return true if it is certain that none of these keys changed after revision
 * `since`, up to revision `oldest`.  The history must have all later changes.
 * Read at most *scans versions, and subtract their number.  A proof reads only
 * the leaves at the ends of its range, and those with changes.
 */
bool quiet_between(const struct fsm *, const struct key_set *, uint64_t since,
    uint64_t oldest, uint64_t *scans);

#endif
