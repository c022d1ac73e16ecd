/*
 * test_storage.c - jobs for the storage thread and their completion.
 *
 * A simulated log counts the calls.
 */
#include <check.h>
#include <event2/event.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "raftd/server/storage/storage.h"
#include "tests/common/suite.h"

#define JOBS 300

/* ---- clocks ------------------------------------------------------------- */

static time_t slept_s; /* time that the machine slept since its start */

/* Replace clock_gettime() of the C library. */
int
clock_gettime(clockid_t clock, struct timespec *ts)
{
	int ret = (int)syscall(SYS_clock_gettime, clock, ts);

	if (clock == CLOCK_BOOTTIME)
		ts->tv_sec += slept_s;
	return ret;
}

/* ---- the log ------------------------------------------------------------ */

struct wal {
	pthread_mutex_t lock;
	bool inside;	/* a thread uses the log; no other one may */
	pthread_t last; /* last thread that ran jobs */
	uint64_t runs, marks, prepares, prepares_left;
	uint64_t largest; /* maximum jobs in one run */
	unsigned delay_us;
	bool hangs; /* block until this is false */
	bool preparing, stepping;
	bool needs_next;
};

static struct wal wal;

/* Wait until *flag has the value is.  Return false after a timeout. */
static bool
wait_for(struct wal *w, const bool *flag, bool is)
{
	bool was = !is;

	for (int i = 0; i < 100000 && was != is; i++) {
		if (i > 0)
			(void)usleep(100);
		pthread_mutex_lock(&w->lock);
		was = *flag;
		pthread_mutex_unlock(&w->lock);
	}
	return was == is;
}

static void
set_flag(struct wal *w, bool *flag, bool is)
{
	pthread_mutex_lock(&w->lock);
	*flag = is;
	pthread_mutex_unlock(&w->lock);
}

static void
enter_wal(struct wal *w)
{
	pthread_mutex_lock(&w->lock);
	ck_assert(!w->inside);
	w->inside = true;
	pthread_mutex_unlock(&w->lock);
}

static void
leave_wal(struct wal *w)
{
	pthread_mutex_lock(&w->lock);
	w->inside = false;
	pthread_mutex_unlock(&w->lock);
}

void
job_run(struct wal *w, struct job **jobs, size_t n)
{
	if (job_is_apart(jobs[0])) {
		ck_assert_uint_eq(n, 1);
		jobs[0]->error = -(int)jobs[0]->index;
		return;
	}
	enter_wal(w);
	pthread_mutex_lock(&w->lock);
	ck_assert(!w->needs_next || !w->stepping);
	pthread_mutex_unlock(&w->lock);
	ck_assert(wait_for(w, &w->hangs, false));
	for (size_t i = 0; i < n; i++)
		jobs[i]->error = -(int)jobs[i]->index;
	if (w->delay_us > 0)
		(void)usleep(w->delay_us);
	w->runs++;
	w->last = pthread_self();
	if (n > w->largest)
		w->largest = n;
	leave_wal(w);
}

int
wal_mark(struct wal *w)
{
	enter_wal(w);
	w->marks++;
	leave_wal(w);
	return 0;
}

bool
wal_prepare_begin(struct wal *w)
{
	ck_assert(!w->preparing);
	set_flag(w, &w->preparing, w->prepares_left > 0);
	return w->preparing;
}

bool
wal_prepare_step(struct wal *w)
{
	bool more;

	ck_assert(w->preparing);
	set_flag(w, &w->stepping, true);
	(void)usleep(1000);
	pthread_mutex_lock(&w->lock);
	w->stepping = false;
	w->prepares++;
	more = --w->prepares_left > 0;
	pthread_mutex_unlock(&w->lock);
	return more;
}

void
wal_prepare_end(struct wal *w)
{
	ck_assert(w->preparing);
	set_flag(w, &w->preparing, false);
}

bool
wal_needs_next(const struct wal *w, uint64_t len)
{
	ck_assert_uint_gt(len, 0);
	return w->needs_next;
}

/* ---- environment --------------------------------------------------------- */

static struct event_base *base;
static struct storage *storage;
static struct job job[JOBS];
static unsigned done;
static bool overtakes; /* job 1 completes before job 0 */

static void
done_cb(struct job *j, void *ctx)
{
	ck_assert_ptr_eq(ctx, &done);
	/* Jobs complete in the order of submission. */
	ck_assert_ptr_eq(j, &job[overtakes ? 1 - done : done % JOBS]);
	ck_assert_int_eq(j->error, -(int)j->index);
	done++;
}

