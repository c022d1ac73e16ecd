/*
 * write_records.c - allocate memory for records, submit the jobs that write
 * them, and check whether storage can accept more.
 */
#include <stdlib.h>

#include "raftd/host/base/base.h"

#define BATCH_EXTRA 8192 /* header and footer of a batch, in whole blocks */
/* reserve 1/8 of a segment for the first entry of a new leader */
#define LEADERS_PART 8

struct blob *
arena_reserve(struct blob **arena, size_t len, size_t *offset)
{
	struct blob *b = *arena;
	size_t at;

	/* No other reference exists: reuse the blob from offset 0, because that
	 * memory is still in the CPU cache. */
	if (b != NULL && b->refs == 1)
		b->len = 0;
	if (b != NULL) {
		at = (b->len + RECORD_ALIGN - 1) & ~(size_t)(RECORD_ALIGN - 1);
		if (at <= b->cap && len <= b->cap - at) {
			b->len = at;
			*offset = at;
			return b;
		}
	}
	b = blob_new(len > ARENA_SIZE ? len : ARENA_SIZE);
	if (b == NULL)
		return NULL;
	blob_unref(*arena);
	*arena = b;
	*offset = 0;
	return b;
}

/* ---- jobs -------------------------------------------------------------- */

struct job *
host_new_job(struct host *h, enum job_kind kind)
{
	struct job *j = STAILQ_FIRST(&h->idle);

	if (j != NULL)
		STAILQ_REMOVE_HEAD(&h->idle, link);
	else
		j = malloc(sizeof(*j));
	if (j == NULL)
		return NULL;
	/* Set the fields one by one, because clearing the large arrays would be
	 * slow. */
	j->kind = kind;
	j->group = h->group_id;
	j->disk = h->disk;
	j->error = 0;
	j->seq = 0;
	j->sync_ns = 0;
	j->again = j->written = j->is_short = false;
	j->iovcnt = 0;
	j->bytes = 0;
	j->index = j->term = j->hard_term = j->hard_vote = 0;
	j->from = j->to = j->last = 0;
	j->out = NULL;
	j->into = NULL;
	j->archive = h->archives ? &h->archive : NULL;
	j->stream_log = NULL;
	j->index_writer = h->index_writer;
	j->request = 0;
	return j;
}

struct job *
host_new_read(struct host *h, enum job_kind kind, size_t len)
{
	struct job *j = host_new_job(h, kind);

	if (j == NULL)
		return NULL;
	j->out = blob_new(len);
	if (j->out != NULL)
		return j;
	STAILQ_INSERT_HEAD(&h->idle, j, link);
	return NULL;
}

/*
 * If earlier writes are waiting for space, queue job `j` after them and return
 * true.  Otherwise record the job's start time, which disk_pressure.c uses to
 * detect a slow disk.
 */
static bool
park_write(struct host *h, struct job *j)
{
	struct disk_pressure *s = &h->pressure;

	if (!STAILQ_EMPTY(&s->parked)) {
		STAILQ_INSERT_TAIL(&s->parked, j, link);
		s->parked_count++;
		return true;
	}
	if (s->writes_out++ == 0)
		s->oldest = j->seq;
	if (j->seq - s->oldest < PRESSURE_WRITES_MAX)
		s->begun_ns[j->seq % PRESSURE_WRITES_MAX] = h->now.mono_ns;
	return false;
}

void
host_submit_job(struct host *h, struct job *j)
{
	if (j->kind == JOB_WRITE && park_write(h, j))
		return;
	h->jobs_out++;
	h->bytes_out += j->bytes;
	h->env.job_submit(h->env.ctx, j);
}

void
host_submit_write(struct host *h)
{
	struct job *j = h->next_write;

	h->next_write = NULL;
	j->index = h->log_last;
	j->term = h->log_last_term;
	j->hard_term = h->hard.term;
	j->hard_vote = h->hard.vote;
	j->seq = ++h->job_seq;
	j->since_ns = h->now.mono_ns;
	host_submit_job(h, j);
}

void
host_put_record(struct host *h, struct blob *b, size_t offset, size_t size)
{
	const uint8_t *p = b->data + offset;
	struct job *j;
	struct iovec *v;

	/* Limit the size of a job, because the log accepts no batch longer than
	 * WAL_BATCH_LEN_MAX.  A single record can nearly reach that length. */
	if (h->next_write != NULL &&
	    h->next_write->bytes + size > JOB_WRITE_MAX)
		host_submit_write(h);
	if (h->next_write != NULL && h->next_write->iovcnt == JOB_PIECES_MAX) {
		v = &h->next_write->iov[JOB_PIECES_MAX - 1];
		if (h->next_write->blob[JOB_PIECES_MAX - 1] != b ||
		    (const uint8_t *)v->iov_base + v->iov_len != p)
			host_submit_write(h);
	}
	if (h->next_write == NULL) {
		h->next_write = host_new_job(h, JOB_WRITE);
		if (h->next_write == NULL) {
			host_fail(h, 71, "out of memory");
			return;
		}
	}
	j = h->next_write;
	j->bytes += size;
	if (j->iovcnt > 0) {
		v = &j->iov[j->iovcnt - 1];
		if (j->blob[j->iovcnt - 1] == b &&
		    (const uint8_t *)v->iov_base + v->iov_len == p) {
			v->iov_len += size;
			return;
		}
	}
	j->blob[j->iovcnt] = blob_ref(b);
	j->iov[j->iovcnt].iov_base = b->data + offset;
	j->iov[j->iovcnt].iov_len = size;
	j->iovcnt++;
}

/* ---- room for more ----------------------------------------------------- */

bool
host_can_submit(const struct host *h)
{
	return h->jobs_out < JOB_JOBS_MAX / 2 &&
	       STAILQ_EMPTY(&h->pressure.parked);
}

bool
host_has_entry_space(const struct host *h, uint64_t bytes, bool leads)
{
	const struct disk_pressure *s = &h->pressure;
	uint64_t kept = leads ? 0 : wal_segment_size(h->wal) / LEADERS_PART;

	/* On a full disk, accept a few entries that certainly fit, one batch at
	 * a time.  This is necessary because a new leader must commit its first
	 * entry before it can serve reads. */
	if (s->is_short &&
	    (s->writes_out > 0 || h->next_write != NULL ||
		!STAILQ_EMPTY(&s->parked) || bytes > s->room / 2 ||
		2 * bytes + BATCH_EXTRA + kept > s->room))
		return false;
	return h->jobs_out < JOB_JOBS_MAX && h->bytes_out < JOB_BYTES_MAX;
}
