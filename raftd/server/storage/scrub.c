/*
 * scrub.c - check the log and the snapshots of a running server.
 */
#include "raftd/server/storage/scrub.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/server/storage/disk_thread.h"
#include "raftd/server/storage/scrub_progress.h"

#define AGAIN_NS 200000000 /* delay before the second read of damaged data */
#define SLICE_NS 50000000  /* longest pause; scrub_free() waits for its end */
/*
 * Delay before the next attempt to repair the remaining damage.  The delay
 * doubles after each attempt, from RETRY_FIRST_NS up to RETRY_MAX_NS.
 */
#define RETRY_FIRST_NS UINT64_C(5000000000)
#define RETRY_MAX_NS UINT64_C(600000000000)
#define NS_PER_S UINT64_C(1000000000)
#define NEVER UINT64_MAX

/* ---- a disk with a limited read rate ----------------------------------- */

struct slow {
	struct disk *disk;
	struct scrub_limit *limit;
};

static void
pause_ns(uint64_t ns)
{
	struct timespec ts = {(time_t)(ns / NS_PER_S), (long)(ns % NS_PER_S)};

	(void)nanosleep(&ts, NULL);
}

/* Sleep until the average read rate is within the limit. */
static void
limit_rate(struct scrub_limit *l)
{
	uint64_t due, is;

	while (l->rate > 0 && !scrub_is_stopped(l)) {
		due = (uint64_t)((double)l->bytes / (double)l->rate * 1e9);
		is = boot_ns() - l->begun_ns;
		if (is >= due)
			return;
		pause_ns(due - is < SLICE_NS ? due - is : SLICE_NS);
	}
}

static int
slow_open(void *ctx, const char *path, int flags, struct disk_file **f)
{
	struct slow *s = ctx;

	return s->disk->ops->open(s->disk->ctx, path, flags | DISK_ONCE, f);
}

static void
slow_close(void *ctx, struct disk_file *f)
{
	struct slow *s = ctx;

	s->disk->ops->close(s->disk->ctx, f);
}

static int64_t
slow_read(
    void *ctx, struct disk_file *f, void *buf, size_t len, uint64_t offset)
{
	struct slow *s = ctx;
	int64_t n;

	limit_rate(s->limit);
	if (scrub_is_stopped(s->limit))
		return -ECANCELED;
	n = s->disk->ops->read(s->disk->ctx, f, buf, len, offset);
	if (n > 0)
		s->limit->bytes += (uint64_t)n;
	return n;
}

static int
slow_size(void *ctx, struct disk_file *f, uint64_t *size)
{
	struct slow *s = ctx;

	return s->disk->ops->size(s->disk->ctx, f, size);
}

static int
slow_list(void *ctx, const char *path, int (*fn)(void *arg, const char *name),
    void *arg)
{
	struct slow *s = ctx;

	return s->disk->ops->list(s->disk->ctx, path, fn, arg);
}

static const struct disk_ops slow_ops = {
    .open = slow_open,
    .close = slow_close,
    .read = slow_read,
    .size = slow_size,
    .list = slow_list,
};

/* ---- one check --------------------------------------------------------- */

static int
store_problem(const struct wal_problem *p, void *ctx)
{
	struct scrub_result *r = ctx;

	/* Report only real damage: the end of the log can look incomplete while
	 * it is being written. */
	if (!wal_is_damage(p) || r->log_damaged)
		return 0;
	r->log_damaged = true;
	r->problem = *p;
	return 0;
}

static bool
is_same_damage(const struct scrub_result *a, const struct scrub_result *b)
{
	return a->log_damaged && b->log_damaged &&
	       strcmp(a->problem.file, b->problem.file) == 0 &&
	       a->problem.offset == b->problem.offset;
}

static int
check_live_log(
    struct disk *disk, const struct scrub_limit *l, struct scrub_result *out)
{
	struct scrub_result first = {0}, second = {0};
	struct wal_report report;
	int error = wal_check(disk, store_problem, &first, &report, NULL);

	if (error < 0 || !first.log_damaged || scrub_is_stopped(l))
		return error;
	/* Report damage only if a second check finds it at the same position,
	 * because the server writes and truncates the log during the check. */
	pause_ns(l->again_ns);
	error = wal_check(disk, store_problem, &second, &report, NULL);
	if (error == 0 && is_same_damage(&first, &second) &&
	    !scrub_is_stopped(l)) {
		out->log_damaged = true;
		out->problem = second.problem;
	}
	return error;
}

/* Return false if the check continues a pass that has begun earlier. */
static bool
begin_pass(const struct scrub_limit *l)
{
	if (l->place == NULL)
		return true;
	if (l->place->is_begun)
		return false;
	l->place->is_begun = true;
	l->moved(l->ctx);
	return true;
}

