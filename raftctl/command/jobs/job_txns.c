/*
 * job_txns.c - search and claim jobs with transactions, in a cluster whose
 * feature level is too low for the methods job.*.
 *
 * All workers compete for the same job, so this is slow with many workers.  The
 * times of an attempt are not recorded.
 */
#include <stdio.h>

#include "raftctl/command/jobs/slot_steps.h"

#define MS_NS UINT64_C(1000000)
#define PAGE_JOBS 64
#define IDLE_MS 200 /* shortest pause between two searches without a job */
/* A busy worker looks for older jobs that are due again this often. */
#define SEARCH_AGAIN_NS (1000 * MS_NS)

/* ---- transactions -------------------------------------------------------- */

/* Begin a condition or the arguments of an operation on a key of the job. */
static void
put_key_map(struct job_slot *s, enum job_part part, uint32_t more_pairs)
{
	mp_put_map(&s->params, 1 + more_pairs);
	mp_put_str(&s->params, "key");
	slot_put_key(s, part);
}

static void
put_operation(struct job_slot *s, const char *name, enum job_part part,
    uint32_t more_pairs)
{
	mp_put_map(&s->params, 1);
	mp_put_str(&s->params, name);
	put_key_map(s, part, more_pairs);
}

/* Require this revision of a key; 0: the key is missing. */
static void
put_if_rev(struct job_slot *s, enum job_part part, uint64_t rev)
{
	put_key_map(s, part, 1);
	mp_put_kv_u64(&s->params, "rev", rev);
}

static void
put_claim(struct job_slot *s, const char *name)
{
	char text[JOB_NAME_MAX + 1];
	const struct mp_span claim = slot_claim(s, 0, text);

	mp_put_kv_bin(&s->params, name, claim.p, claim.len);
}

static void
put_attempts(struct job_slot *s)
{
	char text[JOB_ATTEMPTS_LEN_MAX];
	const struct mp_span value = job_attempts_write(&s->job.record, text);

	put_operation(s, "put", JOB_PART_ATTEMPTS, 1);
	mp_put_kv_bin(&s->params, "value", value.p, value.len);
}

static void
begin_list(struct job_slot *s, const char *name, uint32_t count)
{
	mp_put_str(&s->params, name);
	mp_put_array(&s->params, count);
}

static void
send_txn(struct job_slot *s, slot_step *then)
{
	mp_put_map(&s->params, 0);
	slot_send(s, CLIENT_SESSION, then);
}

/* ---- the claim ----------------------------------------------------------- */

static void
renew_claim(struct job_slot *s)
{
	struct mp_buf *b = slot_request(s, "put", 3);
	char text[JOB_NAME_MAX + 1];
	const struct mp_span claim = slot_claim(s, 0, text);

	slot_put_key(s, JOB_PART_TAKEN);
	mp_put_bin(b, claim.p, claim.len);
	mp_put_map(b, 3);
	put_claim(s, "if_value");
	mp_put_kv_bool(b, "if_changed", true);
	mp_put_kv_u64(b, "ttl", s->options->ttl_ms);
	slot_send(s, CLIENT_IDEMPOTENT, slot_handle_renewal);
}

