/*
 * job_methods.c - the methods that hand out the jobs of a queue and end them.
 */
#include "raftd/fsm/kv/jobs/job_methods.h"

#include <assert.h>

#include "raftctl/lib/base/compare.h"
#include "raftd/fsm/digest.h"
#include "raftd/fsm/kv/jobs/job_timers.h"
#include "raftd/fsm/kv/locks/lock_methods.h"
#include "raftd/fsm/write_result.h"

#define USUAL_ATTEMPTS 3
/* most stuck jobs that a command delays, and most other jobs that it skips */
#define WORK_MAX 256
#define BYTES_A_WORK 4096 /* moving this much of a value counts as one job */
#define RETRY_BYTES_MAX (4u << 20) /* of several jobs in one job.retry */

static_assert(JOB_VALUE_INLINE_MAX + JOB_NAME_MAX + 200 <= SESSION_REPLY_MAX,
    "a session stores the whole result");

/*
 * A job while a command changes it.  All changes are in one revision.  If
 * memory runs out, the functions set f->broken and do nothing more.
 */
struct job_change {
	struct fsm *f;
	struct job_name name;
	uint64_t rev;
};

struct take_result {
	const struct record *open; /* NULL: no job was taken */
	uint64_t given_up;	   /* jobs that had no attempt left */
	struct lease *delay;	   /* of the last imported job, or NULL */
};

/* ---- the keys of a job --------------------------------------------------- */

static struct job_name
get_name(const struct record *r)
{
	struct job_name name = {0};
	enum job_part part;
	bool is_job = job_key_read(record_key_span(r), &name, &part);

	assert(is_job);
	return name;
}

static const struct record *
find_part(const struct fsm *f, struct job_name name, enum job_part part)
{
	char key[JOB_KEY_MAX];
	struct tree_path path;

	return kvstore_find(f, job_key_write(name, part, key), &path);
}

struct job_attempts
jobmethods_attempts(const struct fsm *f, struct job_name name)
{
	const struct record *r = find_part(f, name, JOB_PART_ATTEMPTS);

	return job_attempts_read(
	    r == NULL ? mp_span("", 0) : record_value_span(r));
}

static struct job_change
begin_change(struct fsm *f, struct job_name name)
{
	return (struct job_change){f, name, f->rev + 1};
}

static void
put_part(const struct job_change *j, enum job_part part, struct mp_span value,
    struct lease *lease)
{
	char text[JOB_KEY_MAX];
	const struct mp_span key = job_key_write(j->name, part, text);
	struct tree_path path;

	(void)kvstore_find(j->f, key, &path);
	if (!j->f->broken &&
	    kvstore_put(j->f, j->rev, &path, key, value, false, lease) < 0)
		j->f->broken = true;
}

static void
delete_part(const struct job_change *j, enum job_part part)
{
	char text[JOB_KEY_MAX];
	const struct mp_span key = job_key_write(j->name, part, text);
	struct tree_path path;

	if (!j->f->broken && kvstore_find(j->f, key, &path) != NULL &&
	    kvstore_delete(j->f, j->rev, &path, 0) < 0)
		j->f->broken = true;
}

static void
put_attempts(const struct job_change *j, const struct job_attempts *a,
    struct lease *lease)
{
	char text[JOB_ATTEMPTS_LEN_MAX];

	put_part(j, JOB_PART_ATTEMPTS, job_attempts_write(a, text), lease);
}

/* Replace the attempts.  If the job has a time to live, they keep it. */
static void
update_attempts(const struct job_change *j, const struct job_attempts *a)
{
	put_attempts(j, a,
	    record_live_lease(find_part(j->f, j->name, JOB_PART_ATTEMPTS)));
}

/* Create a lease for a delay.  The caller has checked that there is room. */
static struct lease *
grant_delay(struct fsm *f, uint64_t ms)
{
	bool full;
	struct lease *l = job_timers_delay(f, ms, &full);

	assert(!full);
	if (l == NULL)
		f->broken = true;
	return l;
}