void
scrub_check(struct disk *disk, uint32_t group, struct scrub_limit *l,
    struct scrub_result *out)
{
	/* Treat read errors as damage: the server has the state in memory, so
	 * it can write a new copy. */
	struct disk all = {
	    .ops = disk->ops, .ctx = disk->ctx, .eio_is_damage = true};
	struct slow s = {&all, l};
	struct disk slow = {.ops = &slow_ops, .ctx = &s, .eio_is_damage = true};

	memset(out, 0, sizeof(*out));
	l->bytes = 0;
	l->begun_ns = boot_ns();
	out->is_snapshots_only = l->snapshots_only;
	out->is_part = l->place == NULL &&
		       (l->from != 0 || l->segment != 0 || l->snapshots_only);
	if (l->snapshots_only) {
		out->error = scrub_snapshots(&slow, group, l, out);
		return;
	}
	if (!out->is_part && begin_pass(l))
		out->error = check_live_log(&slow, l, out);
	if (out->error == 0)
		out->error = scrub_records(
		    out->is_part ? &all : &slow, disk, group, l, out);
	if (!out->is_part) {
		const int error = scrub_snapshots(&slow, group, l, out);

		if (out->error == 0)
			out->error = error;
	}
	out->bytes = l->bytes;
	out->ms = (boot_ns() - l->begun_ns) / 1000000;
}

/* ---- the thread -------------------------------------------------------- */

/* Information that the scrub thread requests from the event thread. */
enum want { WANT_NOTHING, WANT_TERMS, WANT_ENTRIES };

struct scrub {
	struct disk_thread worker;
	uint32_t group;
	uint64_t interval_ns;
	struct scrub_calls calls;
	/* fields that only the scrub thread uses */
	struct scrub_limit limit; /* its ranges are damaged or unchecked */
	uint64_t retry_ns;
	struct scrub_progress progress;
	struct scrub_result found; /* by the current check */
	uint8_t *given;		   /* received entries */
	bool is_paused;		   /* the pass yields to a request */
	/* fields that both threads use, protected by `lock` */
	pthread_mutex_t lock;
	pthread_cond_t change;
	bool stop, fresh;
	struct scrub_result result;
	uint64_t check_from, check_to; /* entries to check now, or 0 */
	bool check_snapshots;	       /* check the snapshots now */
	enum want want;
	bool asked; /* the event thread has seen `want` */
	uint64_t from, to;
	int error;
	size_t given_len;
	struct rebuild_options *options; /* for WANT_TERMS */
};

static bool
is_stopping(void *ctx)
{
	struct scrub *s = ctx;
	bool stop;

	pthread_mutex_lock(&s->lock);
	stop = s->stop;
	pthread_mutex_unlock(&s->lock);
	return stop;
}

/* ---- requests to the event thread -------------------------------------- */

static int
send_request(struct scrub *s, enum want want)
{
	int error;

	pthread_mutex_lock(&s->lock);
	s->want = want;
	s->asked = false;
	disk_thread_wake(&s->worker);
	while (s->want != WANT_NOTHING && !s->stop)
		(void)pthread_cond_wait(&s->change, &s->lock);
	error = s->stop ? -ECANCELED : s->error;
	pthread_mutex_unlock(&s->lock);
	return error;
}

static int
request_terms(void *ctx, struct rebuild_options *o)
{
	struct scrub *s = ctx;

	s->options = o;
	return send_request(s, WANT_TERMS);
}

static int
request_entries(void *ctx, uint32_t group, uint64_t from, uint64_t to,
    struct repair_entries *e, struct errtext *et)
{
	struct scrub *s = ctx;
	int error;

	(void)group;
	s->from = from;
	s->to = to;
	error = send_request(s, WANT_ENTRIES);
	if (error < 0)
		return errtext(et, error,
		    "cannot get entry %llu from another member: %s",
		    (unsigned long long)from, strerror(-error));
	*e = (struct repair_entries){
	    .records = s->given, .len = s->given_len, .from = from, .to = to};
	return 0;
}

/* Complete the current request.  The caller holds the lock. */
static void
complete_request(struct scrub *s, int error)
{
	s->error = error;
	s->want = WANT_NOTHING;
	pthread_cond_signal(&s->change);
}

void
scrub_put_entries(
    struct scrub *s, int error, const uint8_t *records, size_t len)
{
	pthread_mutex_lock(&s->lock);
	if (s->want == WANT_ENTRIES) {
		free(s->given);
		s->given = error == 0 ? malloc(len + 1) : NULL;
		s->given_len = len;
		if (s->given != NULL)
			memcpy(s->given, records, len);
		complete_request(s, error < 0	       ? error
				    : s->given == NULL ? -ENOMEM
						       : 0);
	}
	pthread_mutex_unlock(&s->lock);
}

