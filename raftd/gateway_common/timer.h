/*
 * timer.h - the timers of a gateway process.
 *
 * A timer is either part of another struct (timer_init) or allocated
 * (timer_new).  Stop it before its memory is freed.  A callback may free its
 * own timer.
 */
#ifndef RAFTD_GATEWAY_COMMON_TIMER_H
#define RAFTD_GATEWAY_COMMON_TIMER_H

#include <stdbool.h>
#include <stdint.h>

#define TIMER_MS UINT64_C(1000000) /* one millisecond, in ns */
#define TIMER_EVENT_LEN 144	   /* room for a struct event of libevent */

struct process;
typedef void timer_cb(void *ctx);

struct timer {
	struct process *process;
	timer_cb *cb;
	void *ctx;
	uint64_t period_ns; /* 0: the timer runs once for each start */
	union {		    /* belongs to the process_env */
		unsigned char event[TIMER_EVENT_LEN];
		void *handle;
	};
};

void timer_init(struct timer *, struct process *, timer_cb *, void *ctx);
/* Return NULL if out of memory. */
struct timer *timer_new(struct process *, timer_cb *, void *ctx);
void timer_free(struct timer *); /* stop and free; accepts NULL */

/*
 * Run the callback after `ns`, instead of any earlier start.  Return false if
 * out of memory.
 */
bool timer_start(struct timer *, uint64_t ns);
/* Start a timer, unless it is pending already. */
void timer_start_if_idle(struct timer *, unsigned ms);
/* Run the callback every `ns`.  Return false if out of memory. */
bool timer_repeat(struct timer *, uint64_t ns);
/* Run the callback in this turn of the loop, after the events that are due. */
void timer_fire(struct timer *);
void timer_stop(struct timer *);
bool timer_is_pending(const struct timer *);

#endif
