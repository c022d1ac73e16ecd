/*
 * job_calls.c - get jobs from the servers with the methods job.*.
 */
#include <stdio.h>

#include "raftctl/command/jobs/slot_steps.h"
#include "raftctl/lib/client/tasks/lease_times.h"

/* Append the current claim, or with ahead = 1 the next one. */
static void
put_claim(struct job_slot *s, const char *option, unsigned ahead)
{
	char claim[JOB_NAME_MAX + 1];
	const int len = snprintf(claim, sizeof(claim), "%s.%llx", s->worker,
	    (unsigned long long)s->claim_number + ahead);

	mp_put_kv_bin(&s->params, option, claim, (size_t)len);
}

/* Begin a request whose options are the claim and `pairs` others. */
static struct mp_buf *
begin_request(struct job_slot *s, const char *method, uint32_t pairs)
{
	struct mp_buf *b = slot_request(s, method, 2);

	mp_put_bin(b, s->options->queue.p, s->options->queue.len);
	mp_put_map(b, 1 + pairs);
	put_claim(s, "claim", 0);
	return b;
}

/* Return the number of options that put_limits() appends. */
static uint32_t
count_limits(const struct job_slot *s)
{
	return 2u + s->options->overrides + (s->options->running_max != 0);
}

static void
put_limits(struct job_slot *s)
{
	mp_put_kv_u64(&s->params, "ttl", s->options->ttl_ms);
	mp_put_kv_u64(&s->params, "attempts", s->options->attempts);
	if (s->options->overrides)
		mp_put_kv_bool(&s->params, "override", true);
	if (s->options->running_max != 0)
		mp_put_kv_u64(
		    &s->params, "max_running", s->options->running_max);
}

static bool
read_job(struct slot_job *job, struct mp_cur c)
{
	struct mp_span id, value = {NULL, 0};
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "id", &id, JOB_NAME_MAX) < 0 ||
	    mp_get_u64(&m, "attempt", &job->attempt) < 0 ||
	    mp_get_u64(&m, "attempts", &job->attempts) < 0 ||
	    mp_opt_bytes(&m, "value", &value, SIZE_MAX) < 0)
		return false;
	(void)snprintf(
	    job->id, sizeof(job->id), "%.*s", (int)id.len, (const char *)id.p);
	/* The servers have granted this attempt, even if an import has changed
	 * the count since. */
	if (job->attempts < job->attempt)
		job->attempts = job->attempt;
	job->has_value = value.p != NULL;
	mp_buf_reset(&job->value);
	if (job->has_value)
		mp_put_raw(&job->value, value.p, value.len);
	return true;
}

static void
handle_result(struct job_slot *s, struct mp_cur result)
{
	struct mp_cur job;
	struct mp_map m;
	uint64_t open;

	if (s->state == SLOT_ENDING)
		s->claim_number++;
	if (mp_read_mapping(&result, &m) < 0 ||
	    mp_get_u64(&m, "open", &open) < 0 ||
	    mp_get_u64(&m, "given_up", &s->given_up) < 0 ||
	    mp_get(&m, "job", &job) < 0 ||
	    (mp_peek(&job) != MP_NIL && !read_job(&s->job, job))) {
		slot_refuse_result(s);
		return;
	}
	if (s->given_up > 0)
		s->env->report(s, SLOT_GAVE_UP, NULL);
	s->renewed_ns = s->sent_ns;
	if (mp_peek(&job) != MP_NIL)
		slot_use_job(s);
	else
		slot_found_none(s, open == 0);
}

void
slot_take_job(struct job_slot *s)
{
	struct mp_buf *b = begin_request(s, "job.take", 2 + count_limits(s));

	put_limits(s);
	/* The response must arrive before the client gives up on the server. */
	mp_put_kv_u64(b, "wait", lease_stall_ms(s->options->ttl_ms) / 2);
	mp_put_kv_bool(b, "drain", s->options->drain);
	slot_send(s, CLIENT_SESSION, handle_result);
}

void
slot_renew_claim(struct job_slot *s)
{
	mp_put_kv_str(begin_request(s, "job.renew", 1), "id", s->job.id);
	slot_send(s, CLIENT_IDEMPOTENT, slot_handle_renewal);
}

void
slot_end_job(struct job_slot *s)
{
	const bool counts = s->status != SLOT_INTERRUPTED;
	struct mp_buf *b = begin_request(s, "job.end",
	    2 + count_limits(s) + counts + s->is_final + !s->is_stopping);

	mp_put_kv_str(b, "id", s->job.id);
	mp_put_kv_u64(b, "delay", slot_delay_ms(s));
	put_limits(s);
	if (counts)
		mp_put_kv_u64(b, "status", (uint64_t)s->status);
	if (s->is_final)
		mp_put_kv_bool(b, "final", true);
	if (!s->is_stopping)
		put_claim(s, "next", 1);
	slot_send(s, CLIENT_SESSION, handle_result);
}
