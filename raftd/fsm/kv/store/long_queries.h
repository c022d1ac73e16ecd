/*
 * long_queries.h - state that long queries keep between turns of the host's
 * event loop.
 *
 * Each page of a `list` reply reports how many keys the range had at the listed
 * revision.  For a past revision, the server must scan all later changes to
 * compute this number.  Doing so for every page would take too long, because a
 * list of a million keys has a thousand pages.  But the number is the same for
 * all pages, so the server stores the number when it reads the first page.
 * That page is read at the current revision, where the number is available at
 * no cost.  Kubernetes moves the lower bound with each page, so the server also
 * stores the number for the rest of the range.
 *
 * The server handles no other request while a query scans millions of changes
 * or records.  The host therefore limits how many changes and records are
 * scanned per turn (host_turn()).  A query that reaches the limit stores its
 * progress here, and the host repeats the query in the next turn.
 *
 * This data is not part of the replicated state: only queries read and write
 * it.
 */
#ifndef RAFTD_FSM_KV_STORE_LONG_QUERIES_H
#define RAFTD_FSM_KV_STORE_LONG_QUERIES_H

#include "raftd/fsm/kv/store/range.h"

#define PROGRESS_MAX 32 /* maximum number of stored counts and positions */
/* maximum length of a range bound; ranges with longer bounds are not stored */
#define PROGRESS_KEY_MAX 512

struct progress;

/*
 * All functions accept NULL instead of a struct progress.  Then nothing is
 * stored, and each query finishes in one turn.
 */

struct progress *progress_new(void); /* NULL if out of memory */
void progress_clear(struct progress *);

/*
 * Set the scan limit: from now on, all queries together may scan at most
 * `scans` changes and records.  Before the first call there is no limit.
 */
void progress_set_limit(struct progress *, uint64_t scans);
uint64_t progress_scans_left(const struct progress *);
/* Subtract the number of scanned changes and records from the scan limit. */
void progress_add_scans(struct progress *, uint64_t scans);

/*
 * Set *count to the number of keys that the range had at revision `rev`.
 * Return false if the scan limit was reached.  The caller must then repeat the
 * call in the next turn.
 */
bool progress_count_keys(
    const struct fsm *, const struct range *, uint64_t rev, uint64_t *count);
void progress_store_count(
    struct progress *, const struct range *, uint64_t rev, uint64_t count);
/* Set *count to a stored number, or return false. */
bool progress_find_count(
    struct progress *, const struct range *, uint64_t rev, uint64_t *count);

/*
 * progress_store_position() stores the progress of a walk that has not found a
 * key yet: at revision w->rev, no key existed between the beginning of the
 * range and w->last.  The function returns false if the position cannot be
 * stored.  progress_resume() lets a later walk through the same range continue
 * at this position.
 */
bool progress_store_position(struct progress *, const struct range_walk *w);
void progress_resume(const struct fsm *, struct range_walk *w);

#endif
