/*
 * keep_space.c - how much space a replica needs, and what frees space.
 */
#include "raftd/host/log/log.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/retain_log.h"
#include "raftd/host/records/retains.h"

#define RESERVE_SEGMENTS 4 /* for the writes that are in progress */
#define RESERVE_PART 32	   /* of the log, for copies of old records */
#define SPARE_PART 64	   /* of a segment, for deletions on a full disk */

uint64_t
retain_limited_bytes(const struct host *h)
{
	return h->ops->used(h->fsm) -
	       (retains(h) ? h->ops->log->producer_bytes(h->fsm) : 0);
}

uint64_t
pressure_reserve(const struct host *h)
{
	uint64_t log = h->log.space.log_bytes;
	uint64_t bytes =
	    RESERVE_SEGMENTS * h->opt.wal_segment_size + log / RESERVE_PART;

	return !retains(h) ? 0 : bytes < log ? bytes : log;
}

bool
host_set_archive_space(struct host *h, uint64_t free_bytes, uint64_t wal_bytes)
{
	struct log_space *s = &h->log.space;

	s->is_archive_apart = retains(h);
	s->archive_free = free_bytes > wal_bytes ? free_bytes - wal_bytes : 0;
	return s->is_archive_apart;
}

uint64_t
retain_free_bytes(const struct host *h)
{
	const struct log_space *s = &h->log.space;

	return s->is_archive_apart ? s->archive_free : s->free_bytes;
}

bool
retain_lacks_reserve(const struct host *h, uint64_t bytes)
{
	const uint64_t reserve = pressure_reserve(h);
	const uint64_t writes = RESERVE_SEGMENTS * h->opt.wal_segment_size;

	/* Copies only pass through a disk that does not have the archive. */
	return retain_free_bytes(h) < reserve + bytes ||
	       h->log.space.free_bytes < h->log.space.copy_margin + bytes ||
	       h->log.space.free_bytes <
		   (writes < reserve ? writes : reserve) + bytes;
}

void
retain_resume_archiving(struct host *h)
{
	if (h->log.space.is_archive_apart && h->log.compact.left > 0 &&
	    h->now.mono_ns >= h->records.archive_retry_ns) {
		h->records.archive_retry_ns = h->now.mono_ns + RETAIN_CHECK_NS;
		h->log.compact.wanted = true;
	}
}

uint64_t
retain_freed_by_snapshot(const struct host *h)
{
	return retains(h) ? 0 : h->log.space.log_bytes;
}

uint64_t
host_spare_archive(const struct host *h, uint64_t archive_bytes)
{
	return retains(h) ? 0 : archive_bytes;
}

void
retain_correct_room(struct host *h)
{
	struct log_space *s = &h->log.space;

	/* The log cannot use the free space of the last estimate. */
	if (retains(h) && s->room > wal_segment_size(h->wal))
		s->room = wal_segment_size(h->wal) / 4;
}

/*
 * Allow only the commands of a stream group.  Such a group frees space only
 * when a command deletes records or shortens their retention.  Consumers cannot
 * join without fences, but those that grow must leave room for a deletion.
 */
bool
retain_makes_room(const struct host *h, const struct request *r)
{
	const uint64_t spare =
	    r->grows ? wal_segment_size(h->wal) / SPARE_PART : 0;

	return retains(h) && (!r->grows || r->is_fence) &&
	       host_has_entry_space(h, record_size(r->len) + spare, false);
}

bool
retain_awaits_write(const struct host *h)
{
	return retains(h) && h->log.space.is_short &&
	       h->log.writes.parked_count == 0 &&
	       (h->log.writes.writes_out > 0 || h->log.next_write != NULL);
}
