/*
 * storage.c - run the host's storage jobs, on threads or on the event thread.
 */
#include "raftd/server/storage/storage.h"

#include <dirent.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/thread.h"
#include "raftd/server/storage/disk_thread.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/archive/index_file.h"

/*
 * While the log grows, the used and the free space are measured repeatedly.
 * The interval between two measurements is at least this factor times the
 * duration of the earlier one.
 */
#define STORAGE_MEASURE_REST 99
#define STORAGE_RECENT_NS UINT64_C(1000000000)
#define GROUP_PATH_MAX (PATH_MAX - 32) /* leaves room for the names in it */
/*
 * After this time without jobs, write a sync mark to the log, see wal_mark().
 */
#define STORAGE_IDLE_NS 20000000

struct storage {
	const char *dir;
	enum conf_storage mode;
	struct wal *wal;
	void (*done_cb)(struct job *, void *);
	void *ctx;
	/* fields that only the event thread uses */
	struct job_queue fresh; /* jobs that no thread has received yet */
	uint64_t open;		/* number of jobs that were not returned yet */
	uint64_t open_apart;	/* number of open jobs for the helper */
	struct event *wake;
	int efd;
	pthread_t thread, helper, signal_thread;
	/* whether each of the three threads is running */
	bool has_thread, has_helper, has_signal_thread;
	uint64_t last_ns; /* duration of the last completed write */
	/* fields that are set before another thread can become the event
	 * thread */
	bool (*serve)(void *); /* runs the event loop; can be NULL */
	void *serve_ctx;
	sigset_t signals; /* signal mask of storage_new()'s caller */
	/* fields that several threads use, protected by `lock` */
	pthread_mutex_t lock;
	pthread_cond_t thread_work;	  /* wakes the storage thread */
	pthread_cond_t helper_work;	  /* wakes the helper */
	pthread_cond_t signal_thread_end; /* wakes the signal thread */
	struct job_queue todo, done;	  /* jobs for the log; finished jobs */
	struct job_queue apart;		  /* jobs for the helper */
	bool busy;			  /* a thread uses the log */
	bool sleeping; /* the storage thread waits for work */
	bool woken;    /* efd is readable already */
	bool stop;     /* the storage thread and the helper must exit */
	bool is_over;  /* serve() has returned true */
	bool closed;   /* the signal thread must exit */
	/* time at which the event thread began its current jobs, or 0 */
	uint64_t inline_ns;
	bool is_watched;     /* the storage thread checks inline_ns */
	uint64_t wrote_ns;   /* end of the last write */
	bool dirty;	     /* there were writes after the last sync mark */
	bool must_measure;   /* measure the space on the disk */
	uint64_t measure_ns; /* time of the next automatic measurement */
	uint64_t recent_until_ns; /* see storage_stat.has_measured */
	uint64_t count_groups_ns; /* the same for the files of other groups */
	/* state of the next segment of the log */
	bool has_segment;    /* the helper owns the segment */
	bool is_preparing;   /* the helper is working on the segment */
	bool is_prepared;    /* the helper has finished the segment */
	bool helper_awaited; /* a thread waits until is_preparing is false */
	/* the helper is in a timed pause and needs no wake-up */
	bool is_pausing;
	/* time that the helper may spend on reads before its next step */
	int64_t credit_ns;
	struct storage_stat stat;
};

/*
 * Move up to JOB_JOBS_MAX jobs from the queue to the array.  Return how many
 * were moved.
 */
static size_t
take_jobs(struct job_queue *q, struct job **jobs)
{
	struct job *j;
	size_t n = 0;

	while (n < JOB_JOBS_MAX && (j = STAILQ_FIRST(q)) != NULL) {
		STAILQ_REMOVE_HEAD(q, link);
		jobs[n++] = j;
	}
	return n;
}

/*
 * Run the jobs together, and store the total duration in the field `sync_ns` of
 * each write job.  Return true if there were write jobs.
 */