static void
handle_claim(struct job_slot *s, struct mp_cur result)
{
	bool succeeded;
	struct mp_map m;

	if (mp_read_mapping(&result, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0) {
		slot_refuse_result(s);
	} else if (succeeded || s->sent_ns != s->first_sent_ns) {
		/* A repeated claim also fails if its first copy has succeeded.
		 * A renewal then decides. */
		s->renewed_ns = succeeded ? s->sent_ns : 0;
		slot_use_job(s);
	} else {
		slot_found_none(s, false, 0);
	}
}

/* Claim the job.  The result is its `attempts` record, or nil. */
static void
claim_job(struct job_slot *s, struct mp_cur result)
{
	struct slot_job *job = &s->job;
	struct mp_span value = mp_span("", 0);
	uint64_t rev = 0;
	struct mp_map m;

	if (mp_read_mapping(&result, &m) == 0) {
		(void)mp_get_u64(&m, "mod_rev", &rev);
		(void)mp_get_bytes(&m, "value", &value, SIZE_MAX);
	}
	job->record = job_attempts_read(value);
	job->attempt = job->record.count + 1;
	job->attempts = job_attempts_limit(
	    &job->record, s->options->attempts, s->options->overrides);
	if (job->attempt <= job->attempts)
		job_attempts_begin(&job->record, s->options->attempts, 0);
	job->has_value = false;
	mp_buf_reset(&job->value);
	s->claim_number++;
	mp_put_map(slot_request(s, "txn", 2), 2);
	begin_list(s, "if", 3);
	put_if_rev(s, JOB_PART_OPEN, job->rev);
	put_if_rev(s, JOB_PART_ATTEMPTS, rev);
	put_if_rev(s, JOB_PART_TAKEN, 0);
	begin_list(s, "then", 2);
	put_operation(s, "put", JOB_PART_TAKEN, 2);
	put_claim(s, "value");
	mp_put_kv_u64(&s->params, "ttl", s->options->ttl_ms);
	put_attempts(s);
	send_txn(s, handle_claim);
}

/* ---- the search ---------------------------------------------------------- */

static bool
is_listed(struct mp_cur records, uint32_t count, struct mp_span id)
{
	struct mp_span other;
	uint64_t rev;

	while (count-- > 0)
		if (slot_read_record(&records, &other, &rev) &&
		    mp_span_compare(other, id) == 0)
			return true;
	return false;
}

/* Choose a job of slot.page.  The result is a page of `taken` keys. */
static void
choose_job(struct job_slot *s, struct mp_cur result)
{
	const uint64_t spent_ms = (s->env->now_ns(s) - s->search_ns) / MS_NS;
	const bool is_first = s->after[0] == '\0';
	struct mp_cur open, taken;
	uint32_t open_count, taken_count;
	bool more, has_moved = false;
	struct mp_span id;

	if (!slot_read_page(result, &taken, &taken_count, &more) ||
	    !slot_read_page(
		mp_cur(s->page.data, s->page.len), &open, &open_count, &more)) {
		slot_refuse_result(s);
		return;
	}
	for (uint32_t i = 0; i < open_count; i++) {
		if (!slot_read_record(&open, &id, &s->job.rev))
			continue;
		has_moved = true;
		(void)snprintf(s->after, sizeof(s->after), "%.*s", (int)id.len,
		    (const char *)id.p);
		if (is_listed(taken, taken_count, id))
			continue;
		memcpy(s->job.id, s->after, sizeof(s->job.id));
		s->has_tried = true;
		(void)slot_request(s, "get", 2);
		slot_put_key(s, JOB_PART_ATTEMPTS);
		mp_put_map(&s->params, 0);
		slot_send(s, CLIENT_READ, claim_job);
		return;
	}
	if (more && has_moved) {
		slot_found_none(s, false, 0);
		return;
	}
	/* If many jobs are delayed, search at most half of the time. */
	s->after[0] = '\0';
	slot_found_none(s, is_first && open_count == 0,
	    s->has_tried ? 0 : (spent_ms > IDLE_MS ? spent_ms : IDLE_MS));
}

static void
handle_open_page(struct job_slot *s, struct mp_cur result)
{
	mp_buf_reset(&s->page);
	mp_put_raw(&s->page, result.p, (size_t)(result.end - result.p));
	slot_list(s, JOB_PART_TAKEN, s->after, PAGE_JOBS, choose_job);
}

static void
search_job(struct job_slot *s)
{
	const uint64_t now_ns = s->env->now_ns(s);

	if (s->after[0] == '\0' ||
	    (s->has_tried && now_ns - s->search_ns >= SEARCH_AGAIN_NS)) {
		s->after[0] = '\0';
		s->search_ns = now_ns;
		s->has_tried = false;
	}
	slot_list(s, JOB_PART_OPEN, s->after, PAGE_JOBS, handle_open_page);
}

/* ---- the end of an attempt ----------------------------------------------- */

static void
put_deletions(struct job_slot *s)
{
	put_operation(s, "del", JOB_PART_OPEN, 0);
	put_operation(s, "del", JOB_PART_FAILED, 0);
	put_operation(s, "del", JOB_PART_ATTEMPTS, 0);
}

/* Delete a job that is done.  Keep the claim of any later attempt. */
static void
delete_job(struct job_slot *s)
{
	mp_put_map(slot_request(s, "txn", 2), 3);
	begin_list(s, "if", 1);
	put_key_map(s, JOB_PART_TAKEN, 1);
	put_claim(s, "value");
	begin_list(s, "then", 4);
	put_operation(s, "del", JOB_PART_TAKEN, 0);
	put_deletions(s);
	begin_list(s, "else", 3);
	put_deletions(s);
	send_txn(s, slot_take_next);
}

static void
end_job(struct job_slot *s)
{
	struct slot_job *job = &s->job;
	const bool has_failed = s->status != SLOT_INTERRUPTED;
	const bool is_last =
	    job->has_value && job->attempt + has_failed > job->attempts;

	if (s->status == 0) {
		delete_job(s);
		return;
	}
	if (has_failed)
		job->record.status = (uint64_t)s->status;
	else if (job->attempt <= job->attempts)
		job_attempts_undo(&job->record);
	s->given_up = is_last && !has_failed && !s->is_lost;
	if (s->given_up > 0)
		s->env->report(s, SLOT_GAVE_UP, NULL);
	mp_put_map(slot_request(s, "txn", 2), 2);
	begin_list(s, "if", 2);
	put_key_map(s, JOB_PART_TAKEN, 1);
	put_claim(s, "value");
	put_if_rev(s, JOB_PART_OPEN, job->rev);
	begin_list(s, "then", is_last ? 4 : 2);
	put_attempts(s);
	if (is_last) {
		put_operation(s, "del", JOB_PART_OPEN, 0);
		put_operation(s, "put", JOB_PART_FAILED, 1);
		mp_put_kv_bin(
		    &s->params, "value", job->value.data, job->value.len);
	}
	if (is_last || !has_failed || s->options->delay_ms == 0) {
		put_operation(s, "del", JOB_PART_TAKEN, 0);
	} else {
		put_operation(s, "put", JOB_PART_TAKEN, 2);
		mp_put_kv_str(&s->params, "value", "");
		mp_put_kv_u64(&s->params, "ttl", slot_delay_ms(s));
	}
	send_txn(s, slot_take_next);
}

const struct slot_protocol slot_txns = {search_job, renew_claim, end_job};
