/*
 * span.h - one step of a traced request on this server.
 *
 * A span contains no text from a client, so it cannot reveal keys or values.
 * raftkit-tracing(7) lists the names and attributes.
 */
#ifndef RAFTD_HOST_REQUESTS_SPAN_H
#define RAFTD_HOST_REQUESTS_SPAN_H

#include <stdint.h>

#include "raftctl/lib/wire/traceparent.h"
#include "raftctl/lib/wire/wire.h"

/* The numbers are those of SpanKind in OTLP. */
enum span_kind { SPAN_INTERNAL = 1, SPAN_SERVER = 2, SPAN_CLIENT = 3 };

struct span {
	struct trace_context context;
	uint64_t id;
	const char *name; /* static text that needs no escapes in JSON */
	uint64_t start_ns, end_ns; /* from host_env.clock */
	/* member that worked in this step, or that the step waited for */
	uint64_t server;
	uint64_t index; /* the request's log entry; 0: none */
	enum span_kind kind;
	enum wire_status status; /* WIRE_OK in an internal span */
};

#endif
