/*
 * job_slot.c - the decisions of a worker for one job after another.
 */
#include "raftctl/command/jobs/job_slot.h"

#include <stdio.h>

#include "raftctl/command/jobs/kept_result.h"
#include "raftctl/command/jobs/slot_steps.h"
#include "raftctl/lib/base/time_units.h"
#include "raftctl/lib/client/tasks/lease_times.h"

#define RENEW_RETRY_MS 50 /* pause after a failed renewal */
#define RETRY_MS 200	  /* pause after another failed request */
/* If this many renewals before a start were slow, the next will be, too. */
#define EARLY_RENEWALS_MAX 2

static const struct mp_cur no_result;

static uint64_t
now_ns(const struct job_slot *s)
{
	return s->env->now_ns(s);
}

static void
finish(struct job_slot *s, enum slot_event why, const struct wire_error *error)
{
	s->state = SLOT_DONE;
	s->env->report(s, why, error);
}

/* ---- requests ------------------------------------------------------------ */

struct mp_buf *
slot_request(struct job_slot *s, const char *method, uint32_t count)
{
	s->method = method;
	mp_buf_reset(&s->params);
	mp_put_array(&s->params, count);
	return &s->params;
}

static void
send_again(struct job_slot *s, struct mp_cur unused)
{
	const uint64_t ttl_ms = s->options->ttl_ms;
	/* The limit excludes the time in which the leader waits for a job. */
	const uint64_t limit_ms =
	    s->state == SLOT_RUNNING
		? ttl_ms / 2 + 1
		: (uint64_t)s->options->call_ms + lease_stall_ms(ttl_ms);

	(void)unused;
	s->is_calling = true;
	s->sent_ns = now_ns(s);
	s->env->call(s, s->method,
	    mp_span(s->params.data, s->params.failed ? 0 : s->params.len),
	    s->flags, limit_ms < UINT32_MAX ? (uint32_t)limit_ms : UINT32_MAX);
}

void
slot_send(struct job_slot *s, unsigned flags, slot_step *then)
{
	s->flags = flags;
	s->then = then;
	send_again(s, no_result);
	s->first_sent_ns = s->sent_ns;
}

static void
pause_for(struct job_slot *s, uint64_t ms, slot_step *then)
{
	s->after_pause = then;
	s->env->set_timer(s, ms);
}

void
slot_handle_timer(struct job_slot *s)
{
	s->after_pause(s, no_result);
}

void
slot_refuse_result(struct job_slot *s)
{
	struct wire_error e = {.status = WIRE_PROTOCOL_ERROR};

	(void)snprintf(e.message, sizeof(e.message),
	    "cannot decode the result of '%s'", s->method);
	finish(s, SLOT_STOPPED, &e);
}

/* Return true if the same request can succeed later. */
static bool
is_temporary(enum wire_status status)
{
	return wire_status_info(status)->retry || status == WIRE_UNKNOWN ||
	       status == WIRE_SESSION;
}

static void
handle_error(struct job_slot *s, const struct wire_error *e)
{
	const bool is_late =
	    s->options->gives_up &&
	    now_ns(s) - s->first_sent_ns >= s->options->call_ms * MS_NS;

	if (s->is_stopping && s->state == SLOT_TAKING) {
		finish(s, SLOT_STOPPED, NULL);
	} else if (!is_temporary(e->status) || s->is_hurried || is_late) {
		finish(s, SLOT_STOPPED, e);
	} else {
		if (!s->has_retried)
			s->env->report(s, SLOT_RETRIES, e);
		s->has_retried = true;
		pause_for(s, RETRY_MS, send_again);
	}
}

/* ---- the end of an attempt ----------------------------------------------- */

uint64_t
slot_delay_ms(const struct job_slot *s)
{
	const uint64_t max = s->options->delay_ms_max;
	uint64_t ms = s->options->delay_ms;

	for (uint64_t n = 1; n < s->job.attempt && ms > 0 && ms < max; n++)
		ms = 2 * ms < max ? 2 * ms : max;
	return ms;
}

static void
end_attempt(struct job_slot *s, int status)
{
	s->state = SLOT_ENDING;
	s->status = status;
	s->is_final = status > 0 && status < SLOT_STATUSES &&
		      s->options->is_final[status];
	if (status > 0)
		s->env->report(s, SLOT_FAILED, NULL);
	slot_end_job(s);
}

static void
end_success(struct job_slot *s, struct mp_cur unused)
{
	(void)unused;
	end_attempt(s, 0);
}

static void
keep_success(struct job_slot *s)
{
	const struct job_attempts attempts = {.count = s->job.attempt};
	struct mp_buf *b = slot_request(s, "put", 3);
	char text[JOB_ATTEMPTS_LEN_MAX];
	const struct mp_span value = job_attempts_write(&attempts, text);

	s->state = SLOT_KEEPING;
	kept_result_put_key(b, (struct job_name){s->options->queue,
				   mp_span(s->job.id, strlen(s->job.id))});
	mp_put_bin(b, value.p, value.len);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "ttl", s->options->keep_ms);
	slot_send(s, CLIENT_IDEMPOTENT, end_success);
}

