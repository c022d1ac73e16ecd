/*
 * job_outcome.c - find out whether a job is open, or how it has ended.
 */
#include "raftctl/command/jobs/job_outcome.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "raftctl/command/jobs/kept_result.h"
#include "raftctl/lib/records/registry.h"

/*
 * An append issues IDs of the form NUMBER-POSITION.  The number is the revision
 * of the append, unless the queue has a lead (raftd/fsm/kv/entry_ids.h).
 */
#define ID_LEN 21
#define ID_REV_LEN 16

const char job_state_missing[] = "missing";
const char job_state_unknown[] = "unknown";

/* Return the number of the append that has issued this ID, or else 0. */
static uint64_t
get_append_rev(const char *id)
{
	static const char digits[] = "0123456789";

	return strlen(id) == ID_LEN && strspn(id, digits) == ID_REV_LEN &&
		       id[ID_REV_LEN] == '-' &&
		       strspn(id + ID_REV_LEN + 1, digits) ==
			   ID_LEN - ID_REV_LEN - 1
		   ? strtoull(id, NULL, 10)
		   : 0;
}

static enum wire_status
get_part(
    struct awaited *j, enum job_part part, uint64_t rev, struct job_record *r)
{
	return job_record_get(j->queue, part, j->row.id, rev, r, &j->answer);
}

/* Read the next changes of the `open` key. */
static enum wire_status
read_changes(struct awaited *j)
{
	struct job_changes changes = {
	    .since = j->since, .limit_ms = UINT32_MAX};
	const enum wire_status st =
	    job_changes_read(j->queue, j->row.id, &changes, &j->answer);
	struct job_event e;

	while (job_changes_next(&changes, &e))
		j->deleted_rev = e.is_deletion ? e.rev : 0;
	j->since = changes.since;
	return st;
}

/*
 * Set *exists for a key at revision *rev, without reading its value.  If *rev
 * is 0, set it to the current revision.
 */
static enum wire_status
find_part(struct awaited *j, enum job_part part, uint64_t *rev, bool *exists)
{
	struct mp_buf b = {0};

	job_record_put_count(j->queue, part, j->row.id, *rev, &b);
	(void)job_read(j->queue, "list", &b, UINT32_MAX, &j->answer);
	*exists = job_record_is_counted(&j->answer.result, rev);
	return j->answer.status;
}

static enum wire_status
read_attempts(struct awaited *j, uint64_t rev)
{
	struct job_record counted;
	const enum wire_status st =
	    get_part(j, JOB_PART_ATTEMPTS, rev, &counted);

	j->row.attempts = job_attempts_read(counted.value);
	return st;
}

/* Set j->row.is_done if the servers have recorded a success before deletion. */
static enum wire_status
read_success(struct awaited *j)
{
	const struct job_attempts *a = &j->row.attempts;
	const enum wire_status st = read_attempts(j, j->deleted_rev - 1);

	j->row.is_done = a->ended != 0 && a->status == 0;
	return st;
}

/* Set j->row.is_done for a job that a worker with transactions may have run. */
static enum wire_status
infer_success(struct awaited *j)
{
	struct job_record r;
	enum wire_status st =
	    get_part(j, JOB_PART_TAKEN, j->deleted_rev - 1, &r);

	if (st != WIRE_OK || r.value.len == 0 || r.lease == 0)
		return st;
	st = get_part(j, JOB_PART_TAKEN, j->deleted_rev, &r);
	if (st != WIRE_OK || r.exists)
		return st;
	/* A failed job loses both keys, too, and can be removed later. */
	st = get_part(j, JOB_PART_FAILED, j->deleted_rev, &r);
	j->row.is_done = st == WIRE_OK && !r.exists;
	return st;
}

/* Find out why the job has no keys at revision `rev`. */
static enum wire_status
explain_absence(struct awaited *j, uint64_t rev)
{
	enum wire_status st = WIRE_OK;

	while (st == WIRE_OK && j->since < rev)
		st = read_changes(j);
	if (st != WIRE_OK || j->deleted_rev == 0) {
		if (st == WIRE_OK)
			j->row.state =
			    j->was_found ? "removed" : job_state_missing;
		return st;
	}
	st = read_success(j);
	/* Only the servers record the start of an attempt. */
	if (st == WIRE_OK && !j->row.is_done && j->row.attempts.started == 0)
		st = infer_success(j);
	if (st == WIRE_OK)
		j->row.state = j->row.is_done ? "done" : "removed";
	return st;
}

