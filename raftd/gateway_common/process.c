/*
 * process.c - start and stop a gateway process, and do its periodic work.
 */
#include "raftd/gateway_common/process.h"

#include "raftd/gateway_common/blocked_conns.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

#define TICK_NS (1000 * TIMER_MS)

void
process_ignore_reply(const struct client_reply *r, void *ctx)
{
	(void)r;
	(void)ctx;
}

static void
flush_cb(void *arg)
{
	conn_flush_all(arg);
}

static void
tick_cb(void *arg)
{
	struct process *d = arg;

	/* The listener pauses if there are no descriptors left. */
	if (d->is_open)
		d->env->listen(d);
	conn_tick(d);
	upstream_free_idle(d);
	d->service->tick(d);
}

void
process_accept_clients(struct process *d)
{
	if (!d->is_open)
		d->env->listen(d);
	d->is_open = true;
}

bool
process_drain(struct process *d)
{
	if (!d->is_draining)
		d->drain_ns = process_now(d);
	d->is_draining = true;
	conn_drain_all(d);
	return d->connections == 0 && d->cleanups == 0;
}

bool
process_open(struct process *d)
{
	TAILQ_INIT(&d->conns);
	TAILQ_INIT(&d->dirty);
	TAILQ_INIT(&d->waiting);
	TAILQ_INIT(&d->paused);
	RB_INIT(&d->upstreams);
	timer_init(&d->tick, d, tick_cb, d);
	timer_init(&d->flush, d, flush_cb, d);
	timer_init(&d->block_step, d, blocked_conns_step, d);
	return timer_repeat(&d->tick, TICK_NS) &&
	       (d->service->start == NULL || d->service->start(d));
}

void
process_close(struct process *d)
{
	conn_close_all(d);
	if (d->service->stop != NULL)
		d->service->stop(d);
	upstream_free_all(d);
	timer_stop(&d->tick);
	timer_stop(&d->flush);
	timer_stop(&d->block_step);
}