/* Return true if the servers may still accept the end of the job. */
static bool
refuses_result(enum wire_status status)
{
	return status == WIRE_NOSPACE || status == WIRE_BUSY ||
	       !is_temporary(status);
}

static void
end_command(struct job_slot *s)
{
	/* A command that was told to stop may exit with 0 halfway. */
	const bool counts = !s->is_lost && (s->status == 0 || !s->is_hurried);

	if (s->is_lost)
		s->env->report(s, SLOT_LOST, NULL);
	if (counts && s->status == 0 && s->options->keep_ms > 0)
		keep_success(s);
	else
		end_attempt(s, counts ? s->status : SLOT_INTERRUPTED);
}

void
slot_handle_deadline(struct job_slot *s)
{
	s->is_lost = true;
}

void
slot_handle_exit(struct job_slot *s, int status)
{
	s->has_exited = true;
	s->status = status;
	if (s->is_calling)
		return;
	s->env->set_timer(s, UINT64_MAX);
	end_command(s);
}

/* ---- keeping the claim --------------------------------------------------- */

static void
renew(struct job_slot *s, struct mp_cur unused)
{
	(void)unused;
	slot_renew_claim(s);
}

static uint64_t
get_renewal_ms(const struct job_slot *s)
{
	return lease_renewal_ms(s->renewed_ns, s->options->ttl_ms, now_ns(s));
}

static void
update_deadlines(struct job_slot *s)
{
	s->kill_ns = lease_kill_ns(s->renewed_ns, s->options->ttl_ms);
	s->term_ns = s->kill_ns - s->options->ttl_ms / 4 * MS_NS;
}

/* End the command of a job that was removed, before its claim would expire. */
static void
shorten_deadlines(struct job_slot *s)
{
	const uint64_t grace_ns = s->options->grace_ms * MS_NS;
	const uint64_t kill_ns = grace_ns == 0 ? 0 : now_ns(s) + grace_ns;

	s->term_ns = 0;
	if (kill_ns < s->kill_ns)
		s->kill_ns = kill_ns;
}

static void prepare(struct job_slot *);

void
slot_handle_renewal(struct job_slot *s, struct mp_cur result)
{
	bool has_claim = false;
	struct mp_map m;

	if (mp_read_mapping(&result, &m) == 0)
		(void)mp_get_bool(&m, "succeeded", &has_claim);
	if (has_claim) {
		s->renewed_ns = s->sent_ns;
		update_deadlines(s);
	} else {
		s->is_lost = true;
		shorten_deadlines(s);
	}
	if (s->state == SLOT_PREPARING) {
		prepare(s);
		return;
	}
	s->env->set_deadlines(s);
	if (has_claim)
		pause_for(s, get_renewal_ms(s), renew);
}

void
slot_handle_reply(struct job_slot *s, const struct client_reply *reply)
{
	s->is_calling = false;
	if (s->state == SLOT_RUNNING && s->has_exited) {
		end_command(s);
	} else if (reply->status == WIRE_OK) {
		if (s->has_retried)
			s->env->report(s, SLOT_RECOVERS, NULL);
		s->has_retried = false;
		s->then(s, mp_cur_span(reply->result));
	} else if (s->state == SLOT_RUNNING) {
		pause_for(s, RENEW_RETRY_MS, renew);
	} else if (s->state == SLOT_KEEPING &&
		   (s->is_hurried || refuses_result(reply->status))) {
		s->env->report(s, SLOT_UNKEPT, reply->error);
		end_attempt(s, 0);
	} else {
		handle_error(s, reply->error);
	}
}

/* ---- the start of an attempt --------------------------------------------- */

static void
handle_value(struct job_slot *s, struct mp_cur result)
{
	struct mp_span value;
	struct mp_map m;

	if (mp_read_mapping(&result, &m) == 0 &&
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) == 0) {
		mp_put_raw(&s->job.value, value.p, value.len);
		s->job.has_value = true;
	} else {
		s->is_lost = true; /* the job was removed */
	}
	prepare(s);
}

static void
read_value(struct job_slot *s)
{
	const struct job_name name = {
	    s->options->queue, mp_span(s->job.id, strlen(s->job.id))};
	struct mp_buf *b = slot_request(s, "get", 2);
	char text[JOB_KEY_MAX];
	const struct mp_span key = job_key_write(name, JOB_PART_OPEN, text);

	mp_put_bin(b, key.p, key.len);
	mp_put_map(b, 0);
	slot_send(s, CLIENT_READ, handle_value);
}