/*
 * Move j->since, which was discarded, to a revision before `gone` in which the
 * job exists.  Return WIRE_COMPACTED if the history has none.
 */
static enum wire_status
search_history(struct awaited *j, uint64_t gone)
{
	while (j->since + 1 < gone) {
		uint64_t rev = j->since + (gone - j->since) / 2;
		bool exists;
		enum wire_status st =
		    find_part(j, JOB_PART_OPEN, &rev, &exists);

		if (st == WIRE_OK && !exists)
			st = find_part(j, JOB_PART_FAILED, &rev, &exists);
		if (st != WIRE_OK && st != WIRE_COMPACTED)
			return st;
		if (st == WIRE_OK && !exists)
			gone = rev;
		else
			j->since = rev;
		j->was_found |= exists;
		if (exists)
			return WIRE_OK;
	}
	return WIRE_COMPACTED;
}

/* Set *has_lead if the queue has a lead, or if the client must not read it. */
static enum wire_status
find_lead(struct awaited *j, bool *has_lead)
{
	char topic[JOB_KEY_MAX], key[sizeof(REGISTRY_LEADS) + JOB_KEY_MAX];
	const struct mp_span open =
	    job_key_write((struct job_name){j->queue->prefix, mp_span("", 0)},
		JOB_PART_OPEN, topic);
	struct mp_buf b = {0};
	struct mp_cur result;
	enum wire_status st;

	(void)snprintf(
	    key, sizeof(key), REGISTRY_LEADS "%.*s", (int)open.len - 1, topic);
	mp_put_array(&b, 1);
	mp_put_bin(&b, key, strlen(key));
	st = job_read(j->queue, "get", &b, UINT32_MAX, &j->answer);
	result = mp_cur(j->answer.result.data, j->answer.result.len);
	*has_lead = st == WIRE_DENIED || mp_peek(&result) != MP_NIL;
	return st == WIRE_DENIED ? WIRE_OK : st;
}

/* Look for a job in the whole history, up to revision `rev`. */
static enum wire_status
read_whole_history(struct awaited *j, uint64_t rev)
{
	enum wire_status st;

	j->since = 0;
	st = explain_absence(j, rev);
	if (st == WIRE_COMPACTED)
		st = search_history(j, rev);
	if (st != WIRE_COMPACTED)
		return st;
	/* The search has ended just before the oldest revision.  A busy cluster
	 * keeps discarding revisions, so the steps must grow. */
	for (uint64_t step = 1; st == WIRE_COMPACTED && j->since < rev;
	     step *= 2) {
		j->since += step < rev - j->since ? step : rev - j->since;
		st = explain_absence(j, rev);
	}
	if (j->row.state == job_state_missing)
		j->row.state = job_state_unknown;
	return st;
}

/*
 * Check a job that has left no trace since the revision in its ID.  With a
 * lead, the job may have been added and finished before that revision.
 */
static enum wire_status
confirm_missing(struct awaited *j, uint64_t rev)
{
	bool has_lead;
	enum wire_status st = find_lead(j, &has_lead);

	if (st == WIRE_OK && !has_lead)
		return st;
	j->row.state = NULL;
	if (st == WIRE_OK)
		st = read_whole_history(j, rev);
	if (st != WIRE_OK)
		j->since = j->append_rev - 1;
	return st;
}

/* Set row.state for a job that has no keys at revision `rev`. */
static enum wire_status
explain_by_history(struct awaited *j, uint64_t rev)
{
	enum wire_status st = explain_absence(j, rev);

	if (j->row.state == job_state_missing && j->append_rev != 0)
		st = confirm_missing(j, rev);
	else if (st == WIRE_COMPACTED)
		st = search_history(j, rev);
	if (st != WIRE_COMPACTED)
		return st;
	j->row = (struct job_row){.id = j->row.id,
	    .state = j->append_rev != 0 || j->was_found ? job_state_unknown
							: job_state_missing};
	return WIRE_OK;
}

/* Read the success that a worker has kept.  Without one, the count is 0. */
static enum wire_status
read_kept_result(struct awaited *j, struct job_attempts *kept)
{
	struct mp_span value = mp_span("", 0);
	struct mp_buf b = {0};
	struct mp_cur result;
	enum wire_status st;
	struct mp_map m;

	mp_put_array(&b, 1);
	kept_result_put_key(&b, (struct job_name){j->queue->prefix, j->row.id});
	st = job_read(j->queue, "get", &b, UINT32_MAX, &j->answer);
	result = mp_cur(j->answer.result.data, j->answer.result.len);
	if (st == WIRE_OK && mp_read_mapping(&result, &m) == 0)
		(void)mp_get_bytes(&m, "value", &value, SIZE_MAX);
	*kept = job_attempts_read(value);
	return st == WIRE_DENIED ? WIRE_OK : st;
}