static bool
run_timed(struct wal *wal, struct job **jobs, size_t n)
{
	uint64_t from = boot_ns(), took;
	bool wrote = false;
	size_t i;

	if (n > 0)
		job_run(wal, jobs, n);
	took = boot_ns() - from;
	for (i = 0; i < n; i++)
		if (jobs[i]->kind == JOB_WRITE) {
			jobs[i]->sync_ns = took;
			wrote = true;
		}
	return wrote;
}

/* ---- use of the log; the caller holds the lock ------------------------- */

/*
 * Return how many bytes the jobs can add to the log.  The caller passes the
 * result to wal_needs_next().
 */
static uint64_t
log_len(struct job **jobs, size_t n)
{
	uint64_t len = 0;
	size_t i;

	for (i = 0; i < n; i++)
		if (jobs[i]->kind == JOB_WRITE)
			len += jobs[i]->bytes + DISK_ALIGN;
		else if (jobs[i]->kind == JOB_ROLL ||
			 jobs[i]->kind == JOB_RETRY)
			return UINT64_MAX;
	return len;
}

/*
 * Return true if the jobs need the next log segment and the helper thread is
 * still preparing it.  Call this only while no thread uses the log.
 */
static bool
must_wait(const struct storage *s, uint64_t len)
{
	return len > 0 && s->is_preparing && wal_needs_next(s->wal, len);
}

/*
 * Take the next log segment from the helper thread, unless that thread is
 * working on it.  Return true if the segment was taken.
 */
static bool
take_next_segment(struct storage *s)
{
	bool is_here = s->has_segment && !s->is_preparing;

	if (is_here)
		s->has_segment = s->is_prepared = false;
	return is_here;
}

static void
return_next_segment(struct storage *s)
{
	s->has_segment = true;
	if (!s->is_pausing)
		pthread_cond_signal(&s->helper_work);
}

/*
 * Run jobs that use the log.  The caller has set `busy`.  The helper thread
 * prepares the next log segment in steps.  If the helper is between two steps,
 * take over that segment until the jobs have run.  Afterwards, let the helper
 * continue with that segment or start a new one.
 */
static void
run_with_log(struct storage *s, struct job **jobs, size_t n)
{
	bool ends = take_next_segment(s), begins = ends || !s->has_segment,
	     wrote;

	pthread_mutex_unlock(&s->lock);
	if (ends)
		wal_prepare_end(s->wal);
	wrote = run_timed(s->wal, jobs, n);
	begins = begins && wal_prepare_begin(s->wal);
	pthread_mutex_lock(&s->lock);
	if (begins)
		return_next_segment(s);
	s->busy = false;
	if (wrote) {
		s->wrote_ns = boot_ns();
		s->dirty = true;
	}
}

/* ---- the storage thread; the caller holds the lock --------------------- */

static void
return_finished(struct storage *s, struct job **jobs, size_t n)
{
	uint64_t one = 1;
	size_t i;

	for (i = 0; i < n; i++)
		STAILQ_INSERT_TAIL(&s->done, jobs[i], link);
	s->stat.jobs += n;
	s->stat.runs++;
	if (s->woken)
		return;
	s->woken = true;
	s->stat.wakes_event++;
	/* The write cannot fail, because the eventfd's counter is far from its
	 * limit. */
	(void)!write(s->efd, &one, sizeof(one));
}

static void
run_jobs(struct storage *s)
{
	struct job *jobs[JOB_JOBS_MAX];
	size_t n = take_jobs(&s->todo, jobs);
	uint64_t len = log_len(jobs, n);

	s->busy = true;
	while (must_wait(s, len)) {
		s->helper_awaited = true;
		pthread_cond_wait(&s->thread_work, &s->lock);
	}
	run_with_log(s, jobs, n);
	if (n > 0)
		return_finished(s, jobs, n);
}

/*
 * Append a mark (an empty batch) to the log, to record that the last batch is
 * synced.
 */