/* Do the next thing that the command needs before it can start. */
static void
prepare(struct job_slot *s)
{
	static const struct wire_error no_memory = {
	    .status = WIRE_BUG, .message = "out of memory"};
	/* After a slow response, the command would be terminated too soon. */
	const bool is_stale =
	    now_ns(s) - s->renewed_ns > s->options->ttl_ms / 3 * MS_NS;

	if (s->job.value.failed) {
		finish(s, SLOT_STOPPED, &no_memory);
	} else if (s->is_lost || s->is_stopping) {
		end_attempt(s, SLOT_INTERRUPTED);
	} else if (!s->job.has_value) {
		read_value(s);
	} else if (is_stale && s->early_renewals < EARLY_RENEWALS_MAX) {
		s->early_renewals++;
		slot_renew_claim(s);
	} else if (is_stale && now_ns(s) >= s->term_ns) {
		s->is_lost = true;
		end_command(s);
	} else {
		s->state = SLOT_RUNNING;
		update_deadlines(s);
		pause_for(s, get_renewal_ms(s), renew);
		s->env->start(s);
	}
}

void
slot_use_job(struct job_slot *s)
{
	s->state = SLOT_PREPARING;
	s->is_lost = s->has_exited = false;
	s->early_renewals = 0;
	prepare(s);
}

/* ---- taking a job -------------------------------------------------------- */

static void
take_next(struct job_slot *s, struct mp_cur unused)
{
	(void)unused;
	s->state = SLOT_TAKING;
	if (s->is_stopping)
		finish(s, SLOT_STOPPED, NULL);
	else
		slot_take_job(s);
}

/* Request the first key of a part of the queue. */
static void
list_first(struct job_slot *s, enum job_part part, slot_step *then)
{
	const struct job_name all = {s->options->queue, mp_span("", 0)};
	struct mp_buf *b = slot_request(s, "list", 2);
	char text[JOB_KEY_MAX];
	const struct mp_span prefix = job_key_write(all, part, text);

	mp_put_bin(b, prefix.p, prefix.len);
	mp_put_map(b, 3);
	mp_put_kv_bin(b, "after", prefix.p, prefix.len);
	mp_put_kv_u64(b, "limit", 1);
	mp_put_kv_bool(b, "keys_only", true);
	slot_send(s, CLIENT_READ, then);
}

/* Find the records in the result of list_first(), or return false. */
static bool
read_page(struct mp_cur result, struct mp_cur *records, uint32_t *count)
{
	struct mp_map m;

	return mp_read_mapping(&result, &m) == 0 &&
	       mp_get(&m, "records", records) == 0 &&
	       mp_read_array(records, count) == 0;
}

/* Return the job ID in the key of a record, or "?". */
static struct mp_span
read_id(struct mp_cur record)
{
	struct job_name name;
	enum job_part part;
	struct mp_span key;
	struct mp_map m;

	if (mp_read_mapping(&record, &m) < 0 ||
	    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
	    !job_key_read(key, &name, &part))
		return mp_span("?", 1);
	return name.id;
}

static void
handle_failed_jobs(struct job_slot *s, struct mp_cur result)
{
	struct mp_cur records;
	uint32_t count;

	if (!read_page(result, &records, &count)) {
		slot_refuse_result(s);
	} else if (count == 0) {
		finish(s, SLOT_DRAINED, NULL);
	} else {
		const struct mp_span id = read_id(records);

		(void)snprintf(s->job.id, sizeof(s->job.id), "%.*s",
		    (int)id.len, (const char *)id.p);
		finish(s, SLOT_DRAINED_FAILED, NULL);
	}
}

static void
handle_open_jobs(struct job_slot *s, struct mp_cur result)
{
	struct mp_cur records;
	uint32_t count;

	if (!read_page(result, &records, &count))
		slot_refuse_result(s);
	else if (count == 0)
		list_first(s, JOB_PART_FAILED, handle_failed_jobs);
	else
		pause_for(s, RENEW_RETRY_MS, take_next);
}

void
slot_found_none(struct job_slot *s, bool is_empty)
{
	s->state = SLOT_TAKING;
	/* Read the keys, because a former leader may report an old state. */
	if (is_empty && s->options->drain && !s->is_stopping)
		list_first(s, JOB_PART_OPEN, handle_open_jobs);
	else
		take_next(s, no_result);
}

void
slot_start(struct job_slot *s, const struct slot_env *env,
    const struct slot_options *options, const char *worker)
{
	*s = (struct job_slot){.env = env, .options = options};
	(void)snprintf(s->worker, sizeof(s->worker), "%s", worker);
	take_next(s, no_result);
}

void
slot_stop(struct job_slot *s, bool hurries)
{
	s->is_stopping = true;
	s->is_hurried |= hurries;
	/* A request that has failed may have taken a job.  If so, the job
	 * returns to the queue when its claim expires. */
	if (s->state == SLOT_TAKING && !s->is_calling) {
		s->env->set_timer(s, UINT64_MAX);
		finish(s, SLOT_STOPPED, NULL);
	}
}

void
slot_release(struct job_slot *s)
{
	mp_buf_release(&s->job.value);
	mp_buf_release(&s->params);
}
