/*
 * request_trace.h - turn the times of a sampled request into spans.
 *
 * Each server reports only its own spans, through host_env.spans.  A request
 * has one span, with a child for each of its steps.  The leader's span for a
 * forwarded request is a child of the follower's span "forward".  A follower
 * without host_env.spans passes on the client's context unchanged.
 *
 * Call these functions only if request_is_traced() is true.
 */
#ifndef RAFTD_HOST_REQUESTS_REQUEST_TRACE_H
#define RAFTD_HOST_REQUESTS_REQUEST_TRACE_H

#include "raftd/host/base/base.h"

/* Begin the span of a request.  `method` must be a static text. */
void trace_begin(struct host *, struct request *, const char *method);
/* Begin an attempt to forward a request.  Return the context for the leader. */
struct trace_context trace_forward(struct host *, struct request *);
/*
 * Report the span of an attempt to forward, because the request will be tried
 * again.  The leader of that attempt may have reported a child of this span.
 */
void trace_forward_failed(struct host *, const struct request *);
/* Report the spans of a request.  Call this before sending the answer. */
void trace_end(struct host *, const struct request *, enum wire_status);

#endif
