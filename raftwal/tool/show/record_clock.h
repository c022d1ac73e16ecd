/*
 * record_clock.h - find the time of day of an entry.
 *
 * A stamp omits the time in which the cluster was down.  The last clock note
 * before the entry gives the difference, see raftwal(5).  For the entries
 * before the first note, a snapshot gives it.
 */
#ifndef RAFTWAL_TOOL_SHOW_RECORD_CLOCK_H
#define RAFTWAL_TOOL_SHOW_RECORD_CLOCK_H

#include <stdbool.h>
#include <stdint.h>

#include "raftwal/file/disk.h"
#include "raftwal/log/record.h"

struct record_clock {
	uint32_t group;
	uint64_t first_note; /* its index; 0: none */
	uint64_t snapshot;   /* index of the one that was used; 0: none */
	bool is_known;
	uint64_t ahead_ms; /* time of day minus replicated time */
};

/*
 * Search the first note.  Pass the records in their order, with a zeroed clock
 * as the context, until the result is -ECANCELED.  Then begin.
 */
int record_clock_search_cb(const struct record *, void *clock);
void record_clock_begin(struct record_clock *, struct disk *);
/*
 * Then skip the segments before this number: search them backwards for a note
 * that is newer than the snapshot.  Return the result of skim_segment().
 */
int record_clock_skip(struct record_clock *, struct disk *, uint64_t segment);
/* Call this for each record in the order of the log, also if it is omitted. */
void record_clock_read(struct record_clock *, const struct record *);
/* Return milliseconds since 1970, or 0 if the record has no known time. */
uint64_t record_clock_ms(const struct record_clock *, const struct record *);

#endif
