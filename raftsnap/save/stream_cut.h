/*
 * stream_cut.h - make the stream groups of a backup consistent with each other
 * and with group 1, although clients keep writing.
 *
 * A backup has three steps:
 *
 *	1. Read the index of each stream group: its mark.
 *	2. Take the snapshot of group 1.
 *	3. Read the index of each stream group again, and copy its log that far.
 *
 * Each log then has all entries that were written before step 2.  Some entries
 * after the mark may depend on writes that another group lacks:
 *
 * - A position of a reader may be ahead of a partition in another group, or of
 *   the records that the reader has produced there.  Such an entry is voided.
 * - Group 1 decides on transactions, Kafka topics and their settings.  If an
 *   entry executes a decision that the snapshot lacks, the log ends before this
 *   entry.  The entry was written after step 2, so the log still has all
 *   earlier ones.
 *
 * A transaction that is committed in the snapshot therefore has all its records
 * and positions in the backup, and no group shows any other as committed.
 *
 * This also holds for a group of a later feature level, whose entries raftsnap
 * does not apply.  Such a level may add options and methods.  Positions,
 * transactions and decisions must keep their present methods and parameters.
 */
#ifndef RAFTSNAP_SAVE_STREAM_CUT_H
#define RAFTSNAP_SAVE_STREAM_CUT_H

#include "raftsnap/state/image.h"
#include "raftwal/log/record.h"

struct cut_record;

/* The decisions in the snapshot of group 1.  Start with all zeroes. */
struct stream_cut {
	uint64_t rev_before; /* revision of group 1 before step 1 */
	uint64_t rev;	     /* revision of the snapshot */
	struct cut_record **record;
	size_t count, cap;
};

/* Add a record of group 1, in the order of the keys.  Return 0 or -ENOMEM. */
int stream_cut_add(struct stream_cut *, const struct image_record *);
void stream_cut_release(struct stream_cut *);
/*
 * Append a log entry to the buffer, in its form for the backup.  Return false,
 * and append nothing, if the log must end before this entry.
 */
bool stream_cut_copy(const struct stream_cut *, uint64_t mark,
    const struct record *, struct mp_buf *);

#endif
