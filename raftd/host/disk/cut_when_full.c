/*
 * cut_when_full.c - cut the log while writes wait for disk space.
 *
 * A cut deletes the oldest entries of the log (snapshots.h).  A write that
 * fails for lack of space blocks all later writes.  After a cut, one of the
 * blocked writes contains the record that sets the log's new first index.  No
 * segment can be deleted until this record is written, but the blocked write
 * needs the space that the deletion would free.  The job that checks for space
 * therefore writes a copy of the record ahead of the blocked writes.
 */
#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/log/log.h"
#include "raftd/host/records/records.h"
#include "raftwal/file/bytes.h"

/*
 * Return the lowest entry index in the job, or `first` if that is lower.
 * Return 0 if the job replaces the log.
 */
static uint64_t
find_lowest_entry(const struct job *j, uint64_t first)
{
	for (int i = 0; i < j->iovcnt; i++) {
		const uint8_t *p = j->iov[i].iov_base;
		size_t left = j->iov[i].iov_len, size;
		struct record r;

		for (; left > 0; p += size, left -= size) {
			size = record_read(p, left, &r);
			if (size == 0 || r.kind == RECORD_RESET)
				return 0;
			if (record_is_entry(r.kind) && r.index < first)
				first = r.index;
		}
	}
	return first;
}

/*
 * Return the lowest entry index in any waiting write.  These writes do not
 * affect entries with a lower index.
 */
static uint64_t
find_first_waiting(const struct host *h)
{
	uint64_t first = h->log.next_write != NULL
			     ? find_lowest_entry(h->log.next_write, UINT64_MAX)
			     : UINT64_MAX;
	const struct job *j;

	STAILQ_FOREACH (j, &h->log.writes.parked, link)
		first = find_lowest_entry(j, first);
	return first;
}

/*
 * Turn the outdated START records of a waiting job into COMMIT records.  A
 * START record is outdated if it sets a first index below `first`; the log
 * would reject it.  The COMMIT records are correct, because only committed
 * entries are deleted from the start of the log.
 */
static void
replace_cuts(const struct job *j, uint64_t first)
{
	for (int i = 0; i < j->iovcnt; i++) {
		uint8_t *p = j->iov[i].iov_base;
		size_t left = j->iov[i].iov_len, size;
		struct record r;

		for (; left > 0; p += size, left -= size) {
			size = record_read(p, left, &r);
			if (size == 0)
				return;
			if (r.kind != RECORD_START ||
			    get_le64(r.payload) + 1 >= first)
				continue;
			r.kind = RECORD_COMMIT;
			record_seal(p, &r);
		}
	}
}

/*
 * Copy the records that set the log's new first index into a new job, and
 * return the job.  Leave the state of the host unchanged, because the original
 * records must still be written.
 */
static struct job *
copy_cut(struct host *h, uint64_t commit)
{
	struct job *fill = h->log.next_write, *j;
	uint64_t logged = h->log.commit_logged, commit_ns = h->log.commit_ns;
	uint64_t known = h->commit;
	struct compaction compact = h->log.compact;

	h->log.next_write = NULL;
	h->commit = commit;
	records_put_start(h, RECORD_START);
	h->commit = known;
	j = h->log.next_write;
	h->log.next_write = fill;
	h->log.commit_logged = logged;
	h->log.commit_ns = commit_ns;
	h->log.compact = compact;
	return j;
}

struct job *
cut_when_full(struct host *h)
{
	struct job *j = NULL, *waiting;
	uint64_t kept = retain_first_on_disk(h), first;

	/* Write only one copy for each cut, because there is little space.
	 * Write no copy if the cut frees no space. */
	if (!STAILQ_EMPTY(&h->log.writes.parked) && kept > 1 &&
	    kept > h->disk_state.copied_cut) {
		first = find_first_waiting(h);
		if (h->st.first <= first) {
			h->disk_state.copied_cut = h->st.first;
			STAILQ_FOREACH (waiting, &h->log.writes.parked, link)
				replace_cuts(waiting, h->st.first);
			if (h->log.next_write != NULL)
				replace_cuts(h->log.next_write, h->st.first);
			j = copy_cut(
			    h, h->commit < first ? h->commit : first - 1);
		}
	}
	if (j == NULL)
		return host_new_job(h, JOB_RETRY);
	j->kind = JOB_RETRY;
	return j;
}
