/*
 * write_window.h - how many bytes of writes a server may have in progress.
 *
 * Nothing can pass a write that is in the log, or on its way to the leader.  A
 * server therefore begins only as many writes of its clients as the group
 * completes in WINDOW_TARGET_NS.  It times one write after another, and sizes
 * the window by the bytes that were ahead of that write.
 *
 * The window must cost no throughput.  On a long link or a slow disk, even a
 * small write takes long, so the target includes twice that time.  If even the
 * smallest window misses the target, the target becomes 1.4 times its time.  A
 * write that waited for others never raises the target.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_HOST_REQUESTS_WRITE_WINDOW_H
#define RAFTD_HOST_REQUESTS_WRITE_WINDOW_H

#include <stdint.h>

#define WINDOW_TARGET_NS 120000000ull
#define WINDOW_MIN (256u << 10) /* a batch of a thousand small writes */
#define WINDOW_FIRST 1000000u	/* the size without a measurement */
#define WINDOW_MAX (48u << 20)	/* below HOST_REQUEST_BYTES_MAX */
/* A larger size than the first expires unless a measurement confirms it. */
#define WINDOW_KEEP_NS 10000000000ull

struct request;

/* The current time, and the bytes that this replica has applied so far. */
struct window_clock {
	uint64_t ns, applied;
};

struct window_time {
	uint64_t ns, last_ns;
};

struct write_window {
	uint64_t term;
	uint64_t size, open, small_open;
	uint64_t confirmed_ns;
	uint64_t lag_until_ns; /* see window_note_unsent(); 0: no wait */
	/* since when a leader's links have no queue, or UINT64_MAX */
	uint64_t idle_since_ns;
	uint64_t link_ns;
	struct window_time trip; /* of a lone write, without its transfer */
	struct window_time lone; /* of a write in the smallest window */
	uint64_t last_percent;	 /* what the last timed write suggested */
	uint64_t latency_ns;	 /* of the last timed write */
	uint64_t progress_ns;	 /* when the last write was applied */
	uint64_t newest; /* ID of a write that began in this turn, or 0 */
	struct {
		uint64_t id; /* 0: none */
		uint64_t open;
		struct window_clock begun;
	} timed;
};

/*
 * Begin again for another term.  The writes in progress no longer count,
 * because they may wait for a former leader until they time out.
 */
void window_reset(struct write_window *, uint64_t term);
uint64_t window_cost(const struct request *);
bool window_has_room(
    struct write_window *, const struct request *, uint64_t now_ns);
/*
 * Note the longest queue of a leader's links.  A follower that falls behind on
 * a full network card would stay behind, and its clients would get each answer
 * late.  Large writes therefore wait briefly for it.  If that does not help,
 * its own link is slow, and they do not wait again for WINDOW_KEEP_NS.
 */
void window_note_unsent(struct write_window *, uint64_t bytes, uint64_t now_ns);
void window_begin_write(struct write_window *, struct request *);
/*
 * Time the newest write of this turn, unless another one is being timed.
 * `link_ns` is the round trip of the idle network.
 */
void window_end_turn(
    struct write_window *, uint64_t link_ns, struct window_clock);
void window_end_write(struct write_window *, const struct request *,
    bool was_applied, struct window_clock);

#endif
