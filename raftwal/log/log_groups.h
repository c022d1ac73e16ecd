/*
 * log_groups.h - the state of each group in the log, and the positions of its
 * entries.
 *
 * Private to raftwal/.  The caller passes each record in log order, both during
 * recovery and after a write.  The state of a group always reflects all records
 * passed so far.
 *
 * An entry after a gap is not added to the group's log, so the entries from
 * `first` to `last` are always contiguous.  The rules for damage are in
 * raftwal(5).
 */
#ifndef RAFTWAL_LOG_LOG_GROUPS_H
#define RAFTWAL_LOG_LOG_GROUPS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftwal/log/entry_positions.h"
#include "raftwal/log/record.h"
#include "raftwal/log/wal.h"

/* The position of a record: segment number, and offset in units of 8 bytes. */
#define POS_OFFSET_BITS 28
static inline uint64_t
pos_make(uint64_t number, uint64_t offset)
{
	return number << POS_OFFSET_BITS | offset / RECORD_ALIGN;
}
static inline uint64_t
pos_number(uint64_t pos)
{
	return pos >> POS_OFFSET_BITS;
}
static inline uint64_t
pos_offset(uint64_t pos)
{
	return (pos & ((UINT64_C(1) << POS_OFFSET_BITS) - 1)) * RECORD_ALIGN;
}

struct group_log {
	struct positions places; /* positions of entries `first` to `last` */
	bool hole;		 /* an entry after `last` is missing */
	bool suspect;		 /* lost bytes may have contained entries */
	bool noted;		 /* a damage note still applies */
	bool lost_after_note;	 /* more data was lost after that note */
	uint64_t note_known, note_term;
	uint64_t last_term; /* term of entry `last`; 0: unknown */
	uint64_t known;	    /* highest index that any record refers to */
	uint64_t term_max;  /* highest term that any record refers to */
	/* sequence number of the batch with the last hard state, or 0 */
	uint64_t state_seq;
	uint64_t state_pos;
	bool first_known; /* `first` is set by an entry or a START */
	bool start_only;  /* a START was read, but no entry yet */
	bool started;	  /* a RECORD_START or RECORD_RESET was read */
	uint64_t start_pos;
	/* highest index in a START or RESET */
	uint64_t start_max;
	/* Set by groups_need_second_scan(): the index before the first needed
	 * entry, or 0. */
	uint64_t floor;
	/* State of groups_admit(): how the log will look after the current
	 * batch. */
	uint64_t first, tail, admission;
	size_t entries; /* number of entries in the current batch */
};

struct groups {
	struct wal_group *pub; /* sorted by group */
	struct group_log *log; /* in the same order */
	size_t count, cap, last_found;
	/* The first segments of the log were deleted.  The beginning of each
	 * group is a guess until its RECORD_START is read. */
	bool first_deleted;
	bool second_scan; /* groups_need_second_scan() returned true */
	bool lost_state;  /* groups_lost_batches() reported lost hard state */
	/* Sequence number of the last lost batch that may have contained hard
	 * state. */
	uint64_t lost_state_seq;
};

void groups_release(struct groups *);
/*
 * Free the memory that held the positions of dropped entries.  Call this only
 * between two writes.
 */
void groups_tighten(struct groups *);

/*
 * Find the group's position in the arrays, or add the group.  Return 0 or
 * -ENOMEM.
 */
int groups_get(struct groups *, uint32_t group, size_t *i);
/*
 * Find the group's position in the arrays.  Return -ENOENT if the group is
 * unknown.
 */
int groups_find(struct groups *, uint32_t group, size_t *i);

/*
 * Check whether a record can be appended after the earlier records of its
 * batch, and reserve memory for groups_record().  `admission` identifies the
 * batch: pass the same number for all its records.  Return 0, -EINVAL if the
 * record would leave a gap, or -ENOMEM.
 */
int groups_admit(struct groups *, const struct record *, uint64_t admission);

/*
 * Update the state of the group with the next record of the log.  Return 1 if
 * the record is an entry after a gap; such an entry is not added to the group's
 * log.  -EINVAL: the entry's index is below the group's first index.  -ENOMEM:
 * out of memory.
 */
int groups_record(
    struct groups *, const struct record *, uint64_t pos, uint64_t sequence);
/*
 * Update the state of the group with a damaged record, of which only the header
 * fields are known.
 */
int groups_lost_record(
    struct groups *, const struct record *, uint64_t sequence);
/*
 * Mark all groups as suspect: unknown records were lost in batches up to
 * last_sequence.  If state_lost is set, hard state may be among these records.
 */
void groups_lost_batches(
    struct groups *, uint64_t last_sequence, bool state_lost);

/*
 * Return true if the log must be read a second time.  This is necessary if a
 * damaged group has a RECORD_START.  The lost entries may lie before the
 * beginning that this record sets, and are then not needed.  Before returning
 * true, reset all state except the beginning of each group.  The caller then
 * reads the log again from its first record.  The second call always returns
 * false.
 */
bool groups_need_second_scan(struct groups *);
/* Set `damaged` and `last_known` of each group. */
void groups_find_damage(struct groups *);
/* Return true if the hard state of a group may be lost. */
bool groups_state_lost(const struct groups *);
/* Return true unless the given record was replaced by a later one. */
bool groups_is_in_force(struct groups *, const struct record *, uint64_t pos);
/*
 * Prepare the damage note of group i.  Return false if the group needs no new
 * note.
 */
bool groups_damage_note(
    const struct groups *, size_t i, struct record *, uint64_t *last_known);

#endif
