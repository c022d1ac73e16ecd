/*
 * method.h - the table of all methods that a client may call.
 *
 * Each state machine defines its own methods (struct fsm_ops), and method.c
 * defines those of the server.  Request dispatch, the permission check,
 * rpc.discover and the test that checks the manual pages all use this table.
 *
 * To add a method to the server, write a function for the method, and refer to
 * that function in a new table row in method.c.  The function for a method of
 * the kind REQUEST_CONNECTION is in raftd/server/clients/handle_request.c.
 */
#ifndef RAFTD_HOST_DISPATCH_METHOD_H
#define RAFTD_HOST_DISPATCH_METHOD_H

#include <stdbool.h>
#include <stddef.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/fsm/fsm.h"
#include "raftd/host/requests/request.h"

struct host;

struct method {
	struct fsm_method is;
	enum request_kind kind;
	bool always; /* the method is allowed even during shutdown */
	/* method of the state machine that has the same params, or NULL */
	const char *parsed_as;
	/* Handle a request as soon as it arrives.  If this function is NULL,
	 * the request is queued according to its kind. */
	void (*begin)(struct host *, struct request *);
	/* Append the method's result to the answer. */
	void (*put)(struct host *, struct mp_buf *);
	/* If not NULL, replaces `put` for a client with HOST_LIMITED. */
	void (*put_limited)(struct host *, struct mp_buf *);
};

/* Return method i in the order of rpc.discover, or NULL after the last one. */
const struct fsm_method *method_at(const struct fsm_ops *, size_t i);
/* Return the method with this name, or NULL. */
const struct fsm_method *method_find(
    const struct fsm_ops *, struct mp_span name);
/*
 * Parse a request and report what it touches, see fsm_ops.accept.  Most methods
 * of the server touch nothing, and check their params later.
 */
enum wire_status method_accept(const struct fsm_ops *,
    const struct fsm_method *, struct mp_span params, struct fsm_traits *,
    const struct fsm_report *, struct wire_error *);
/*
 * Return the server's table row for a method, or NULL if the state machine
 * implements the method.
 */
const struct method *method_own(const struct fsm_method *);
/* Append the result of rpc.discover. */
void method_put_list(const struct fsm_ops *, struct mp_buf *);

#endif
