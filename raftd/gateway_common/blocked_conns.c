/*
 * blocked_conns.c - shut out the clients that an administrator has blocked.
 */
#include "raftd/gateway_common/blocked_conns.h"

/* Steps that the last responses get after BLOCK_STEPS_MAX. */
#define LAST_STEPS 2

static void
release_output(struct conn *c)
{
	if (c->holds_output)
		conn_mark_dirty(c);
	c->holds_output = false;
}

static void
step_cb(void *arg)
{
	struct process *d = arg;
	struct conn *c;

	TAILQ_FOREACH (c, &d->conns, link) {
		release_output(c);
		if (c->block_steps == 0)
			continue;
		if (c->block_steps == BLOCK_STEPS_MAX && !c->is_lingering)
			conn_finish(c);
		if (c->block_steps++ == BLOCK_STEPS_MAX + LAST_STEPS)
			conn_abort(c);
	}
}

void
blocked_conns_init(struct process *d)
{
	timer_init(&d->block_step, d, step_cb, d);
}

void
blocked_conns_set(struct process *d, const struct blocks *list)
{
	struct conn *c;

	d->blocks = *list;
	timer_stop(&d->block_step);
	if (list->count > 0 && !timer_repeat(&d->block_step, BLOCK_STEP_NS))
		timer_fire(&d->block_step);
	TAILQ_FOREACH (c, &d->conns, link) {
		release_output(c);
		if (c->block_steps > 0 && conn_find_block(c) == NULL)
			c->block_steps = 0;
		if (c->block_steps == 0 && !c->is_dead &&
		    (conn_find_block(c) != NULL ||
			blocks_find(list, c->last_login, "") != NULL))
			conn_abort(c);
	}
	if (d->service->review_blocks != NULL)
		d->service->review_blocks(d);
}
