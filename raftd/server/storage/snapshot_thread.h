/*
 * snapshot_thread.h - write a snapshot on a separate thread while the state
 * changes.
 *
 * The event thread reads the state in pieces of SAVER_PIECE_LEN bytes, at most
 * one piece in each turn of the event loop.  A second thread, the saver,
 * compresses and writes the pieces.
 *
 * fork(2) would be an alternative, because the child has an unchanged copy of
 * the state.  But it has three disadvantages.  Clients wait for milliseconds
 * while the kernel copies the page tables of a large process.  Afterwards, the
 * first write to each page causes a page fault.  Finally, the kernel
 * permanently splits the store's huge pages.
 *
 * Limits: two pieces in memory.
 *
 * Threads: call all functions on the event thread.
 */
#ifndef RAFTD_SERVER_STORAGE_SNAPSHOT_THREAD_H
#define RAFTD_SERVER_STORAGE_SNAPSHOT_THREAD_H

#include "raftctl/lib/wire/mp.h"
#include "raftwal/snapshot/snapshot.h"

#define SAVER_PIECE_LEN (128u * 1024)

struct event_base;
struct saver;

/* Callbacks: read() supplies the state, and done() receives the result. */
struct snapshot_thread_calls {
	/* Append about `want` bytes of the state.  Return 1 if more bytes
	 * follow, 0 at the end, or -errno to cancel the snapshot. */
	int (*read)(void *ctx, struct mp_buf *, size_t want);
	void (*done)(void *ctx, int error, const struct snap_sum *);
	void *ctx;
};

/*
 * Start writing a snapshot into the data directory.  The caller must not
 * change or free the snap_meta before done() is called.  The struct saver is
 * freed just before done() is called.
 */
int snapshot_thread_start(struct event_base *, const struct disk *,
    const struct snap_meta *, const struct snapshot_thread_calls *,
    struct saver **);
/*
 * Cancel the snapshot, so that no part of it remains on disk.  done() is not
 * called.  The saver can be NULL.
 */
void snapshot_thread_stop(struct saver *);

#endif
