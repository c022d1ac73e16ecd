/*
 * policy.h - the blocks and the stored access rules on their way from the first
 * process of a server to the others.
 *
 * The first process repeats a message until the other process confirms it.
 */
#ifndef RAFTD_SERVER_CHILDREN_POLICY_H
#define RAFTD_SERVER_CHILDREN_POLICY_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

/* The time after which a message is repeated, unless it is confirmed. */
#define POLICY_REPEAT_NS UINT64_C(2000000000)

struct policy_message {
	uint64_t serial; /* grows with each change; 0: there is no message */
	struct mp_buf bytes;
};

/* The serials that one process has got and confirmed. */
struct policy_link {
	uint64_t sent, confirmed;
	uint64_t sent_ns;
};

/* The progress of the slowest process. */
enum policy_state { POLICY_UNSENT, POLICY_SENT, POLICY_ENFORCED };

static inline bool
policy_is_due(const struct policy_link *l, uint64_t serial, uint64_t now_ns)
{
	return l->sent != serial ||
	       (l->confirmed != serial &&
		   now_ns >= l->sent_ns + POLICY_REPEAT_NS);
}

static inline enum policy_state
policy_get_state(const struct policy_link *l, uint64_t serial)
{
	return l->confirmed == serial ? POLICY_ENFORCED
	       : l->sent == serial    ? POLICY_SENT
				      : POLICY_UNSENT;
}

#endif
