/*
 * span_writer.c - write the spans of traced requests to the trace file.
 */
#include "raftd/server/monitor/span_writer.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/thread.h"
#include "raftctl/lib/program/version.h"
#include "raftd/server/monitor/line_file.h"
#include "raftd/server/monitor/otlp.h"
#include "raftd/server/os/log.h"
#include "raftd/server/storage/disk_thread.h"

#define QUEUE_SPANS_MAX 16384 /* about 2,000 writes, or 1.3 MB */
#define PAUSE_NS 100000000u   /* after each batch */
#define STOP_S 1	      /* longest wait for a disk that hangs */
/* approximate length of a write, much less than the smallest file */
#define CHUNK_LEN (128u << 10)
#define CLOCK_READS 3

struct queue {
	struct span span[QUEUE_SPANS_MAX];
	uint8_t line_spans[QUEUE_SPANS_MAX]; /* number of spans in each line */
	unsigned spans, lines;
};

struct span_writer {
	/* constant */
	char *path;
	uint64_t size_max;
	struct mp_buf head; /* see otlp_put_head() */
	pthread_t thread;
	/* only for the event thread */
	struct event *report;
	struct span_writer_stat reported;
	uint64_t reported_drops_ns, reported_rotations_ns;
	uint64_t added; /* lines */
	/* The lock protects the rest.  It is never held during I/O. */
	pthread_mutex_t lock;
	pthread_cond_t wake;
	struct queue *filling; /* the thread uses the other queue */
	struct span_writer_stat stat;
	int error; /* cause of the last drop; -ENOBUFS: the queue was full */
	bool is_stopping;
	struct queue queue[]; /* two; unused parts take no physical memory */
};

/* ---- the thread ---------------------------------------------------------- */

/*
 * Return the wall clock minus the boot clock.  Use the fastest of several
 * readings, because the thread can be preempted between two clocks.
 */
static uint64_t
measure_offset_ns(void)
{
	uint64_t best_ns = UINT64_MAX, offset_ns = 0;

	for (int i = 0; i < CLOCK_READS; i++) {
		uint64_t before_ns = boot_ns();
		uint64_t wall_ns = clock_ns(CLOCK_REALTIME);
		uint64_t took_ns = boot_ns() - before_ns;

		if (took_ns < best_ns) {
			best_ns = took_ns;
			offset_ns = wall_ns - before_ns - took_ns / 2;
		}
	}
	return offset_ns;
}

static void
write_chunk(struct span_writer *w, const struct mp_buf *b, unsigned lines)
{
	struct line_file_result r = {.error = -ENOMEM};
	unsigned written = lines;

	if (!b->failed)
		r = line_file_append(
		    w->path, w->size_max, mp_span(b->data, b->len));
	if (r.error < 0) {
		written = 0;
		for (size_t i = 0; i < r.len; i++)
			written += b->data[i] == '\n';
	}
	(void)pthread_mutex_lock(&w->lock);
	w->stat.written += written;
	w->stat.dropped += lines - written;
	w->stat.rotations += r.has_rotated;
	if (r.error < 0)
		w->error = r.error;
	(void)pthread_mutex_unlock(&w->lock);
}

static void
write_queue(struct span_writer *w, struct queue *q)
{
	const struct mp_span head = mp_span(w->head.data, w->head.len);
	const uint64_t offset_ns = measure_offset_ns();
	const struct span *span = q->span;
	unsigned lines = 0;
	struct mp_buf b;

	mp_buf_init(&b);
	for (unsigned i = 0; i < q->lines; i++) {
		otlp_put_line(&b, head, span, q->line_spans[i], offset_ns);
		span += q->line_spans[i];
		lines++;
		if (b.len >= CHUNK_LEN || i + 1 == q->lines) {
			write_chunk(w, &b, lines);
			mp_buf_reset(&b);
			lines = 0;
		}
	}
	mp_buf_release(&b);
	q->spans = q->lines = 0;
}

static void *
run_thread(void *arg)
{
	struct span_writer *w = arg;
	struct timespec until;
	struct queue *q;

	(void)pthread_mutex_lock(&w->lock);
	for (;;) {
		while (w->filling->lines == 0 && !w->is_stopping)
			(void)pthread_cond_wait(&w->wake, &w->lock);
		q = w->filling;
		if (q->lines == 0)
			break;
		w->filling = &w->queue[q == &w->queue[0]];
		(void)pthread_mutex_unlock(&w->lock);
		write_queue(w, q);
		until = disk_thread_deadline(PAUSE_NS);
		(void)pthread_mutex_lock(&w->lock);
		while (!w->is_stopping &&
		       pthread_cond_timedwait(&w->wake, &w->lock, &until) == 0)
			continue;
	}
	(void)pthread_mutex_unlock(&w->lock);
	return NULL;
}

/* ---- the log ------------------------------------------------------------- */

/* Return true at most once a minute for each *last_ns. */
static bool
is_due(uint64_t *last_ns)
{
	uint64_t now_ns = boot_ns();

	if (*last_ns != 0 && now_ns - *last_ns < LOG_RECENT_NS)
		return false;
	*last_ns = now_ns;
	return true;
}