void
scrub_check_entries(struct scrub *s, uint64_t from, uint64_t to)
{
	if (s == NULL)
		return;
	pthread_mutex_lock(&s->lock);
	extend_range(&s->check_from, &s->check_to, from > 0 ? from : 1, to);
	pthread_cond_signal(&s->change);
	pthread_mutex_unlock(&s->lock);
}

void
scrub_check_snapshots(struct scrub *s)
{
	if (s == NULL)
		return;
	pthread_mutex_lock(&s->lock);
	s->check_snapshots = true;
	pthread_cond_signal(&s->change);
	pthread_mutex_unlock(&s->lock);
}

static void
wake_cb(void *ctx)
{
	struct scrub *s = ctx;
	struct scrub_result r;
	enum want want = WANT_NOTHING;
	bool fresh;

	pthread_mutex_lock(&s->lock);
	r = s->result;
	fresh = s->fresh;
	s->fresh = false;
	if (fresh)
		pthread_cond_signal(&s->change);
	if (!s->asked)
		want = s->want;
	s->asked = true;
	if (want == WANT_TERMS)
		complete_request(s, s->calls.terms(s->calls.ctx, s->options));
	pthread_mutex_unlock(&s->lock);
	if (want == WANT_ENTRIES)
		s->calls.want(s->calls.ctx, s->from, s->to);
	if (fresh)
		s->calls.done(s->calls.ctx, &r);
}

/* ---- the schedule ------------------------------------------------------ */

/* Save the place and the known damage.  An error only causes an early pass. */
static void
save_progress(void *ctx)
{
	struct scrub *s = ctx;
	struct scrub_progress *p = &s->progress;

	p->segment = s->limit.segment;
	p->last_segment = s->limit.last_segment;
	extend_range(&p->segment, &p->last_segment, s->found.old.segment,
	    s->found.old.last_segment);
	(void)scrub_progress_write(&s->worker.disk, p);
}

/*
 * Pause the pass for a requested check.  Do that only after progress in the
 * archive, so that requests cannot starve the pass, and only if the saved place
 * covers all its findings.
 */
static void
note_progress(void *ctx)
{
	struct scrub *s = ctx;
	const struct scrub_place *place = &s->progress.place;

	save_progress(s);
	if (place->segment == 0 || place->snapshot != 0 ||
	    s->found.log_damaged || s->found.old.mended > 0)
		return;
	pthread_mutex_lock(&s->lock);
	s->is_paused = s->check_from != 0 || s->check_snapshots;
	pthread_mutex_unlock(&s->lock);
}

static bool
is_interrupted(void *ctx)
{
	const struct scrub *s = ctx;

	return s->is_paused || is_stopping(ctx);
}

/* Continue where the last process stopped.  Return the time of the pass. */
static uint64_t
load_progress(struct scrub *s)
{
	struct scrub_progress *p = &s->progress;

	if (scrub_progress_read(&s->worker.disk, p) == -ENOENT) {
		p->ended_ms = wall_ms();
		/* If no time can be stored, each start begins a pass. */
		if (scrub_progress_write(&s->worker.disk, p) < 0)
			p->ended_ms = 0;
	}
	s->limit.segment = p->segment;
	s->limit.last_segment = p->last_segment;
	if (s->interval_ns == 0)
		return NEVER;
	return boot_ns() + scrub_progress_wait_ns(p, s->interval_ns, wall_ms());
}

/* Wait until the next check is due.  The caller holds the lock. */
static void
wait_for_check(struct scrub *s, uint64_t due_ns)
{
	uint64_t now_ns = boot_ns();
	uint64_t left = due_ns > now_ns ? due_ns - now_ns : 0;
	struct timespec ts = disk_thread_deadline(left);
	int error = 0;

	while (!s->stop && s->check_from == 0 && !s->check_snapshots &&
	       error != ETIMEDOUT)
		error = due_ns == NEVER
			    ? pthread_cond_wait(&s->change, &s->lock)
			    : pthread_cond_timedwait(&s->change, &s->lock, &ts);
}

/*
 * Return the time of the next attempt to repair the remaining damage.  Also
 * repeat a requested check that has failed, because the server counts as
 * damaged until it gets a result.
 */
static uint64_t
schedule_retry(struct scrub *s, const struct scrub_result *r, bool was_retry)
{
	struct scrub_limit *l = &s->limit;

	if (r->error == 0)
		l->from = l->to = l->segment = l->last_segment = 0;
	extend_range(
	    &l->segment, &l->last_segment, r->old.segment, r->old.last_segment);
	if (l->from == 0 && l->segment == 0) {
		s->retry_ns = RETRY_FIRST_NS;
		return NEVER;
	}
	/* Keep the delay if a failed read triggered the check. */
	if (was_retry && s->retry_ns < RETRY_MAX_NS)
		s->retry_ns *= 2;
	return boot_ns() + s->retry_ns;
}

