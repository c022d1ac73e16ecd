/*
 * traceparent.h - the position of a request in a distributed trace.
 *
 * The text form is the header `traceparent` of W3C Trace Context.  raftkit
 * keeps only the contexts of sampled traces.  An invalid or unsampled context
 * is the same as none, and is never an error.
 *
 * A client sends the notification [2, TRACE_METHOD, [traceparent]] before a
 * request.  The context is therefore no part of the request's parameters: it
 * reaches neither the log nor the fingerprint of a session.
 *
 * Format: raftrpc(5).
 */
#ifndef RAFTCTL_LIB_WIRE_TRACEPARENT_H
#define RAFTCTL_LIB_WIRE_TRACEPARENT_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define TRACE_METHOD "trace"
#define TRACE_ID_LEN 16

struct trace_context {
	uint8_t trace[TRACE_ID_LEN];
	uint64_t parent; /* ID of the sender's span; 0: no context */
};

static inline bool
trace_is_sampled(const struct trace_context *c)
{
	return c->parent != 0;
}

/* Parse the text form.  The result is all zeros unless it is sampled. */
struct trace_context traceparent_parse(struct mp_span text);
/* Do the same for the next MessagePack value, which may be missing. */
struct trace_context traceparent_read(struct mp_cur *);
/* Append a sampled context as a MessagePack string. */
void traceparent_put(struct mp_buf *, const struct trace_context *);

#endif