static void
delay_job(const struct job_change *j, struct lease *delay)
{
	put_part(j, JOB_PART_TAKEN, mp_span("", 0), delay);
}

static void
give_up(const struct job_change *j, const struct record *open,
    const struct job_attempts *a)
{
	put_part(j, JOB_PART_FAILED, record_value_span(open), NULL);
	put_attempts(j, a, NULL);
	delete_part(j, JOB_PART_OPEN);
}

int
jobmethods_add(struct fsm *f, const struct kv_args *a, struct mp_span key,
    struct lease *lease)
{
	struct job_change j = {.f = f, .rev = f->rev};
	struct job_attempts attempts = {.limit = a->attempts, .added = f->time};
	enum job_part part;

	if (f->old.bare_jobs || !job_key_read(key, &j.name, &part) ||
	    part != JOB_PART_OPEN || j.name.id.len != KV_ENTRY_ID_LEN)
		return 0;
	if (a->delay > 0) {
		attempts.due = lease->due;
		delay_job(&j, lease);
	}
	put_attempts(&j, &attempts, a->delay > 0 ? NULL : lease);
	return f->broken ? -ENOMEM : 0;
}

/* Delete a key unless the revision has changed it already. */
static void
delete_older_part(const struct job_change *j, enum job_part part)
{
	const struct record *r = find_part(j->f, j->name, part);

	if (r != NULL && record_mod_rev(r) < j->rev)
		delete_part(j, part);
}

/* Delete the keys that remain of a job.  A live claim ends with its worker. */
static void
delete_remains(const struct job_change *j)
{
	const struct record *taken = find_part(j->f, j->name, JOB_PART_TAKEN);

	if (find_part(j->f, j->name, JOB_PART_OPEN) != NULL ||
	    find_part(j->f, j->name, JOB_PART_FAILED) != NULL)
		return;
	delete_older_part(j, JOB_PART_ATTEMPTS);
	if (taken != NULL &&
	    (record_value_len(taken) == 0 || record_lease(taken) == 0))
		delete_older_part(j, JOB_PART_TAKEN);
}

int
jobmethods_clean(struct fsm *f, size_t first, size_t end)
{
	struct job_change j = {.f = f, .rev = f->rev};
	enum job_part part;

	if (f->old.job_keys_remain)
		return 0;
	for (size_t i = first; i < end; i++) {
		const struct record *r = kvstore_change(f, i);

		if (!record_is_live(r) &&
		    job_key_read(record_key_span(r), &j.name, &part) &&
		    (part == JOB_PART_OPEN || part == JOB_PART_FAILED))
			delete_remains(&j);
	}
	return f->broken ? -ENOMEM : 0;
}

/* ---- claims -------------------------------------------------------------- */

static struct lease *
find_last_claim(const struct fsm *f, struct job_name name)
{
	char text[JOB_KEY_MAX];

	return job_timers_find(f, job_key_write(name, JOB_PART_TAKEN, text));
}

/* Return the lease of the job's claim if that claim is `claim`, else NULL. */
static struct lease *
find_claim(const struct fsm *f, struct job_name name, struct mp_span claim)
{
	const struct record *taken = find_part(f, name, JOB_PART_TAKEN);
	struct lease *l = record_live_lease(taken);

	if (l == NULL ||
	    mp_span_compare(record_value_span(taken), claim) != 0 ||
	    l != find_last_claim(f, name))
		return NULL;
	return lease_is_live(f, l) ? l : NULL;
}

/*
 * End the lease of a claim whose command has ended.  A timer knows its claim
 * even if the `taken` key was deleted.
 */
static void
end_claim(const struct job_change *j, struct mp_span claim, bool has_key)
{
	struct lease *l;

	if (has_key)
		delete_part(j, JOB_PART_TAKEN);
	l = find_last_claim(j->f, j->name);
	if (l != NULL &&
	    (has_key || (l->name != NULL &&
			    mp_span_compare(l->name->holder, claim) == 0)) &&
	    lease_end(j->f, l, false) < 0)
		j->f->broken = true;
}