/* Return the parameters of the next check.  The caller holds the lock. */
static struct scrub_limit
choose_check(struct scrub *s, bool is_retry)
{
	struct scrub_limit l;

	extend_range(&s->limit.from, &s->limit.to, s->check_from, s->check_to);
	l = s->limit;
	l.snapshots_only = s->check_snapshots && s->check_from == 0;
	if (l.snapshots_only)
		s->check_snapshots = false;
	if (s->check_from == 0 && !is_retry && !l.snapshots_only) {
		l.place = &s->progress.place;
		/* Only a whole pass covers a requested check that failed. */
		if (l.from != 0)
			*l.place = (struct scrub_place){0};
		if (!l.place->is_begun)
			l.from = l.to = l.segment = l.last_segment = 0;
	}
	s->check_from = s->check_to = 0;
	return l;
}

/* Pass a result to the event thread.  The caller holds the lock. */
static void
report_result(struct scrub *s, const struct scrub_result *r)
{
	/* This result may not cover what the previous check has found. */
	while (s->fresh && !s->stop)
		(void)pthread_cond_wait(&s->change, &s->lock);
	s->result = *r;
	s->fresh = true;
	disk_thread_wake(&s->worker);
}

static void *
thread_main(void *arg)
{
	struct scrub *s = arg;
	const struct scrub_result *r = &s->found;
	uint64_t next = load_progress(s);
	uint64_t retry = s->limit.segment != 0 ? 0 : NEVER;
	struct scrub_limit limit;
	bool is_retry;

	s->retry_ns = RETRY_FIRST_NS;
	pthread_mutex_lock(&s->lock);
	for (;;) {
		wait_for_check(s, retry < next ? retry : next);
		if (s->stop)
			break;
		is_retry = s->check_from == 0 && retry < next;
		limit = choose_check(s, is_retry);
		pthread_mutex_unlock(&s->lock);
		scrub_check(&s->worker.disk, s->group, &limit, &s->found);
		if (is_stopping(s))
			return NULL;
		if (s->is_paused) {
			s->is_paused = false;
			s->found.error = -ECANCELED; /* keep the known damage */
			retry = schedule_retry(s, r, false);
			pthread_mutex_lock(&s->lock);
			continue;
		}
		if (!r->is_snapshots_only)
			retry = schedule_retry(s, r, is_retry);
		if (!r->is_part) {
			s->progress =
			    (struct scrub_progress){.ended_ms = wall_ms()};
			next = boot_ns() + s->interval_ns;
		}
		save_progress(s);
		pthread_mutex_lock(&s->lock);
		report_result(s, r);
	}
	pthread_mutex_unlock(&s->lock);
	return NULL;
}

bool
scrub_has_left_damage(struct disk *disk)
{
	struct scrub_progress p;

	return scrub_progress_read(disk, &p) == 0 && p.segment != 0;
}

int
scrub_start(struct event_base *base, const struct disk *disk,
    uint64_t interval_ns, uint64_t rate, uint32_t group,
    const struct scrub_calls *calls, struct scrub **out)
{
	struct scrub *s = calloc(1, sizeof(*s));
	pthread_condattr_t attr;
	int error;

	if (s == NULL)
		return -ENOMEM;
	s->group = group;
	s->interval_ns = interval_ns;
	s->limit = (struct scrub_limit){.rate = rate,
	    .again_ns = AGAIN_NS,
	    .stopped = is_interrupted,
	    .terms = request_terms,
	    .fetch = request_entries,
	    .moved = note_progress,
	    .ctx = s};
	s->calls = *calls;
	pthread_mutex_init(&s->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&s->change, &attr);
	pthread_condattr_destroy(&attr);
	s->worker = (struct disk_thread){
	    .disk = *disk, .run = thread_main, .woken = wake_cb, .ctx = s};
	error = disk_thread_start(&s->worker, base, 0);
	if (error < 0) {
		scrub_free(s);
		return error;
	}
	*out = s;
	return 0;
}

void
scrub_free(struct scrub *s)
{
	if (s == NULL)
		return;
	pthread_mutex_lock(&s->lock);
	s->stop = true;
	pthread_cond_signal(&s->change);
	pthread_mutex_unlock(&s->lock);
	disk_thread_stop(&s->worker);
	pthread_cond_destroy(&s->change);
	pthread_mutex_destroy(&s->lock);
	free(s->given);
	free(s);
}
