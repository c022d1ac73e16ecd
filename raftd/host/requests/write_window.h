/*
 * write_window.h - how many bytes of writes a server may have in progress.
 *
 * Nothing can pass a write that is in the log, or on its way to the leader.  A
 * server therefore begins only as many writes of its clients as the group
 * completes in WINDOW_TARGET_NS.  It times one write after another, and sizes
 * the window by the bytes that were ahead of that write.
 *
 * On a long link or a slow disk, even a lone write needs longer.  The target
 * then follows the time of such a write, so that the window costs no
 * throughput.  A write that waited for others never raises the target.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_HOST_REQUESTS_WRITE_WINDOW_H
#define RAFTD_HOST_REQUESTS_WRITE_WINDOW_H

#include <stdbool.h>
#include <stdint.h>

#define WINDOW_TARGET_NS 200000000ull
#define WINDOW_MIN (256u << 10) /* a batch of a thousand small writes */
#define WINDOW_FIRST (2u << 20) /* the size without a measurement */
#define WINDOW_MAX (48u << 20)	/* below HOST_REQUEST_BYTES_MAX */
/* A larger size than the first expires unless a measurement confirms it. */
#define WINDOW_KEEP_NS 10000000000ull

struct request;

/* The current time, and the bytes that this replica has applied so far. */
struct window_clock {
	uint64_t ns, applied;
};

struct write_window {
	uint64_t term;
	uint64_t size, open;
	uint64_t confirmed_ns, careful_until_ns;
	uint64_t lone_target_ns;   /* the target that suits a lone write */
	uint64_t last_suitable_ns; /* the same for the last such write only */
	uint64_t latency_ns;	   /* of the last timed write */
	uint64_t progress_ns;	   /* when the last write was applied */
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
void window_begin_write(struct write_window *, struct request *);
/* Time the newest write of this turn, unless another one is being timed. */
void window_end_turn(struct write_window *, struct window_clock);
void window_end_write(struct write_window *, const struct request *,
    bool was_applied, struct window_clock);

#endif