static void
write_mark(struct storage *s)
{
	s->busy = true;
	pthread_mutex_unlock(&s->lock);
	(void)wal_mark(s->wal); /* the next write reports errors */
	pthread_mutex_lock(&s->lock);
	s->busy = s->dirty = s->is_watched = false;
	s->stat.marks++;
}

/*
 * Wait for jobs.  Wake up early if a periodic task is due: checking whether the
 * event thread is blocked, or calling write_mark().
 */
static void
sleep_for_work(struct storage *s)
{
	uint64_t ns = s->is_watched ? STORAGE_PATIENCE_NS : STORAGE_IDLE_NS;
	uint64_t inside = boot_ns() - s->inline_ns;
	struct timespec ts;

	if (s->inline_ns != 0)
		ns = inside < STORAGE_PATIENCE_NS ? STORAGE_PATIENCE_NS - inside
						  : 0;
	ts = disk_thread_deadline(ns);
	s->sleeping = true;
	if (s->dirty || s->is_watched)
		(void)pthread_cond_timedwait(&s->thread_work, &s->lock, &ts);
	else
		(void)pthread_cond_wait(&s->thread_work, &s->lock);
	s->sleeping = false;
}

/* ---- change of the event thread ---------------------------------------- */

/*
 * Receive signals on a dedicated thread.  Any other thread can block on a hung
 * disk, and a signal delivered to a blocked thread could not stop the server.
 */
static void *
signal_main(void *arg)
{
	struct storage *s = arg;

	(void)pthread_sigmask(SIG_SETMASK, &s->signals, NULL);
	pthread_mutex_lock(&s->lock);
	while (!s->closed)
		(void)pthread_cond_wait(&s->signal_thread_end, &s->lock);
	pthread_mutex_unlock(&s->lock);
	return NULL;
}

/*
 * Run the event loop until the server stops or another thread takes over the
 * loop.
 */
static void
run_event_loop(struct storage *s)
{
	bool is_over;

	pthread_mutex_unlock(&s->lock);
	is_over = s->serve(s->serve_ctx);
	pthread_mutex_lock(&s->lock);
	if (!is_over)
		return;
	s->is_over = true;
	pthread_cond_broadcast(&s->thread_work);
}

static bool
is_event_thread_blocked(const struct storage *s)
{
	return s->inline_ns != 0 &&
	       boot_ns() - s->inline_ns >= STORAGE_PATIENCE_NS;
}

/* Do one task of the storage thread.  If there is no task, sleep. */
static void
work_or_sleep(struct storage *s)
{
	bool idle = boot_ns() - s->wrote_ns >= STORAGE_IDLE_NS;

	if (s->busy && is_event_thread_blocked(s)) {
		s->inline_ns = 0;
		s->stat.replaced++;
		run_event_loop(s);
	} else if (s->busy)
		sleep_for_work(s);
	else if (!STAILQ_EMPTY(&s->todo) || s->is_prepared)
		run_jobs(s);
	else if (s->dirty && idle)
		write_mark(s);
	else
		sleep_for_work(s);
}

static void *
thread_main(void *arg)
{
	struct storage *s = arg;

	pthread_mutex_lock(&s->lock);
	while (!s->stop || !STAILQ_EMPTY(&s->todo))
		work_or_sleep(s);
	pthread_mutex_unlock(&s->lock);
	return NULL;
}

void
storage_serve(struct storage *s, bool (*serve)(void *ctx), void *ctx)
{
	pthread_mutex_lock(&s->lock);
	s->serve_ctx = ctx;
	s->serve = serve;
	run_event_loop(s);
	while (!s->is_over)
		work_or_sleep(s);
	pthread_mutex_unlock(&s->lock);
}

/* ---- the helper: work that would delay writes -------------------------- */