/*
 * Return how many more jobs the option `max_running` allows.  The timers also
 * show deleted jobs whose commands still run, and the index also shows the jobs
 * of workers that use transactions.
 */
static uint64_t
count_free_slots(const struct fsm *f, const struct kv_args *a)
{
	const struct queue_counts *q;
	uint64_t running;

	if (a->max_running == 0)
		return UINT64_MAX;
	running = timer_count_names(f, a->key, a->max_running);
	q = job_index_find_queue(&f->jobs, a->key);
	if (q != NULL && q->count[JOB_IS_RUNNING] > running)
		running = q->count[JOB_IS_RUNNING];
	return running < a->max_running ? a->max_running - running : 0;
}

/* Return the open job that already has this claim, or NULL. */
static const struct record *
find_claimed_job(
    const struct fsm *f, struct mp_span queue, struct mp_span claim)
{
	const struct record *taken =
	    job_index_find_claim(&f->jobs, queue, claim);

	if (taken == NULL || find_claim(f, get_name(taken), claim) == NULL)
		return NULL;
	return find_part(f, get_name(taken), JOB_PART_OPEN);
}

/* ---- taking a job -------------------------------------------------------- */

static uint64_t
get_usual_limit(const struct kv_args *a)
{
	return a->attempts != 0 ? a->attempts : USUAL_ATTEMPTS;
}

static uint64_t
get_limit(const struct kv_args *a, const struct job_attempts *attempts)
{
	return job_attempts_limit(attempts, get_usual_limit(a), a->override);
}

/* Return true if a command can create all leases that it may need. */
static bool
has_lease_room(const struct fsm *f)
{
	return job_timers_have_room(f, 2 * WORK_MAX + 1);
}

/*
 * Return the rest of a job's delay.  The times of an imported job are from
 * another cluster, and may be far ahead.
 */
static uint64_t
get_rest_ms(const struct fsm *f, const struct job_attempts *a)
{
	const uint64_t began = a->ended != 0 ? a->ended : a->added;
	const uint64_t from = began > f->time ? began : f->time;

	return a->due > from ? min_u64(a->due - from, LEASE_TTL_MAX_MS) : 0;
}

/*
 * Return the time for which a job without a `taken` key must still wait.  An
 * import stores `attempts` first and `taken` last, and can omit `taken`.
 */
static uint64_t
get_early_ms(const struct fsm *f, const struct record *open,
    const struct job_attempts *a)
{
	if (f->old.early_jobs)
		return 0;
	/* An attempt that is older than the job's key has begun elsewhere. */
	if (a->started != 0 && a->ended == 0 &&
	    record_mod_rev(find_part(f, get_name(open), JOB_PART_ATTEMPTS)) <=
		record_create_rev(open))
		return JOB_IMPORT_DELAY_MS;
	return get_rest_ms(f, a);
}

/*
 * Delay an imported job.  Convert its times to those of this cluster, so that
 * the job is due when the delay ends.
 */
static void
delay_imported_job(
    const struct job_change *j, uint64_t ms, struct take_result *result)
{
	struct job_attempts a = jobmethods_attempts(j->f, j->name);
	const uint64_t now = j->f->time;

	if (result->delay == NULL || result->delay->ttl != ms)
		result->delay = grant_delay(j->f, ms);
	delay_job(j, result->delay);
	if (j->f->old.foreign_job_times)
		return;
	a.added = min_u64(a.added, now);
	a.started = min_u64(a.started, now);
	a.ended = min_u64(a.ended, now);
	a.due = now + ms;
	update_attempts(j, &a);
}

static void
delay_stuck_jobs(
    struct fsm *f, struct mp_span queue, struct take_result *result)
{
	struct job_change j = {.f = f, .rev = f->rev + 1};
	struct job_attempts attempts;
	const struct record *open;
	uint64_t ms;

