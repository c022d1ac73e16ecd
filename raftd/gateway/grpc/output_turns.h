/*
 * output_turns.h - collect large responses in turns while memory is short.
 *
 * A response is one message, so the gateway first collects all pages of a range
 * or all events of a revision.  Concurrent collectors could fill the memory
 * before any response is complete.  If no turn is free, a collector therefore
 * discards its data, waits, and restarts.  Users and their connections get the
 * turns in a fair order.
 */
#ifndef RAFTD_GATEWAY_GRPC_OUTPUT_TURNS_H
#define RAFTD_GATEWAY_GRPC_OUTPUT_TURNS_H

#include "raftctl/lib/base/shares/fair_queue.h"
#include "raftd/gateway_common/timer.h"

struct conn;

struct output_turns {
	struct fair_queue waiting;
	unsigned free; /* number of unused turns */
	/* Until this time, a turn needs a share or less than this output. */
	uint64_t period_end_ns;
	size_t output_max;
	struct timer timer;
};

/* The state of one collector.  A zeroed struct neither waits nor has a turn. */
struct turn {
	struct exchange *x;
	/* Called repeatedly while a turn is free, until turn_accept(). */
	void (*on_offer)(struct turn *);
	struct output_turns *turns;
	struct fair_node *place;
	bool is_held;
};

void output_turns_init(struct output_turns *, struct process *, unsigned count);
/* Return true if the responses of the client's user are within its share. */
bool output_fits_share(const struct conn *);

/* Return true if the collector has a turn, or gets one without waiting. */
bool turn_take(struct output_turns *, struct turn *);
/* Wait for a turn.  The wait is over when the call ends. */
void turn_wait(struct output_turns *, struct turn *, struct exchange *,
    void (*on_offer)(struct turn *));
/* Take the offered turn and return true, if the user's output may grow. */
bool turn_accept(struct turn *);
/* End the turn or the wait, if there is one. */
void turn_leave(struct turn *);

#endif
