/*
 * recorded_calls.h - record a gateway's calls to raftd, so that a test can
 * respond to them in any order.
 */
#ifndef TESTS_COMMON_RECORDED_CALLS_H
#define TESTS_COMMON_RECORDED_CALLS_H

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/wire/guard.h"
#include "raftd/gateway_common/os/os_process.h"

struct seen_call {
	struct upstream_call call;
	char method[32]; /* of the inner request; "": answered */
	struct mp_buf params;
	struct guard guard;
};

extern struct seen_call calls[];
extern unsigned call_count;

/* Open a process that records its calls instead of sending them. */
void recorded_open(struct process *, const struct process_service *);
void recorded_close(void);
/* Connect a client to the process, and return the client's socket. */
int recorded_connect(void);

/* Let the process handle its events, without waiting. */
void run_events(void);
/* Return the oldest open call of a method, or NULL. */
struct seen_call *find_call(const char *method);
void end_call(struct seen_call *, const struct client_reply *);
/* End a call with a result, and release the result. */
void answer(struct seen_call *, struct mp_buf *result);

#endif