	for (unsigned i = 0; i < WORK_MAX && !f->broken; i++) {
		open = job_index_first(&f->jobs, queue, JOB_IS_STUCK);
		if (open == NULL)
			return;
		j.name = get_name(open);
		attempts = jobmethods_attempts(f, j.name);
		ms = get_rest_ms(f, &attempts);
		if (ms < JOB_IMPORT_DELAY_MS)
			ms = JOB_IMPORT_DELAY_MS;
		delay_imported_job(&j, ms, result);
	}
}

/* Give a waiting job to the claim, or else delay it or give up on it. */
static void
try_job(struct fsm *f, const struct kv_args *a, struct mp_span claim,
    const struct record *open, struct take_result *result)
{
	const struct job_change j = begin_change(f, get_name(open));
	char text[JOB_KEY_MAX];
	const struct mp_span key = job_key_write(j.name, JOB_PART_TAKEN, text);
	const struct lease *earlier = job_timers_find(f, key);
	struct job_attempts attempts = jobmethods_attempts(f, j.name);
	const uint64_t early_ms = get_early_ms(f, open, &attempts);
	struct lease *lease;

	if (earlier != NULL) {
		delay_job(&j, grant_delay(f, lease_is_live(f, earlier)
						 ? earlier->due - f->time
						 : 1));
		return;
	}
	if (early_ms > 0) {
		delay_imported_job(&j, early_ms, result);
		return;
	}
	if (attempts.count >= get_limit(a, &attempts)) {
		give_up(&j, open, &attempts);
		result->given_up++;
		return;
	}
	lease = job_timers_claim(f, key, claim, a->ttl);
	if (lease == NULL)
		f->broken = true;
	put_part(&j, JOB_PART_TAKEN, claim, lease);
	job_attempts_begin(&attempts, get_usual_limit(a), f->time);
	update_attempts(&j, &attempts);
	result->open = open;
}

static struct take_result
take_job(struct fsm *f, const struct kv_args *a, struct mp_span claim)
{
	struct take_result result = {
	    .open = find_claimed_job(f, a->key, claim)};
	const struct record *open;
	size_t work = 0;

	if (result.open != NULL) {
		lease_renew(f, find_claim(f, get_name(result.open), claim));
		return result;
	}
	if (!has_lease_room(f) || count_free_slots(f, a) == 0)
		return result;
	delay_stuck_jobs(f, a->key, &result);
	while (result.open == NULL && work < WORK_MAX && !f->broken &&
	       (open = job_index_first(&f->jobs, a->key, JOB_IS_WAITING)) !=
		   NULL) {
		work += 1 + record_value_len(open) / BYTES_A_WORK;
		try_job(f, a, claim, open, &result);
	}
	return result;
}

/* ---- results ------------------------------------------------------------- */

static void
put_head(const struct fsm *f, struct mp_buf *b, bool succeeded, uint32_t more)
{
	write_result_begin(b, f->rev, f->group, 1 + more);
	mp_put_kv_bool(b, "succeeded", succeeded);
}

static void
put_job(const struct fsm *f, struct mp_buf *b, const struct kv_args *a,
    const struct record *open)
{
	const struct job_name name = get_name(open);
	const struct job_attempts attempts = jobmethods_attempts(f, name);
	const struct mp_span value = record_value_span(open);

	mp_put_map(b, 4);
	mp_put_kv_bin(b, "id", name.id.p, name.id.len);
	mp_put_kv_u64(b, "attempt", attempts.count);
	mp_put_kv_u64(b, "attempts", get_limit(a, &attempts));
	if (value.len <= JOB_VALUE_INLINE_MAX)
		mp_put_kv_bin(b, "value", value.p, value.len);
	else
		mp_put_kv_nil(b, "value");
}

static void
put_result(const struct fsm *f, struct mp_buf *b, const struct kv_args *a,
    bool succeeded, struct take_result result)
{
	if (b == NULL)
		return;
	put_head(f, b, succeeded, 3);
	mp_put_kv_u64(b, "open",
	    job_index_count_open(job_index_find_queue(&f->jobs, a->key)));
	mp_put_kv_u64(b, "given_up", result.given_up);
	mp_put_str(b, "job");
	if (result.open != NULL)
		put_job(f, b, a, result.open);
	else
		mp_put_nil(b);
}

