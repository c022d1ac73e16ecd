/*
 * watch_archive.c - notice that archived segments of a stream group are gone.
 */
#include "raftd/host/records/watch_archive.h"

#include <errno.h>
#include <sys/param.h>

#include "raftd/host/log/log.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/retains.h"

#define PAUSE_MIN_NS UINT64_C(3000000000)
#define PAUSE_MAX_NS UINT64_C(600000000000)
#define PAUSE_PER_SEGMENT_NS UINT64_C(10000000)
#define PAUSE_PER_DURATION 20
#define PAUSE_IDLE_PART 20 /* of the time since the archive has grown */
/* A volume may be away for this long, for example to be mounted again. */
#define ABSENCE_MAX_NS UINT64_C(60000000000)

/* Return true if the archive has entries, and no repair is under way. */
static bool
is_watched(const struct host *h)
{
	const struct damage *d = &h->records.damage;

	return retains(h) && h->st.first <= h->records.log_from &&
	       !h->log.keeps_log && !d->archive_damaged && d->segment == 0 &&
	       d->planned_from == 0;
}

void
watch_archive(struct host *h)
{
	struct archive_watch *w = &h->records.archive_watch;
	struct job *j;

	if (w->is_searching || h->now.mono_ns < w->next_ns || !is_watched(h) ||
	    h->log.jobs_out >= JOB_JOBS_MAX ||
	    (j = host_new_job(h, JOB_FIND_MISSING)) == NULL)
		return;
	j->stream_log = h->records.stream_log;
	j->from = h->st.first;
	j->to = h->records.log_from;
	j->since_ns = h->now.mono_ns;
	if (w->archived != j->to)
		w->archived_ns = h->now.mono_ns;
	w->archived = j->to;
	w->is_searching = true;
	host_submit_job(h, j);
}

void
watch_archive_done(struct host *h, const struct job *j)
{
	struct archive_watch *w = &h->records.archive_watch;
	const uint64_t now_ns = h->now.mono_ns;
	const bool is_absent = j->error == -ENOENT;

	w->is_searching = false;
	w->next_ns =
	    now_ns +
	    MIN(PAUSE_MAX_NS, PAUSE_MIN_NS + j->last * PAUSE_PER_SEGMENT_NS +
				  (now_ns - j->since_ns) * PAUSE_PER_DURATION);
	if (j->error < 0 && !is_absent)
		return;
	if (j->to < h->st.first || !is_watched(h)) {
		w->suspect = 0;
		w->next_ns = MAX(w->next_ns,
		    now_ns + MIN(PAUSE_MAX_NS,
				 (now_ns - w->archived_ns) / PAUSE_IDLE_PART));
	} else if (j->from != w->suspect) {
		w->suspect = j->from;
		w->suspect_ns = now_ns;
		w->is_reported = false;
		w->next_ns = now_ns + PAUSE_MIN_NS;
	} else if (!w->is_reported &&
		   (!is_absent || now_ns - w->suspect_ns >= ABSENCE_MAX_NS)) {
		w->is_reported = true;
		repair_archived(h, j->from, j->to);
	}
}
