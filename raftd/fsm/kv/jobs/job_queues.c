/*
 * job_queues.c - report the depth and the age of job queues.
 */
#include "raftd/fsm/kv/jobs/job_queues.h"

#include "raftd/fsm/kv/jobs/job_methods.h"

static struct fsm_queue
summarize(const struct fsm *f, const struct queue_counts *q)
{
	const struct record *next =
	    job_index_first(&f->jobs, q->prefix, JOB_IS_WAITING);
	struct fsm_queue s = {.prefix = q->prefix,
	    .name = mp_span(q->prefix.p + JOBS_PREFIX_LEN,
		q->prefix.len - JOBS_PREFIX_LEN - 1),
	    .waiting = q->count[JOB_IS_WAITING],
	    .running = q->count[JOB_IS_RUNNING],
	    .delayed = q->count[JOB_IS_DELAYED] + q->count[JOB_IS_STUCK],
	    .failed = q->count[JOB_IS_FAILED]};
	struct job_attempts attempts;
	struct job_name name;
	enum job_part part;

	if (next != NULL && next == q->returned) {
		s.since = q->returned_ms;
	} else if (next != NULL &&
		   job_key_read(record_key_span(next), &name, &part)) {
		/* NOTE: `returned` is not in snapshots.  After a restart, the
		 * wait can thus include an attempt whose worker has died. */
		attempts = jobmethods_attempts(f, name);
		s.since = attempts.due != 0	  ? attempts.due
			  : attempts.started != 0 ? attempts.started
						  : attempts.added;
	}
	return s;
}

/* Return the first queue whose prefix is greater than `after`, or NULL. */
static const struct queue_counts *
find_after(const struct fsm *f, struct mp_span after)
{
	const struct queue_counts *q = job_index_seek_queue(&f->jobs, after);

	return q != NULL && mp_span_compare(q->prefix, after) == 0
		   ? job_index_next_queue(q)
		   : q;
}

bool
job_queues_next(const struct fsm *f, struct fsm_queue *s)
{
	const struct queue_counts *q = find_after(f, s->prefix);

	if (q != NULL)
		*s = summarize(f, q);
	return q != NULL;
}

static bool
has_prefix(const struct queue_counts *q, struct mp_span prefix)
{
	return q != NULL && q->prefix.len >= prefix.len &&
	       mp_span_compare(mp_span(q->prefix.p, prefix.len), prefix) == 0;
}

static void
put_queue(const struct fsm *f, struct mp_buf *b, const struct queue_counts *q)
{
	const struct fsm_queue s = summarize(f, q);

	mp_put_map(b, 6);
	mp_put_kv_bin(b, "name", s.name.p, s.name.len);
	mp_put_kv_u64(b, "waiting", s.waiting);
	mp_put_kv_u64(b, "running", s.running);
	mp_put_kv_u64(b, "delayed", s.delayed);
	mp_put_kv_u64(b, "failed", s.failed);
	mp_put_kv_u64(b, "since", s.since);
}

enum wire_status
job_queues_list(struct fsm *f, struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const uint64_t limit = a->has.limit ? a->limit : WIRE_LIST_LIMIT_MAX;
	const struct queue_counts *first =
	    mp_span_compare(a->after, a->key) >= 0
		? find_after(f, a->after)
		: job_index_seek_queue(&f->jobs, a->key);
	const struct queue_counts *end;
	uint32_t count = 0;

	(void)err;
	for (end = first; has_prefix(end, a->key) && count < limit; count++)
		end = job_index_next_queue(end);
	mp_put_map(reply, 4);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_kv_bool(reply, "more", has_prefix(end, a->key));
	mp_put_str(reply, "queues");
	mp_put_array(reply, count);
	for (; first != end; first = job_index_next_queue(first))
		put_queue(f, reply, first);
	return WIRE_OK;
}