/* Return the disk space that the files in DIR/NAME use. */
static uint64_t
get_used_space(const char *dir, const char *name)
{
	char path[512];
	struct dirent *e;
	struct stat st;
	uint64_t sum = 0;
	DIR *d;

	(void)snprintf(path, sizeof(path), "%s/%s", dir, name);
	d = opendir(path);
	while (d != NULL && (e = readdir(d)) != NULL)
		if (fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) ==
			0 &&
		    S_ISREG(st.st_mode))
			sum += (uint64_t)st.st_blocks * 512;
	if (d != NULL)
		(void)closedir(d);
	return sum;
}

/* Return the free disk space, or 0 if it is unknown. */
static uint64_t
get_free_space(const struct storage *s)
{
	struct statvfs fs;

	return statvfs(s->dir, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize
					 : 0;
}

/* Measure the disk of the archive, unless the log is on the same disk. */
static void
measure_archive_disk(const char *dir, struct storage_stat *out)
{
	struct stat log, archive;
	struct statvfs fs;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR, dir);
	if (stat(dir, &log) < 0 || stat(path, &archive) < 0 ||
	    log.st_dev == archive.st_dev || statvfs(path, &fs) < 0)
		return;
	out->archive_free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	out->archive_disk_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
}

/*
 * Measure the disk of the groups, which can be a mount point.  Call this before
 * and after counting the files, and so keep the larger free space.  A file that
 * grows or is deleted meanwhile then never looks like a loss of room.
 */
static void
measure_groups_disk(const char *dir, struct storage_stat *out)
{
	struct statvfs fs;
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/groups", dir);
	if (statvfs(path, &fs) < 0 && statvfs(dir, &fs) < 0)
		return;
	if ((uint64_t)fs.f_bavail * fs.f_frsize > out->copies.free_bytes)
		out->copies.free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	out->copies.disk_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
}

/* Return true if the archive of a group has no segment. */
static bool
is_archive_empty(const char *group)
{
	char path[PATH_MAX];
	struct dirent *e;
	bool is_empty = true;
	DIR *d;

	(void)snprintf(
	    path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR "/wal", group);
	d = opendir(path);
	while (is_empty && d != NULL && (e = readdir(d)) != NULL)
		is_empty = strstr(e->d_name, ".wal") == NULL;
	if (d != NULL)
		(void)closedir(d);
	return is_empty;
}

/* Return the disk space that the archive in DIR uses. */
static uint64_t
get_archive_space(const char *dir)
{
	return get_used_space(dir, ARCHIVE_VIEW_DIR "/wal") +
	       get_used_space(dir, ARCHIVE_VIEW_DIR "/snap") +
	       get_used_space(dir, INDEX_DIR);
}

/*
 * Return true if a path is on another disk than `device`.  Do not ask that
 * disk, because a hung archive of another group must not stop this one.
 */
static bool
is_on_other_disk(const char *path, dev_t device)
{
	struct statx st;

	return statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, 0, &st) == 0 &&
	       makedev(st.stx_dev_major, st.stx_dev_minor) != device;
}

/*
 * Look at the directories of the other groups, which only group 1 has.  With
 * `counts_files`, also find the largest log.
 */
static void
measure_groups(const char *dir, bool counts_files, struct storage_stat *out)
{
	char group[GROUP_PATH_MAX], path[PATH_MAX];
	struct stat first;
	struct dirent *e;
	DIR *d;

	(void)snprintf(path, sizeof(path), "%s/groups", dir);
	if (stat(path, &first) < 0 || (d = opendir(path)) == NULL)
		return;
	while ((e = readdir(d)) != NULL) {
		uint64_t bytes;
		bool is_apart;

		if (e->d_name[0] == '.' ||
		    snprintf(group, sizeof(group), "%s/groups/%s", dir,
			e->d_name) >= (int)sizeof(group))
			continue;
		(void)snprintf(
		    path, sizeof(path), "%s/" ARCHIVE_VIEW_DIR, group);
		is_apart = is_on_other_disk(path, first.st_dev);
		/* A replica with a snapshot is past the start of its copy. */
		if (is_apart && get_used_space(group, "snap") == 0 &&
		    is_archive_empty(group))
			out->copies.has_empty_archive = true;
		if (!counts_files || is_apart)
			continue;
		bytes = get_used_space(group, "wal") + get_archive_space(group);
		if (bytes > out->copies.largest_bytes)
			out->copies.largest_bytes = bytes;
	}
	(void)closedir(d);
}

