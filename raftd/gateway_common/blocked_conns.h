/*
 * blocked_conns.h - shut out the clients that an administrator has blocked.
 *
 * raftd sends the list, see raftctl/lib/records/blocks.h.  If block_check() has
 * marked a connection, its output is written only once per step.  The service
 * refuses or delays its requests in the way of its protocol.
 */
#ifndef RAFTD_GATEWAY_COMMON_BLOCKED_CONNS_H
#define RAFTD_GATEWAY_COMMON_BLOCKED_CONNS_H

#include "raftd/gateway_common/connection.h"

timer_cb blocked_conns_step; /* of the timer `block_step` */
void blocked_conns_set(struct process *, const struct blocks *);
void conn_check_blocks(struct conn *, enum block_event);

static inline bool
conn_is_blocked(const struct conn *c)
{
	return c->block_steps > 0;
}

/* Return true in the last steps, in which the client can leave in order. */
static inline bool
conn_ends_blocked(const struct conn *c)
{
	return c->block_steps >= BLOCK_STEPS_MAX - 2;
}

#endif
