/*
 * snapshot_thread.c - write a snapshot on a separate thread.
 */
#include "raftd/server/storage/snapshot_thread.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/server/storage/disk_thread.h"

#define PIECES 2
#define NICE 5 /* lower priority than the event thread */

struct saver {
	struct snapshot_thread_calls calls;
	const struct snap_meta *meta;
	/* The event loop calls wake_cb() once for each buffer that is ready to
	 * be filled, and again when the saver thread has finished. */
	struct disk_thread worker;
	unsigned filled; /* number of pieces filled so far */
	/* Both threads use the following fields.  The saver thread owns the
	 * full pieces, and the event thread owns the others. */
	pthread_mutex_t lock;
	pthread_cond_t change;
	struct {
		struct mp_buf b;
		bool full;
	} piece[PIECES];
	int source; /* last result of calls.read() */
	bool stop, ended;
	int result;
	struct snap_sum sum; /* of the written file */
};

/* ---- the thread -------------------------------------------------------- */

/*
 * Wait until buffer `i` contains the next piece of the snapshot.  Return false
 * if there are no more pieces.  In that case, set *end to 0 if the whole state
 * was read, otherwise to -errno.
 */
static bool
wait_for_piece(struct saver *s, unsigned i, int *end)
{
	bool full;

	pthread_mutex_lock(&s->lock);
	while (!s->piece[i].full && s->source > 0 && !s->stop)
		pthread_cond_wait(&s->change, &s->lock);
	full = s->piece[i].full && !s->stop;
	*end = s->stop ? -ECANCELED : s->source;
	pthread_mutex_unlock(&s->lock);
	return full;
}

static int
write_pieces(void *ctx, struct snap_writer *w)
{
	struct saver *s = ctx;
	int error = 0, end = 0;
	uint64_t from;
	unsigned i;

	for (i = 0; error == 0 && wait_for_piece(s, i, &end);
	     i = (i + 1) % PIECES) {
		from = boot_ns();
		error = snap_write(w, s->piece[i].b.data, s->piece[i].b.len);
		pthread_mutex_lock(&s->lock);
		s->piece[i].full = false;
		pthread_mutex_unlock(&s->lock);
		disk_thread_wake(&s->worker);
		disk_thread_pause(boot_ns() - from);
	}
	return error < 0 ? error : end;
}

static void *
thread_main(void *arg)
{
	struct saver *s = arg;
	int result;

	/* On Linux, this changes the priority of this thread only. */
	(void)setpriority(PRIO_PROCESS, 0, NICE);
	result = snap_save_checked(
	    &s->worker.disk, s->meta, write_pieces, s, &s->sum);
	pthread_mutex_lock(&s->lock);
	s->result = result;
	s->ended = true;
	pthread_mutex_unlock(&s->lock);
	disk_thread_wake(&s->worker);
	return NULL;
}

/* ---- the event thread -------------------------------------------------- */

static void
snapshot_thread_free(struct saver *s)
{
	disk_thread_stop(&s->worker);
	for (unsigned i = 0; i < PIECES; i++)
		mp_buf_release(&s->piece[i].b);
	pthread_cond_destroy(&s->change);
	pthread_mutex_destroy(&s->lock);
	free(s);
}

static void
wake_cb(void *ctx)
{
	struct saver *s = ctx;
	unsigned i = s->filled % PIECES;
	bool ended;
	int result, source;

	pthread_mutex_lock(&s->lock);
	ended = s->ended;
	result = s->result;
	source = s->source;
	pthread_mutex_unlock(&s->lock);
	if (ended) {
		struct snapshot_thread_calls calls = s->calls;
		const struct snap_sum sum = s->sum;

		snapshot_thread_free(s);
		calls.done(calls.ctx, result, &sum);
		return;
	}
	if (source <= 0)
		return;
	mp_buf_reset(&s->piece[i].b);
	source = s->calls.read(s->calls.ctx, &s->piece[i].b, SAVER_PIECE_LEN);
	s->filled++;
	pthread_mutex_lock(&s->lock);
	s->source = source;
	s->piece[i].full = source >= 0;
	pthread_cond_signal(&s->change);
	pthread_mutex_unlock(&s->lock);
}

int
snapshot_thread_start(struct event_base *base, const struct disk *disk,
    const struct snap_meta *meta, const struct snapshot_thread_calls *calls,
    struct saver **out)
{
	struct saver *s = calloc(1, sizeof(*s));
	int error;

	if (s == NULL)
		return -ENOMEM;
	s->calls = *calls;
	s->meta = meta;
	s->source = 1;
	for (unsigned i = 0; i < PIECES; i++)
		mp_buf_init(&s->piece[i].b);
	pthread_mutex_init(&s->lock, NULL);
	pthread_cond_init(&s->change, NULL);
	s->worker = (struct disk_thread){
	    .disk = *disk, .run = thread_main, .woken = wake_cb, .ctx = s};
	error = disk_thread_start(&s->worker, base, PIECES);
	if (error < 0) {
		snapshot_thread_free(s);
		return error;
	}
	*out = s;
	return 0;
}

void
snapshot_thread_stop(struct saver *s)
{
	if (s == NULL)
		return;
	pthread_mutex_lock(&s->lock);
	s->stop = true;
	pthread_cond_signal(&s->change);
	pthread_mutex_unlock(&s->lock);
	snapshot_thread_free(s);
}
