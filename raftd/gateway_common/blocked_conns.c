/*
 * blocked_conns.c - shut out the clients that an administrator has blocked.
 */
#include "raftd/gateway_common/blocked_conns.h"

void
conn_check_blocks(struct conn *c, enum block_event event)
{
	if (c->holds_output && event != BLOCK_NAMED)
		conn_mark_dirty(c);
	if (!block_check(&c->block_steps, conn_find_block(c) != NULL, event))
		conn_abort(c);
	else if (conn_ends_blocked(c) && !c->is_dead && !c->is_lingering)
		(void)c->protocol->drain(c);
	c->holds_output = event == BLOCK_NAMED && conn_is_blocked(c);
}

void
blocked_conns_step(void *process)
{
	struct process *d = process;
	struct conn *c;

	TAILQ_FOREACH (c, &d->conns, link)
		if (c->holds_output || conn_is_blocked(c))
			conn_check_blocks(c, BLOCK_STEP);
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
		conn_check_blocks(c, BLOCK_NEW_LIST);
		if (blocks_find(list, c->last_login, "") != NULL)
			conn_abort(c);
	}
	if (d->service->review_blocks != NULL)
		d->service->review_blocks(d);
}