/* Set row.state for a job that is not open at revision `rev`. */
static enum wire_status
explain_end(struct awaited *j, uint64_t rev)
{
	struct job_attempts kept = {0};
	struct job_record failed;
	enum wire_status st = job_record_get(
	    j->queue, JOB_PART_FAILED, j->row.id, rev, &failed, &j->failed);

	j->answer.error = j->failed.error;
	j->row.value = failed.value;
	j->row.is_done = false;
	if (st == WIRE_OK && failed.exists)
		st = read_attempts(j, rev);
	if (st == WIRE_OK && failed.exists)
		j->row.state = "failed";
	if (st != WIRE_OK || failed.exists)
		return st;
	/* Read the key first, because a finished search cannot be repeated.
	 * Only an append issues unique IDs.  For any other ID, the result may
	 * be that of an earlier job. */
	if (j->append_rev != 0)
		st = read_kept_result(j, &kept);
	if (st == WIRE_OK)
		st = explain_by_history(j, rev);
	if (st == WIRE_OK && kept.count > 0 &&
	    (j->row.state == job_state_unknown ||
		j->row.state == job_state_missing))
		j->row = (struct job_row){.id = j->row.id,
		    .state = "done",
		    .attempts = kept,
		    .is_done = true};
	return st;
}

enum wire_status
job_outcome_check(struct awaited *j, uint64_t *rev)
{
	enum wire_status st = j->deleted_rev != 0 ? read_success(j) : WIRE_OK;

	if (st == WIRE_OK && j->deleted_rev != 0 && j->row.is_done) {
		j->row.state = "done";
		return st;
	}
	if (st == WIRE_OK || st == WIRE_COMPACTED)
		st = find_part(j, JOB_PART_OPEN, rev, &j->is_open);
	if (j->is_open) {
		j->since = *rev;
		j->deleted_rev = 0;
		j->was_found = true;
	}
	return st != WIRE_OK || j->is_open ? st : explain_end(j, *rev);
}

/* ---- many jobs ----------------------------------------------------------- */

/* Check a job with the known answers.  If one is missing, undo the check. */
static void
replay_check(struct awaited *j, struct read_replay *replay, uint64_t rev)
{
	const struct awaited before = *j;
	struct queue replayed = *j->queue;

	replay->next = 0;
	replay->is_waiting = false;
	replayed.replay = replay;
	j->queue = &replayed;
	j->status = job_outcome_check(j, &rev);
	j->queue = before.queue;
	if (!replay->is_waiting)
		return;
	j->since = before.since;
	j->deleted_rev = before.deleted_rev;
	j->was_found = before.was_found;
	j->row = before.row;
}

void
job_outcome_check_many(struct awaited *const *jobs, size_t count, uint64_t rev)
{
	struct read_replay replay[JOB_CHECKS_MAX] = {0};
	struct cli_request *next[JOB_CHECKS_MAX];
	size_t waiting;

	assert(rev != 0 && count <= JOB_CHECKS_MAX);
	do {
		waiting = 0;
		for (size_t i = 0; i < count; i++) {
			struct read_replay *r = &replay[i];

			if (r->count == 0 || r->is_waiting)
				replay_check(jobs[i], r, rev);
			if (r->is_waiting)
				next[waiting++] = &r->reads[r->count - 1];
		}
		if (waiting > 0) {
			struct cli *cli = jobs[0]->queue->cli;

			cli_call_many(cli, next, waiting, CLIENT_READ,
			    cli->has_timeout ? CLI_LIMIT_ALL : CLI_LIMIT_EACH);
		}
	} while (waiting > 0);
	for (size_t i = 0; i < count; i++)
		read_replay_release(&replay[i]);
}

void
job_outcome_init(struct awaited *j, const struct queue *q, const char *id)
{
	const uint64_t rev = get_append_rev(id);

	*j = (struct awaited){.queue = q,
	    .append_rev = rev,
	    .since = rev > 0 ? rev - 1 : 0,
	    .row.id = mp_span(id, strlen(id))};
}

void
job_outcome_release(struct awaited *j)
{
	mp_buf_release(&j->answer.result);
	mp_buf_release(&j->failed.result);
}