static void
measure_space(struct storage *s)
{
	uint64_t from = boot_ns(), to;
	const bool counts_files = from >= s->count_groups_ns;
	struct storage_stat st = {0};
	struct statvfs fs;

	if (!counts_files)
		st.copies.largest_bytes = s->stat.copies.largest_bytes;
	s->must_measure = false;
	pthread_mutex_unlock(&s->lock);
	/* Large groups take long, and must not make the free space stale. */
	measure_groups(s->dir, counts_files, &st);
	if (counts_files) {
		to = boot_ns();
		s->count_groups_ns = to + STORAGE_MEASURE_REST * (to - from);
		from = to;
	}
	measure_groups_disk(s->dir, &st);
	st.wal_bytes = st.copies.wal_bytes = get_used_space(s->dir, "wal");
	st.snap_bytes = get_used_space(s->dir, "snap");
	st.archive_bytes = get_archive_space(s->dir);
	if (statvfs(s->dir, &fs) == 0) {
		st.free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
		st.disk_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
	}
	measure_archive_disk(s->dir, &st);
	measure_groups_disk(s->dir, &st);
	to = boot_ns();
	pthread_mutex_lock(&s->lock);
	s->measure_ns = to + STORAGE_MEASURE_REST * (to - from);
	s->stat.wal_bytes = st.wal_bytes;
	s->stat.snap_bytes = st.snap_bytes;
	s->stat.archive_bytes = st.archive_bytes;
	s->stat.free_bytes = st.free_bytes;
	s->stat.disk_bytes = st.disk_bytes;
	s->stat.archive_free_bytes = st.archive_free_bytes;
	s->stat.archive_disk_bytes = st.archive_disk_bytes;
	s->stat.copies = st.copies;
	s->recent_until_ns = to + STORAGE_RECENT_NS;
}

/*
 * Pause like disk_thread_pause().  End the pause early if a job or another
 * thread is waiting for the helper thread.
 */
static void
pause_helper(struct storage *s, uint64_t ns)
{
	struct timespec ts = disk_thread_deadline(ns);

	s->is_pausing = true;
	while (
	    !s->helper_awaited && !s->stop && STAILQ_EMPTY(&s->apart) &&
	    pthread_cond_timedwait(&s->helper_work, &s->lock, &ts) != ETIMEDOUT)
		;
	s->is_pausing = false;
}

/*
 * Prepare one piece of the next log segment.  Update the free-space statistic
 * immediately, because the log could fill the disk before measure_space() runs
 * again.
 */
static void
prepare_segment(struct storage *s)
{
	uint64_t from = boot_ns(), before, after;
	bool more;

	s->is_preparing = true;
	pthread_mutex_unlock(&s->lock);
	before = get_free_space(s);
	more = wal_prepare_step(s->wal);
	after = get_free_space(s);
	pthread_mutex_lock(&s->lock);
	s->is_preparing = false;
	if (after < before && s->stat.disk_bytes != 0) {
		s->stat.free_bytes = after;
		s->stat.wal_bytes += before - after;
	}
	s->stat.prepares++;
	s->is_prepared = !more;
	/* measure the space again, because the log grows */
	s->must_measure |= from >= s->measure_ns;
	if (s->credit_ns > 0 || !more)
		s->credit_ns = 0;
	s->credit_ns += (int64_t)(boot_ns() - from);
	/* Use a broadcast, because two threads can be waiting while the server
	 * stops. */
	if (s->helper_awaited || s->is_prepared)
		pthread_cond_broadcast(&s->thread_work);
	else
		pause_helper(s, boot_ns() - from);
	s->helper_awaited = false;
}

