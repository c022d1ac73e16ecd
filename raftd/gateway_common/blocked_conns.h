/*
 * blocked_conns.h - shut out the clients that an administrator has blocked.
 *
 * raftd sends the list, see raftctl/lib/wire/blocks.h.  A new block closes the
 * connections of its client.  A later connection is marked, and the service
 * refuses its requests in the way of its protocol.  The responses are written
 * once per BLOCK_STEP_NS, and the connection ends after BLOCK_STEPS_MAX steps.
 */
#ifndef RAFTD_GATEWAY_COMMON_BLOCKED_CONNS_H
#define RAFTD_GATEWAY_COMMON_BLOCKED_CONNS_H

#include "raftd/gateway_common/connection.h"

void blocked_conns_init(struct process *);
void blocked_conns_set(struct process *, const struct blocks *);

static inline bool
conn_is_blocked(const struct conn *c)
{
	return c->block_steps > 0;
}

#endif
