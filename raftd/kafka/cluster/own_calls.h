/*
 * own_calls.h - calls that this process makes to raftd for itself, not for a
 * client.
 *
 * A struct own_call is the state of one such call.  The caller provides its
 * memory, which must not move.  cb is called once with the reply, unless the
 * process exits first.
 */
#ifndef RAFTD_KAFKA_CLUSTER_OWN_CALLS_H
#define RAFTD_KAFKA_CLUSTER_OWN_CALLS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define OWN_CALL_MS 2000

struct client_reply;
struct own_call;
struct kafka;
struct upstream;

typedef void own_call_cb(
    struct kafka *, struct own_call *, const struct client_reply *);

struct own_call {
	struct kafka *kafka;
	struct upstream *upstream; /* NULL: no call is open */
	uint32_t group;		   /* group to which the call was sent */
	own_call_cb *cb;
};

static inline bool
own_call_is_open(const struct own_call *call)
{
	return call->upstream != NULL;
}

/*
 * Call a method of a group; flags can contain CLIENT_READ.  The function
 * releases params, which can be NULL.  Return false if the previous call is
 * still open, or if out of memory.  In these cases, cb is not called.
 */
bool own_call_run(struct own_call *, struct kafka *, uint32_t group,
    const char *method, struct mp_buf *params, unsigned flags, own_call_cb *);

#endif