static bool
has_work_on_segment(const struct storage *s)
{
	return s->has_segment && !s->is_prepared && !s->stop;
}

/*
 * Return true if a job may run between two steps of the preparation, in place
 * of the pause.  Otherwise readers would wait for the whole segment.
 */
static bool
fits_between_steps(const struct storage *s, const struct job *j)
{
	return j != NULL && s->credit_ns > 0 &&
	       (j->kind == JOB_READ || j->kind == JOB_READ_KEY ||
		   j->kind == JOB_STORE_INDEX || j->kind == JOB_DROP_ARCHIVED);
}

/* Run the first job of the helper's queue. */
static void
run_helper_job(struct storage *s, struct job *j)
{
	uint64_t from = boot_ns();
	bool is_between_steps = has_work_on_segment(s);

	STAILQ_REMOVE_HEAD(&s->apart, link);
	pthread_mutex_unlock(&s->lock);
	job_run(s->wal, &j, 1);
	if (j->kind == JOB_SNAP_WRITE || j->kind == JOB_SNAP_DROP)
		disk_thread_pause(boot_ns() - from);
	pthread_mutex_lock(&s->lock);
	if (is_between_steps)
		s->credit_ns -= (int64_t)(boot_ns() - from);
	return_finished(s, &j, 1);
}

static void *
helper_main(void *arg)
{
	struct storage *s = arg;
	struct job *j;

	pthread_mutex_lock(&s->lock);
	while ((j = STAILQ_FIRST(&s->apart)) != NULL || !s->stop) {
		if (s->must_measure)
			measure_space(s);
		else if (has_work_on_segment(s) && !fits_between_steps(s, j))
			prepare_segment(s);
		else if (j == NULL)
			(void)pthread_cond_wait(&s->helper_work, &s->lock);
		else
			run_helper_job(s, j);
	}
	pthread_mutex_unlock(&s->lock);
	return NULL;
}

/*
 * Move the submitted jobs that do not use the log to the helper's queue.
 */
static void
move_helper_jobs(struct storage *s)
{
	struct job_queue q = STAILQ_HEAD_INITIALIZER(q);
	struct job *j;
	bool any = false;

	STAILQ_CONCAT(&q, &s->fresh);
	while ((j = STAILQ_FIRST(&q)) != NULL) {
		STAILQ_REMOVE_HEAD(&q, link);
		if (!job_is_apart(j)) {
			STAILQ_INSERT_TAIL(&s->fresh, j, link);
			continue;
		}
		pthread_mutex_lock(&s->lock);
		STAILQ_INSERT_TAIL(&s->apart, j, link);
		pthread_mutex_unlock(&s->lock);
		s->open_apart++;
		any = true;
	}
	if (any)
		pthread_cond_signal(&s->helper_work);
}

/* ---- the event thread -------------------------------------------------- */

static void
return_jobs(struct storage *s, struct job_queue *q)
{
	struct job *j;

	while ((j = STAILQ_FIRST(q)) != NULL) {
		STAILQ_REMOVE_HEAD(q, link);
		s->open--;
		if (job_is_apart(j) && s->open_apart > 0)
			s->open_apart--;
		if (j->kind == JOB_WRITE)
			s->last_ns = j->sync_ns;
		s->done_cb(j, s->ctx);
	}
}

static void
wake_cb(evutil_socket_t fd, short what, void *arg)
{
	struct storage *s = arg;
	struct job_queue q = STAILQ_HEAD_INITIALIZER(q);
	uint64_t count;

	(void)what;
	(void)!read(fd, &count, sizeof(count));
	pthread_mutex_lock(&s->lock);
	s->woken = false;
	STAILQ_CONCAT(&q, &s->done);
	pthread_mutex_unlock(&s->lock);
	return_jobs(s, &q);
}

