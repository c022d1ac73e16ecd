/*
 * timer.c - the timers of a gateway process.
 */
#include "raftd/gateway_common/timer.h"

#include <stdlib.h>

#include "raftd/gateway_common/process.h"

void
timer_init(struct timer *t, struct process *d, timer_cb *cb, void *ctx)
{
	t->process = d;
	t->cb = cb;
	t->ctx = ctx;
	t->period_ns = 0;
	d->env->timer_init(t);
}

struct timer *
timer_new(struct process *d, timer_cb *cb, void *ctx)
{
	struct timer *t = malloc(sizeof(*t));

	if (t != NULL)
		timer_init(t, d, cb, ctx);
	return t;
}

void
timer_free(struct timer *t)
{
	if (t != NULL)
		timer_stop(t);
	free(t);
}

bool
timer_start(struct timer *t, uint64_t ns)
{
	return t->process->env->timer_start(t, ns);
}

void
timer_start_if_idle(struct timer *t, unsigned ms)
{
	if (!timer_is_pending(t))
		(void)timer_start(t, ms * TIMER_MS);
}

bool
timer_repeat(struct timer *t, uint64_t ns)
{
	timer_stop(t);
	t->period_ns = ns;
	t->process->env->timer_init(t);
	return timer_start(t, ns);
}

void
timer_fire(struct timer *t)
{
	t->process->env->timer_fire(t);
}

void
timer_stop(struct timer *t)
{
	t->process->env->timer_stop(t);
}

bool
timer_is_pending(const struct timer *t)
{
	return t->process->env->timer_is_pending(t);
}
