/*
 * streamcopy.h - copy old segments to the end of the log.
 *
 * The log can be deleted only from its start, so one old record would keep all
 * later entries.  The leader therefore writes copies of the oldest segments
 * (raftd/host/records/copies/copy_forward.h).  It uses two entries that clients
 * cannot send:
 *
 *   stream.seal [index]
 *	Close the segments that begin before this index.  Otherwise an append
 *	could invalidate each copy of a slowly growing segment.
 *   stream.copy [topic, partition, [[index, stamp, method, params], ...]]
 *	Store the entries of consecutive segments, in order.  Only trimmed
 *	or aborted records differ from the originals,
 *	see streamblank.h.
 *
 * A copy changes only the place from which a segment is read: stream_mark.copy.
 * The mark keeps its offset, size, times and original indexes.  Retention,
 * compaction and transactions therefore work as if there were no copy.  Small
 * segments in the same copy then merge (streammerge.h).
 *
 * A segment uses a copy only if the segment still exists when the entry is
 * applied, and if the copy is complete.  An outdated copy has no effect.
 *
 * Invariant: in each list of marks, those with a copy come first.
 */
#ifndef RAFTD_FSM_STREAM_STREAMCOPY_H
#define RAFTD_FSM_STREAM_STREAMCOPY_H

#include "raftd/fsm/stream/state/streamstate.h"

#define STREAM_SEAL "stream.seal"
#define STREAM_COPY "stream.copy"

/* The lists of marks that need the log.  Each list is sorted by index. */
enum stream_list_kind { LIST_PIECES, LIST_DIRTY, LIST_RUN, LIST_KINDS };

struct stream_list {
	enum stream_list_kind kind;
	struct stream_mark *mark, *end;
	uint64_t sum; /* value that `sum` would have in the next mark */
};

/* An entry with records, either at its original place or in a copy. */
struct stream_original {
	struct fsm_command entry;
	struct stream_args args;
};

struct stream_list streamcopy_list(
    const struct stream_part *, enum stream_list_kind);

/* Return the size of a segment, as the limits count it. */
static inline uint64_t
streamcopy_bytes(const struct stream_list *list, const struct stream_mark *m)
{
	return (m + 1 < list->end ? m[1].sum : list->sum) - m->sum;
}

/* Return the first entry of the log that a segment needs. */
static inline uint64_t
streamcopy_place(const struct stream_mark *m)
{
	return m->copy != 0 ? m->copy : m->index;
}

/* Parse o->entry into o->args.  Return false if it cannot have records. */
bool streamcopy_parse(struct stream_original *);
/* Point a cursor to the contents of stream.copy.  False: another entry. */
bool streamcopy_open(const struct fsm_command *, struct mp_cur *);
/* Read the next entry of a copy.  Return false at the end. */
bool streamcopy_next(struct mp_cur *, struct stream_original *);
/*
 * Return the segment that contains the records of an entry, and set *list.
 * Return NULL if the entry has no records that still exist.
 */
struct stream_mark *streamcopy_find(const struct stream_part *,
    const struct stream_original *, struct stream_list *list);

/* Apply stream.seal or stream.copy.  Return false for any other entry. */
bool streamcopy_apply(struct fsm *, const struct fsm_command *);

#endif