int
storage_new(struct event_base *base, const char *dir, enum conf_storage mode,
    void (*done_cb)(struct job *, void *), void *ctx, struct storage **out)
{
	struct storage *s = calloc(1, sizeof(*s));
	pthread_condattr_t attr;

	if (s == NULL)
		return -ENOMEM;
	s->dir = dir;
	s->mode = mode;
	s->done_cb = done_cb;
	s->ctx = ctx;
	STAILQ_INIT(&s->fresh);
	STAILQ_INIT(&s->todo);
	STAILQ_INIT(&s->done);
	STAILQ_INIT(&s->apart);
	pthread_mutex_init(&s->lock, NULL);
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&s->thread_work, &attr);
	pthread_cond_init(&s->helper_work, &attr);
	pthread_cond_init(&s->signal_thread_end, &attr);
	pthread_condattr_destroy(&attr);
	s->efd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
	if (s->efd >= 0)
		s->wake =
		    event_new(base, s->efd, EV_READ | EV_PERSIST, wake_cb, s);
	if (s->wake == NULL || event_add(s->wake, NULL) < 0) {
		storage_free(s);
		return -ENOMEM;
	}
	thread_shield(&s->signals);
	s->has_signal_thread =
	    thread_start(&s->signal_thread, signal_main, s) == 0;
	/* If the signal thread did not start, let this thread receive the
	 * signals.  In that case, signals are not handled while the disk
	 * hangs. */
	if (!s->has_signal_thread)
		(void)pthread_sigmask(SIG_SETMASK, &s->signals, NULL);
	*out = s;
	return 0;
}

int
storage_start(struct storage *s, struct wal *wal)
{
	int error;

	s->wal = wal;
	/* Recovery does not always leave a complete next segment, so let the
	 * helper prepare it. */
	s->has_segment = wal_prepare_begin(wal);
	error = thread_start(&s->thread, thread_main, s);
	s->has_thread = error == 0;
	if (error == 0)
		error = thread_start(&s->helper, helper_main, s);
	s->has_helper = error == 0;
	return error;
}

void
storage_submit(struct storage *s, struct job *j)
{
	STAILQ_INSERT_TAIL(&s->fresh, j, link);
	s->open++;
	/* The host waits for free space. */
	if (j->kind == JOB_RETRY)
		storage_measure_if_rested(s);
}

static bool
may_run_in_place(const struct storage *s, bool quiet)
{
	const struct job *j = STAILQ_FIRST(&s->fresh);

	if (s->mode != CONF_STORAGE_AUTO)
		return s->mode == CONF_STORAGE_INLINE;
	/* If the last write was slow, the next one may be slow, too. */
	if (s->last_ns > STORAGE_INLINE_NS_MAX)
		return false;
	return quiet && s->open - s->open_apart == 1 && j->kind == JOB_WRITE &&
	       j->bytes <= STORAGE_INLINE_BYTES_MAX;
}

static void
submit_to_thread(struct storage *s)
{
	bool wake;

	pthread_mutex_lock(&s->lock);
	STAILQ_CONCAT(&s->todo, &s->fresh);
	wake = s->sleeping;
	if (wake) {
		s->sleeping = false;
		s->stat.wakes_thread++;
	}
	pthread_mutex_unlock(&s->lock);
	if (wake)
		pthread_cond_signal(&s->thread_work);
}

bool
storage_kick(struct storage *s, bool quiet)
{
	if (s->wal != NULL)
		move_helper_jobs(s);
	if (STAILQ_EMPTY(&s->fresh) || s->wal == NULL)
		return false;
	if (may_run_in_place(s, quiet))
		return true;
	submit_to_thread(s);
	return false;
}

/*
 * Reserve the log for the event thread.  Return false if earlier jobs are not
 * complete, or if another thread uses the log or the next segment.
 */