/* ---- commands ------------------------------------------------------------ */

static enum wire_status
fail_queue(struct wire_error *err)
{
	return kvargs_fail(err, WIRE_USAGE,
	    "the prefix of a queue must have the form jobs/QUEUE/");
}

enum wire_status
jobmethods_take(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct take_result result;

	if (!job_key_is_queue(a->key))
		return fail_queue(err);
	if (!has_lease_room(f))
		return lockmethods_leases_full(f, LEASE_FOR_KEY, err);
	result = take_job(f, a, a->claim);
	if (f->broken)
		return kvargs_no_memory(err);
	put_result(f, reply, a, result.open != NULL, result);
	return WIRE_OK;
}

enum wire_status
jobmethods_renew(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct lease *lease;

	if (!job_key_is_queue(a->key))
		return fail_queue(err);
	lease = find_claim(f, (struct job_name){a->key, a->id}, a->claim);
	if (lease != NULL)
		lease_renew(f, lease);
	if (reply != NULL)
		put_head(f, reply, lease != NULL, 0);
	return WIRE_OK;
}

/*
 * Record an attempt that has failed or was interrupted.  Return true if the job
 * must be delayed.
 */
static bool
record_attempt(const struct job_change *j, const struct kv_args *a)
{
	const struct record *open = find_part(j->f, j->name, JOB_PART_OPEN);
	struct job_attempts attempts = jobmethods_attempts(j->f, j->name);

	if (open == NULL)
		return false;
	if (a->status == KV_NO_STATUS) {
		job_attempts_undo(&attempts);
		update_attempts(j, &attempts);
		return false;
	}
	attempts.status = a->status;
	attempts.ended = j->f->time;
	if (a->final || attempts.count >= get_limit(a, &attempts)) {
		give_up(j, open, &attempts);
		return false;
	}
	attempts.due = j->f->time + a->delay;
	update_attempts(j, &attempts);
	return a->delay > 0;
}

/* Leave the success of a job in the history, in a revision of its own. */
static void
record_success(struct fsm *f, struct job_name name)
{
	const struct job_change j = begin_change(f, name);
	struct job_attempts attempts = jobmethods_attempts(f, name);

	if (find_part(f, name, JOB_PART_OPEN) == NULL)
		return;
	attempts.status = 0;
	attempts.ended = f->time;
	update_attempts(&j, &attempts);
}

enum wire_status
jobmethods_end(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const struct job_name name = {a->key, a->id};
	struct take_result next = {0};
	struct job_change j;
	bool is_delayed = false, has_claim;

	if (!job_key_is_queue(a->key))
		return fail_queue(err);
	if (a->status == 0)
		record_success(f, name);
	j = begin_change(f, name);
	has_claim = find_claim(f, name, a->claim) != NULL;
	/* A job that has succeeded is done even if its claim has expired.  A
	 * later attempt keeps its claim, so that it is not killed halfway. */
	if (a->status == 0) {
		delete_part(&j, JOB_PART_OPEN);
		delete_part(&j, JOB_PART_FAILED);
		delete_part(&j, JOB_PART_ATTEMPTS);
	} else if (has_claim) {
		is_delayed = record_attempt(&j, a);
	}
	end_claim(&j, a->claim, has_claim);
	/* The end of the claim has made room for this lease. */
	if (is_delayed && !f->broken) {
		const struct job_change later = begin_change(f, j.name);

		delay_job(&later, grant_delay(f, a->delay));
	}
	if (a->next.len > 0)
		next = take_job(f, a, a->next);
	if (f->broken)
		return kvargs_no_memory(err);
	put_result(f, reply, a, has_claim, next);
	return WIRE_OK;
}

