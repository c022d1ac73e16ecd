/*
 * write_records.c - allocate memory for records, submit the jobs that write
 * them, and check whether storage can accept more jobs.
 */
#include <stdlib.h>

#include "raftd/host/log/log.h"

#define ARENA_SIZE (256u * 1024) /* size of a blob for records */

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
	struct job *j = STAILQ_FIRST(&h->log.idle);

	if (j != NULL)
		STAILQ_REMOVE_HEAD(&h->log.idle, link);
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
	j->archive = h->log.archives ? &h->log.archive : NULL;
	j->stream_log = NULL;
	j->index_writer = h->log.index_writer;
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
	STAILQ_INSERT_HEAD(&h->log.idle, j, link);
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
	struct log_writes *w = &h->log.writes;

	if (!STAILQ_EMPTY(&w->parked)) {
		STAILQ_INSERT_TAIL(&w->parked, j, link);
		w->parked_count++;
		return true;
	}
	if (w->writes_out++ == 0)
		w->oldest = j->seq;
	if (j->seq - w->oldest < PRESSURE_WRITES_MAX)
		w->begun_ns[j->seq % PRESSURE_WRITES_MAX] = h->now.mono_ns;
	return false;
}

void
host_submit_job(struct host *h, struct job *j)
{
	if (j->kind == JOB_WRITE && park_write(h, j))
		return;
	h->log.jobs_out++;
	h->log.bytes_out += j->bytes;
	h->env.job_submit(h->env.ctx, j);
}

void
host_submit_write(struct host *h)
{
	struct job *j = h->log.next_write;

	h->log.next_write = NULL;
	j->index = h->log.last;
	j->term = h->log.last_term;
	j->hard_term = h->hard.term;
	j->hard_vote = h->hard.vote;
	j->seq = ++h->log.job_seq;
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
	if (h->log.next_write != NULL &&
	    h->log.next_write->bytes + size > JOB_WRITE_MAX)
		host_submit_write(h);
	if (h->log.next_write != NULL &&
	    h->log.next_write->iovcnt == JOB_PIECES_MAX) {
		v = &h->log.next_write->iov[JOB_PIECES_MAX - 1];
		if (h->log.next_write->blob[JOB_PIECES_MAX - 1] != b ||
		    (const uint8_t *)v->iov_base + v->iov_len != p)
			host_submit_write(h);
	}
	if (h->log.next_write == NULL) {
		h->log.next_write = host_new_job(h, JOB_WRITE);
		if (h->log.next_write == NULL) {
			host_fail(h, 71, "out of memory");
			return;
		}
	}
	j = h->log.next_write;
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
	return h->log.jobs_out < JOB_JOBS_MAX / 2 &&
	       STAILQ_EMPTY(&h->log.writes.parked);
}