static bool
reserve_log(struct storage *s, struct job **jobs, size_t n)
{
	if (s->busy || !STAILQ_EMPTY(&s->todo) || !STAILQ_EMPTY(&s->done) ||
	    must_wait(s, log_len(jobs, n)))
		return false;
	s->busy = true;
	if (s->serve != NULL)
		s->inline_ns = boot_ns();
	/* Wake the storage thread only for the first batch.  From then on, the
	 * storage thread periodically checks whether the event thread is
	 * blocked. */
	if (!s->is_watched && s->sleeping)
		pthread_cond_signal(&s->thread_work);
	s->is_watched = true;
	return true;
}

enum storage_result
storage_run_inline(struct storage *s)
{
	struct job_queue q = STAILQ_HEAD_INITIALIZER(q);
	struct job *jobs[JOB_JOBS_MAX];
	size_t n = take_jobs(&s->fresh, jobs), i;
	bool replaced;

	for (i = 0; i < n; i++)
		STAILQ_INSERT_TAIL(&q, jobs[i], link);
	pthread_mutex_lock(&s->lock);
	if (!reserve_log(s, jobs, n)) {
		pthread_mutex_unlock(&s->lock);
		STAILQ_CONCAT(&q, &s->fresh);
		STAILQ_CONCAT(&s->fresh, &q);
		submit_to_thread(s);
		return STORAGE_LATER;
	}
	run_with_log(s, jobs, n);
	replaced = s->serve != NULL && s->inline_ns == 0;
	s->inline_ns = 0;
	s->stat.in_place++;
	if (replaced)
		return_finished(s, jobs, n);
	pthread_mutex_unlock(&s->lock);
	if (replaced)
		return STORAGE_REPLACED;
	return_jobs(s, &q);
	return STORAGE_DONE;
}

uint64_t
storage_open_jobs(const struct storage *s)
{
	return s->open;
}

void
storage_stat(struct storage *s, struct storage_stat *out)
{
	pthread_mutex_lock(&s->lock);
	*out = s->stat;
	out->has_measured = boot_ns() < s->recent_until_ns;
	pthread_mutex_unlock(&s->lock);
}

void
storage_measure_if_rested(struct storage *s)
{
	bool is_rested;

	pthread_mutex_lock(&s->lock);
	is_rested = boot_ns() >= s->measure_ns;
	pthread_mutex_unlock(&s->lock);
	if (is_rested)
		storage_measure(s);
}

void
storage_measure(struct storage *s)
{
	pthread_mutex_lock(&s->lock);
	s->must_measure = true;
	pthread_cond_signal(&s->helper_work);
	pthread_mutex_unlock(&s->lock);
}

void
storage_free(struct storage *s)
{
	if (s == NULL)
		return;
	if (s->has_thread) {
		pthread_mutex_lock(&s->lock);
		s->stop = true;
		pthread_cond_signal(&s->thread_work);
		pthread_cond_signal(&s->helper_work);
		pthread_mutex_unlock(&s->lock);
		(void)pthread_join(s->thread, NULL);
	}
	if (s->has_helper)
		(void)pthread_join(s->helper, NULL);
	if (s->has_signal_thread) {
		pthread_mutex_lock(&s->lock);
		s->closed = true;
		pthread_cond_signal(&s->signal_thread_end);
		pthread_mutex_unlock(&s->lock);
		(void)pthread_join(s->signal_thread, NULL);
		(void)pthread_sigmask(SIG_SETMASK, &s->signals, NULL);
	}
	/* Return all jobs to their owner, including those that never ran. */
	return_jobs(s, &s->done);
	return_jobs(s, &s->todo);
	return_jobs(s, &s->apart);
	return_jobs(s, &s->fresh);
	if (s->wake != NULL)
		event_free(s->wake);
	if (s->efd >= 0)
		(void)close(s->efd);
	pthread_cond_destroy(&s->thread_work);
	pthread_cond_destroy(&s->helper_work);
	pthread_cond_destroy(&s->signal_thread_end);
	pthread_mutex_destroy(&s->lock);
	free(s);
}