/* Check the IDs of job.retry, and the size of their values. */
static enum wire_status
check_retry(
    const struct fsm *f, const struct kv_args *a, struct wire_error *err)
{
	struct job_name name = {.queue = a->key};
	struct mp_cur ids = a->keys;
	const struct record *failed;
	size_t bytes = 0;

	for (uint32_t i = 0; i < a->key_count; i++) {
		if (mp_read_bytes(&ids, &name.id) < 0 ||
		    !job_key_is_name(name.id))
			return kvargs_fail(err, WIRE_USAGE,
			    "an ID must be 1 to %u bytes without a NUL",
			    (unsigned)JOB_NAME_MAX);
		failed = find_part(f, name, JOB_PART_FAILED);
		bytes += failed != NULL ? record_value_len(failed) : 0;
	}
	if (bytes > RETRY_BYTES_MAX && a->key_count > 1)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "the values of the jobs have %zu bytes, the limit is %u",
		    bytes, RETRY_BYTES_MAX);
	return WIRE_OK;
}

/* Reopen a job if it has failed.  It keeps its age and its own limit. */
static bool
reopen_job(const struct job_change *j)
{
	const struct record *failed = find_part(j->f, j->name, JOB_PART_FAILED);
	const struct job_attempts old = jobmethods_attempts(j->f, j->name);
	const struct job_attempts fresh = {
	    .limit = old.limit, .added = old.added, .due = j->f->time};

	if (failed == NULL)
		return false;
	put_part(j, JOB_PART_OPEN, record_value_span(failed), NULL);
	put_attempts(j, &fresh, NULL);
	delete_part(j, JOB_PART_FAILED);
	return true;
}

enum wire_status
jobmethods_retry(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	struct job_change j =
	    begin_change(f, (struct job_name){.queue = a->key});
	const enum wire_status st =
	    job_key_is_queue(a->key) ? check_retry(f, a, err) : fail_queue(err);
	struct mp_cur ids = a->keys;
	uint64_t count = 0;

	if (st != WIRE_OK)
		return st;
	for (uint32_t i = 0; i < a->key_count; i++)
		count += mp_read_bytes(&ids, &j.name.id) == 0 && reopen_job(&j);
	if (f->broken)
		return kvargs_no_memory(err);
	if (reply != NULL) {
		put_head(f, reply, true, 1);
		mp_put_kv_u64(reply, "retried", count);
	}
	return WIRE_OK;
}

uint64_t
jobmethods_fingerprint(const struct kv_args *a)
{
	const struct mp_span id =
	    a->method == KV_JOB_RETRY ? mp_span(a->keys.p, a->keys_len) : a->id;
	uint64_t n[5] = {a->method, digest_of(a->key.p, a->key.len).lo,
	    digest_of(a->claim.p, a->claim.len).lo, digest_of(id.p, id.len).lo,
	    a->status};

	return digest_of_u64(n, 5).lo;
}

/* ---- waiting for jobs ---------------------------------------------------- */

struct fsm_supply
jobmethods_supply(
    const struct fsm *f, struct mp_span params, struct mp_buf *nothing)
{
	struct fsm_supply s = {.is_urgent = true};
	const struct queue_counts *q;
	struct kv_args a;

	if (kvargs_read(KV_JOB_TAKE, &kvargs_one_key, params, &a, NULL) !=
		WIRE_OK ||
	    !job_key_is_queue(a.key))
		return s;
	q = job_index_find_queue(&f->jobs, a.key);
	s.is_urgent = find_claimed_job(f, a.key, a.claim) != NULL;
	s.is_empty = job_index_count_open(q) == 0;
	s.is_over = s.is_empty && a.drain;
	if (q != NULL)
		s.count =
		    q->count[JOB_IS_WAITING] + (q->count[JOB_IS_STUCK] > 0);
	s.is_limited = s.count > 0 && a.max_running != 0;
	if (s.is_limited)
		s.count = min_u64(s.count, count_free_slots(f, &a));
	put_result(f, nothing, &a, false, (struct take_result){0});
	return s;
}

uint64_t
jobmethods_supply_changes(const struct fsm *f)
{
	return f->jobs.changes;
}