static void
log_drops(uint64_t lines, int error)
{
	char quoted[200];

	log_event(HOST_WARN,
	    "event=trace.dropped lines=%" PRIu64 " cause=%s "
	    "advice=\"sample fewer requests, or check the file and its "
	    "disk\"",
	    lines,
	    log_quote(quoted, sizeof(quoted),
		error == -ENOBUFS ? "too many sampled requests, or a slow disk"
				  : line_file_strerror(error)));
}

/* Log the new drops and rotations.  Return true if more can follow. */
static bool
report_losses(struct span_writer *w, bool is_last)
{
	struct span_writer_stat st, *old = &w->reported;
	int error;

	(void)pthread_mutex_lock(&w->lock);
	st = w->stat;
	error = w->error;
	(void)pthread_mutex_unlock(&w->lock);
	if (is_last)
		st.dropped = w->added - st.written;
	if (st.dropped > old->dropped &&
	    (is_last || is_due(&w->reported_drops_ns))) {
		log_drops(
		    st.dropped - old->dropped, error < 0 ? error : -ENOBUFS);
		old->dropped = st.dropped;
	}
	if (st.rotations > old->rotations &&
	    (is_last || is_due(&w->reported_rotations_ns))) {
		log_event(HOST_INFO, "event=trace.rotated times=%" PRIu64,
		    st.rotations - old->rotations);
		old->rotations = st.rotations;
	}
	return st.written + old->dropped < w->added ||
	       old->rotations < st.rotations;
}

static void
schedule_report(struct span_writer *w)
{
	static const struct timeval second = {1, 0};

	if (!evtimer_pending(w->report, NULL))
		(void)evtimer_add(w->report, &second);
}

static void
report_cb(evutil_socket_t fd, short what, void *arg)
{
	(void)fd;
	(void)what;
	if (report_losses(arg, false))
		schedule_report(arg);
}

/* ---- the event thread ---------------------------------------------------- */

void
span_writer_add(struct span_writer *w, const struct span *span, unsigned count)
{
	struct queue *q;

	assert(count > 0);
	assert(count <= UINT8_MAX);
	w->added++;
	(void)pthread_mutex_lock(&w->lock);
	q = w->filling;
	if (count > QUEUE_SPANS_MAX - q->spans) {
		w->stat.dropped++;
		w->error = -ENOBUFS;
	} else {
		memcpy(&q->span[q->spans], span, count * sizeof(*span));
		q->spans += count;
		q->line_spans[q->lines++] = (uint8_t)count;
		if (q->lines == 1)
			(void)pthread_cond_signal(&w->wake);
	}
	(void)pthread_mutex_unlock(&w->lock);
	schedule_report(w);
}

struct span_writer_stat
span_writer_stat(struct span_writer *w)
{
	struct span_writer_stat st;

	(void)pthread_mutex_lock(&w->lock);
	st = w->stat;
	(void)pthread_mutex_unlock(&w->lock);
	return st;
}

static void
free_writer(struct span_writer *w)
{
	(void)pthread_cond_destroy(&w->wake);
	(void)pthread_mutex_destroy(&w->lock);
	mp_buf_release(&w->head);
	free(w->path);
	free(w);
}

int
span_writer_new(struct event_base *base, const struct span_writer_options *opt,
    struct span_writer **out)
{
	struct span_writer *w = malloc(sizeof(*w) + 2 * sizeof(w->queue[0]));
	pthread_condattr_t attr;
	int error = -ENOMEM;

	if (w == NULL)
		return -ENOMEM;
	memset(w, 0, sizeof(*w));
	for (int i = 0; i < 2; i++)
		w->queue[i].spans = w->queue[i].lines = 0;
	(void)pthread_mutex_init(&w->lock, NULL);
	(void)pthread_condattr_init(&attr);
	(void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	(void)pthread_cond_init(&w->wake, &attr);
	(void)pthread_condattr_destroy(&attr);
	w->filling = &w->queue[0];
	w->size_max = opt->size_max;
	w->path = strdup(opt->path);
	mp_buf_init(&w->head);
	otlp_put_head(&w->head, opt->name, raftkit_version, opt->group);
	w->report = evtimer_new(base, report_cb, w);
	if (w->path != NULL && !w->head.failed && w->report != NULL)
		error = thread_start(&w->thread, run_thread, w);
	if (error == 0) {
		*out = w;
		return 0;
	}
	if (w->report != NULL)
		event_free(w->report);
	free_writer(w);
	return error;
}

void
span_writer_free(struct span_writer *w)
{
	struct timespec until;
	bool has_exited;

	if (w == NULL)
		return;
	event_free(w->report);
	(void)pthread_mutex_lock(&w->lock);
	w->is_stopping = true;
	(void)pthread_cond_signal(&w->wake);
	(void)pthread_mutex_unlock(&w->lock);
	(void)clock_gettime(CLOCK_REALTIME, &until);
	until.tv_sec += STOP_S;
	has_exited = pthread_timedjoin_np(w->thread, NULL, &until) == 0;
	(void)report_losses(w, true);
	/* A thread that hangs keeps the memory. */
	if (has_exited)
		free_writer(w);
	else
		(void)pthread_detach(w->thread);
}