static void
setup(void)
{
	memset(&wal, 0, sizeof(wal));
	pthread_mutex_init(&wal.lock, NULL);
	base = event_base_new();
	done = 0;
	overtakes = false;
	memset(job, 0, sizeof(job));
	for (unsigned i = 0; i < JOBS; i++) {
		job[i].kind = i % 5 == 4 ? JOB_READ : JOB_WRITE;
		job[i].index = i;
	}
}

static void
teardown(void)
{
	storage_free(storage);
	event_base_free(base);
	pthread_mutex_destroy(&wal.lock);
}

static void
start_storage_in(const char *dir, enum conf_storage mode)
{
	ck_assert_int_eq(
	    storage_new(base, dir, mode, done_cb, &done, &storage), 0);
	ck_assert_int_eq(storage_start(storage, &wal), 0);
}

static void
start_storage(enum conf_storage mode)
{
	start_storage_in("/nowhere", mode);
}

static void
wait_done(unsigned n)
{
	for (int i = 0; i < 20000 && done < n; i++) {
		(void)event_base_loop(base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
		(void)usleep(100);
	}
	ck_assert_uint_eq(done, n);
	ck_assert_uint_eq(storage_open_jobs(storage), 0);
}

static struct storage_stat
stat_now(void)
{
	struct storage_stat st;

	storage_stat(storage, &st);
	return st;
}

/* ---- tests -------------------------------------------------------------- */

START_TEST(test_jobs_complete_in_order)
{
	start_storage(CONF_STORAGE_THREAD);
	for (unsigned i = 0; i < JOBS; i++) {
		storage_submit(storage, &job[i]);
		if (i % 7 == 0) {
			ck_assert(!storage_kick(storage, true));
			(void)event_base_loop(
			    base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
		}
	}
	ck_assert(!storage_kick(storage, true));
	wait_done(JOBS);
	ck_assert(!pthread_equal(wal.last, pthread_self()));
	ck_assert_uint_le(wal.largest, JOB_JOBS_MAX);
	ck_assert_uint_gt(job[0].sync_ns, 0);
	ck_assert_uint_eq(job[4].sync_ns, 0); /* a read */
}
END_TEST

START_TEST(test_waiting_jobs_run_together_with_few_wakeups)
{
	start_storage(CONF_STORAGE_THREAD);
	wal.hangs = true;
	storage_submit(storage, &job[0]);
	(void)storage_kick(storage, true);
	ck_assert(wait_for(&wal, &wal.inside, true));
	for (unsigned i = 1; i < 60; i++) {
		storage_submit(storage, &job[i]);
		(void)storage_kick(storage, true);
	}
	set_flag(&wal, &wal.hangs, false);
	wait_done(60);
	ck_assert_uint_le(wal.runs, 4);
	ck_assert_uint_le(stat_now().wakes_thread, 4);
	ck_assert_uint_le(stat_now().wakes_event, 4);
}
END_TEST

START_TEST(test_inline_mode_runs_jobs_in_the_event_thread)
{
	start_storage(CONF_STORAGE_INLINE);
	for (unsigned i = 0; i < 20; i++) {
		storage_submit(storage, &job[i]);
		/*
		 * If the storage thread is doing maintenance, it runs the job.
		 */
		if (storage_kick(storage, false) &&
		    storage_run_inline(storage) == STORAGE_DONE)
			ck_assert_uint_eq(done, i + 1);
		else
			wait_done(i + 1);
	}
	ck_assert_uint_gt(stat_now().in_place, 0);
}
END_TEST

START_TEST(test_auto_mode_runs_only_a_single_small_write_inline)
{
	start_storage(CONF_STORAGE_AUTO);
	(void)usleep(20000);
	storage_submit(storage, &job[0]);
	ck_assert(storage_kick(storage, true));
	(void)storage_run_inline(storage);
	wait_done(1);
	/* The log was not idle before. */
	storage_submit(storage, &job[1]);
	ck_assert(!storage_kick(storage, false));
	wait_done(2);
	/* Submit two jobs at the same time. */
	storage_submit(storage, &job[2]);
	storage_submit(storage, &job[3]);
	ck_assert(!storage_kick(storage, true));
	wait_done(4);
	/* Submit a read. */
	storage_submit(storage, &job[4]);
	ck_assert(!storage_kick(storage, true));
	wait_done(5);
	/* Submit a large write. */
	job[5].bytes = STORAGE_INLINE_BYTES_MAX + 1;
	storage_submit(storage, &job[5]);
	ck_assert(!storage_kick(storage, true));
	wait_done(6);
}
END_TEST

START_TEST(test_auto_mode_uses_the_thread_for_a_slow_disk)
{
	unsigned i;

	start_storage(CONF_STORAGE_AUTO);
	(void)usleep(20000);
	wal.delay_us = STORAGE_INLINE_NS_MAX / 1000 + 1000;
	storage_submit(storage, &job[0]);
	ck_assert(storage_kick(storage, true));
	(void)storage_run_inline(storage);
	wait_done(1);
	wal.delay_us = 0;
	storage_submit(storage, &job[1]);
	ck_assert(!storage_kick(storage, true));
	wait_done(2);
	/* The disk is fast again; on a busy machine it may take several jobs to
	 * notice. */
	for (i = 2; i < JOBS; i++) {
		job[i].kind = JOB_WRITE;
		storage_submit(storage, &job[i]);
		if (storage_kick(storage, true))
			break;
		wait_done(i + 1);
	}
	ck_assert_uint_lt(i, JOBS);
	(void)storage_run_inline(storage);
	wait_done(i + 1);
}
END_TEST

START_TEST(test_idle_log_is_marked_once)
{
	start_storage(CONF_STORAGE_THREAD);
	storage_submit(storage, &job[0]);
	(void)storage_kick(storage, true);
	wait_done(1);
	for (int i = 0; i < 20000 && stat_now().marks == 0; i++)
		(void)usleep(1000);
	(void)usleep(60000); /* three times the idle time */
	ck_assert_uint_eq(stat_now().marks, 1);
}
END_TEST

/*
 * While a machine sleeps, CLOCK_BOOTTIME advances and CLOCK_MONOTONIC stops.
 * Timeouts of the storage thread must still be correct afterwards.
 */
START_TEST(test_timeouts_are_correct_after_the_machine_slept)
{
	slept_s = 3600;
	wal.prepares_left = 20;
	start_storage(CONF_STORAGE_THREAD);
	storage_submit(storage, &job[0]);
	(void)storage_kick(storage, true);
	wait_done(1);
	for (int i = 0;
	     i < 5000 && (stat_now().marks == 0 || stat_now().prepares < 20);
	     i++)
		(void)usleep(1000);
	ck_assert_uint_eq(stat_now().marks, 1);
	ck_assert_uint_eq(stat_now().prepares, 20);
}
END_TEST

START_TEST(test_free_space_is_checked_while_the_log_grows)
{
	wal.prepares_left = 20;
	start_storage_in("/", CONF_STORAGE_THREAD);
	storage_submit(storage, &job[0]);
	(void)storage_kick(storage, true);
	wait_done(1);
	for (int i = 0; i < 20000 && stat_now().disk_bytes == 0; i++)
		(void)usleep(1000);
	ck_assert_uint_gt(stat_now().disk_bytes, 0);
}
END_TEST

START_TEST(test_archive_of_another_group_is_measured)
{
	static const char *const names[] = {
	    "groups", "groups/2", "groups/2/archive", "groups/2/archive/wal"};
	static const char segment[] = "groups/2/archive/wal/1.wal";
	char dir[] = "/tmp/test_storage.XXXXXX";
	const int at = open(mkdtemp(dir), O_DIRECTORY | O_CLOEXEC);
	struct stat st;
	int fd;

	for (int i = 0; i < 4; i++)
		ck_assert_int_eq(mkdirat(at, names[i], 0700), 0);
	fd = openat(at, segment, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);
	ck_assert(posix_fallocate(fd, 0, 65536) == 0 && fstat(fd, &st) == 0);
	start_storage_in(dir, CONF_STORAGE_THREAD);
	storage_measure(storage);
	for (int i = 0; i < 20000 && stat_now().disk_bytes == 0; i++)
		(void)usleep(1000);
	(void)unlinkat(at, segment, 0);
	for (int i = 4; i-- > 0;)
		(void)unlinkat(at, names[i], AT_REMOVEDIR);
	(void)rmdir(dir);
	(void)close(fd);
	(void)close(at);
	ck_assert_uint_eq(
	    stat_now().copies.largest_bytes, (uint64_t)st.st_blocks * 512);
	ck_assert(!stat_now().copies.has_empty_archive);
}
END_TEST

START_TEST(test_next_segment_is_prepared_during_writes)
{
	wal.prepares_left = 20;
	start_storage(CONF_STORAGE_THREAD);
	for (unsigned i = 0; i < 100; i++) {
		/* job_run() checks that a job that needs the next segment waits
		 * for it. */
		set_flag(&wal, &wal.needs_next, i % 10 == 8);
		storage_submit(storage, &job[i]);
		(void)storage_kick(storage, true);
		wait_done(i + 1);
	}
	for (int i = 0; i < 20000 && stat_now().prepares < 20; i++)
		(void)usleep(1000);
	ck_assert_uint_eq(stat_now().prepares, 20);
	/* The thread ends the preparation even without a further write. */
	ck_assert(wait_for(&wal, &wal.preparing, false));
}
END_TEST

START_TEST(test_reads_do_not_wait_for_the_next_segment)
{
	wal.prepares_left = UINT32_MAX;
	start_storage(CONF_STORAGE_THREAD);
	for (unsigned i = 0; i < 10; i++) {
		job[i].kind = i % 2 == 0 ? JOB_STORE_INDEX : JOB_READ_KEY;
		storage_submit(storage, &job[i]);
		(void)storage_kick(storage, true);
		wait_done(i + 1);
	}
	ck_assert_uint_gt(stat_now().prepares, 0);
}
END_TEST

START_TEST(test_blocked_log_does_not_delay_snapshots)
{
	start_storage(CONF_STORAGE_THREAD);
	wal.hangs = true;
	storage_submit(storage, &job[0]);
	ck_assert(!storage_kick(storage, true));
	job[1].kind = JOB_SNAP_READ;
	overtakes = true;
	storage_submit(storage, &job[1]);
	ck_assert(!storage_kick(storage, true));
	for (int i = 0; i < 100000 && done < 1; i++) {
		(void)event_base_loop(base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
		(void)usleep(100);
	}
	ck_assert_uint_eq(done, 1);
	ck_assert_uint_eq(storage_open_jobs(storage), 1);
	set_flag(&wal, &wal.hangs, false);
	wait_done(2);
}
END_TEST

/* ---- a disk that blocks the event thread --------------------------------- */

static pthread_t first;
static unsigned served;

/* The disk blocks until another thread has continued the event loop. */
static bool
serve(void *ctx)
{
	ck_assert_ptr_eq(ctx, &served);
	/* On a busy machine, a later job can cause another takeover. */
	if (served == 2)
		return true;
	if (served++ == 0) {
		first = pthread_self();
		wal.hangs = true;
		storage_submit(storage, &job[0]);
		ck_assert(storage_kick(storage, true));
		ck_assert_int_eq(storage_run_inline(storage), STORAGE_REPLACED);
		return false;
	}
	ck_assert(!pthread_equal(first, pthread_self()));
	ck_assert_uint_eq(done, 0);
	/* New jobs wait for the blocked one. */
	storage_submit(storage, &job[1]);
	if (storage_kick(storage, true))
		ck_assert_int_eq(storage_run_inline(storage), STORAGE_LATER);
	set_flag(&wal, &wal.hangs, false);
	wait_done(2);
	return true;
}

START_TEST(test_other_thread_takes_over_when_the_disk_blocks)
{
	start_storage(CONF_STORAGE_INLINE);
	served = 0;
	storage_serve(storage, serve, &served);
	ck_assert_uint_eq(served, 2);
	ck_assert_uint_eq(stat_now().replaced, 1);
	ck_assert(pthread_equal(first, pthread_self()));
	/* The other thread is the storage thread again. */
	storage_submit(storage, &job[2]);
	if (storage_kick(storage, true))
		(void)storage_run_inline(storage);
	wait_done(3);
}
END_TEST

START_TEST(test_other_thread_takes_over_after_the_machine_slept)
{
	slept_s = 3600;
	start_storage(CONF_STORAGE_INLINE);
	served = 0;
	storage_serve(storage, serve, &served);
	ck_assert_uint_eq(served, 2);
}
END_TEST

/* ---- signals ------------------------------------------------------------ */

static atomic_bool signalled; /* written last */
static pthread_t signalled_thread;

static void
signal_cb(int sig)
{
	(void)sig;
	signalled_thread = pthread_self();
	signalled = true;
}

/*
 * The kernel prefers this thread for signals, but a disk may block it.  So
 * another thread must receive them.
 */
static bool
serve_signal(void *ctx)
{
	(void)ctx;
	ck_assert_int_eq(kill(getpid(), SIGUSR1), 0);
	for (int i = 0; i < 100000 && !signalled; i++)
		(void)usleep(100);
	ck_assert(signalled);
	ck_assert(!pthread_equal(signalled_thread, pthread_self()));
	return true;
}

START_TEST(test_signals_do_not_wait_for_the_event_thread)
{
	struct sigaction sa = {.sa_handler = signal_cb};
	sigset_t before, after;

	ck_assert_int_eq(sigaction(SIGUSR1, &sa, NULL), 0);
	ck_assert_int_eq(pthread_sigmask(SIG_BLOCK, NULL, &before), 0);
	start_storage(CONF_STORAGE_INLINE);
	storage_serve(storage, serve_signal, NULL);
	storage_free(storage);
	storage = NULL;
	ck_assert_int_eq(pthread_sigmask(SIG_BLOCK, NULL, &after), 0);
	ck_assert_int_eq(sigismember(&after, SIGUSR1), 0);
	ck_assert_int_eq(sigismember(&before, SIGUSR1), 0);
}
END_TEST

static bool
serve_nothing(void *ctx)
{
	(void)ctx;
	return true;
}

/*
 * After the event loop ends, the last storage jobs may block on the disk.
 * Signals must still be handled then.
 */
START_TEST(test_signals_are_handled_until_storage_is_freed)
{
	struct sigaction sa = {.sa_handler = signal_cb};
	sigset_t all, before;

	ck_assert_int_eq(sigaction(SIGUSR1, &sa, NULL), 0);
	start_storage(CONF_STORAGE_INLINE);
	storage_serve(storage, serve_nothing, NULL);
	(void)sigfillset(&all);
	ck_assert_int_eq(pthread_sigmask(SIG_BLOCK, &all, &before), 0);
	ck_assert_int_eq(kill(getpid(), SIGUSR1), 0);
	for (int i = 0; i < 100000 && !signalled; i++)
		(void)usleep(100);
	ck_assert(signalled);
	ck_assert_int_eq(pthread_sigmask(SIG_SETMASK, &before, NULL), 0);
}
END_TEST

START_TEST(test_free_completes_every_job)
{
	start_storage(CONF_STORAGE_THREAD);
	wal.delay_us = 1000;
	for (unsigned i = 0; i < 100; i++) {
		storage_submit(storage, &job[i]);
		(void)storage_kick(storage, true);
	}
	storage_free(storage);
	storage = NULL;
	ck_assert_uint_eq(done, 100);
}
END_TEST

START_TEST(test_jobs_submitted_before_the_start_wait_for_it)
{
	ck_assert_int_eq(storage_new(base, "/nowhere", CONF_STORAGE_THREAD,
			     done_cb, &done, &storage),
	    0);
	storage_submit(storage, &job[0]);
	ck_assert(!storage_kick(storage, true));
	ck_assert_uint_eq(storage_open_jobs(storage), 1);
	ck_assert_int_eq(storage_start(storage, &wal), 0);
	ck_assert(!storage_kick(storage, true));
	wait_done(1);
}
END_TEST

static Suite *
suite(void)
{
	Suite *s = suite_create("storage");
	TCase *t = tcase_create("storage");

	tcase_set_timeout(t, 30);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_jobs_complete_in_order);
	tcase_add_test(t, test_waiting_jobs_run_together_with_few_wakeups);
	tcase_add_test(t, test_inline_mode_runs_jobs_in_the_event_thread);
	tcase_add_test(t, test_auto_mode_runs_only_a_single_small_write_inline);
	tcase_add_test(t, test_auto_mode_uses_the_thread_for_a_slow_disk);
	tcase_add_test(t, test_idle_log_is_marked_once);
	tcase_add_test(t, test_timeouts_are_correct_after_the_machine_slept);
	tcase_add_test(t, test_free_space_is_checked_while_the_log_grows);
	tcase_add_test(t, test_archive_of_another_group_is_measured);
	tcase_add_test(t, test_next_segment_is_prepared_during_writes);
	tcase_add_test(t, test_reads_do_not_wait_for_the_next_segment);
	tcase_add_test(t, test_blocked_log_does_not_delay_snapshots);
	tcase_add_test(t, test_other_thread_takes_over_when_the_disk_blocks);
	tcase_add_test(t, test_other_thread_takes_over_after_the_machine_slept);
	tcase_add_test(t, test_signals_do_not_wait_for_the_event_thread);
	tcase_add_test(t, test_signals_are_handled_until_storage_is_freed);
	tcase_add_test(t, test_free_completes_every_job);
	tcase_add_test(t, test_jobs_submitted_before_the_start_wait_for_it);
	suite_add_tcase(s, t);
	return s;
}

int
main(void)
{
	return run_suite(suite());
}
