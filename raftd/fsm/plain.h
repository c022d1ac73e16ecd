/*
 * plain.h - turn a few commands and queries into a replicated state machine.
 *
 * The wrapper adds what the host needs: sessions, the rules, the replicated
 * time, a digest and images.  The last parameter of a command can be a map with
 * the options of its session (raftrpc(5)).
 *
 * The state is one block of bytes without pointers, and begins with zeroes.
 * Images and digests cover the block as it is, so it should be small, and must
 * have the same layout on all servers.
 */
#ifndef RAFTD_FSM_PLAIN_H
#define RAFTD_FSM_PLAIN_H

#include "raftd/fsm/fsm.h"

struct plain_machine {
	size_t size;				      /* of the state */
	const struct fsm_method *(*method)(size_t i); /* see fsm_ops */
	/*
	 * Apply a command or execute a query, like the functions of fsm_ops.
	 * The method exists, and `reply` is never NULL.  The reply to a command
	 * must be a map in which "duplicate" is false.
	 */
	enum wire_status (*apply)(void *state, struct mp_span method,
	    struct mp_span params, struct mp_buf *reply, struct wire_error *);
	enum wire_status (*query)(const void *state, struct mp_span method,
	    struct mp_span params, struct mp_buf *reply, struct wire_error *);
};

/* Return an empty machine, or NULL if out of memory. */
struct fsm *plain_new(const struct plain_machine *);
/* Return the functions for the host.  create() must call plain_new(). */
struct fsm_ops plain_ops(const char *name, const char *noun,
    const struct plain_machine *, struct fsm *(*create)(uint32_t group));

#endif
