/*
 * auth_call.h - call raftd for a client, with a guard.
 *
 * The gateway checks a request against its copy of the table of users.  Each
 * call for the request therefore carries a guard (see guard.h): the revision of
 * this copy, and the ranges in which the request may use leases.  raftd refuses
 * the call if its table has changed.  The gateway then reads the table, checks
 * the request again, and repeats the call until its timeout.  Only the refused
 * call is repeated, never an earlier step of the request.
 *
 * Only the calls of a request with `is_public` have no guard.  All other
 * requests must have passed auth_allows().
 *
 * NOTE: use upstream_call() only for the gateway's own work.
 */
#ifndef RAFTD_GATEWAY_AUTH_AUTH_CALL_H
#define RAFTD_GATEWAY_AUTH_AUTH_CALL_H

#include "raftctl/lib/client/client.h"
#include "raftd/gateway/http/exchange.h"

struct auth_state;
struct caller;

struct auth_call_options {
	const char *method;
	unsigned flags; /* enum client_flags */
	uint32_t timeout_ms;
	uint32_t wait_ms; /* see client_let_wait() */
	/* NULL: the first connection of the client's upstream */
	struct caller *caller;
	/* the lease that the call names; 0: the leases of the request */
	uint64_t lease;
	/* Do not repeat the call: report the refusal of its guard. */
	bool is_single;
	bool may_abandon; /* when the client leaves */
	client_cb *cb;
	void *ctx;
};

/*
 * Begin a call, and release `params`.  Return false if out of memory.
 * Otherwise the callback runs later, even if the client has disconnected.  If
 * the client has lost its right, the request ends before the callback runs.
 */
bool auth_begin_call(
    struct exchange *, const struct auth_call_options *, struct mp_buf *params);
/* Return true if raftd has refused a call because the table has changed. */
bool auth_is_outdated(const struct client_reply *);

/*
 * Make the next call of a request, and release `params`.  A request can have
 * only one such call at a time.  The callback runs if the call succeeds and the
 * client is still connected.  An error goes to exchange_fail(), or to the
 * callback if handles_errors is set.
 */
void auth_call(struct exchange *, const char *method, struct mp_buf *params,
    unsigned flags, uint32_t timeout_ms, exchange_reply_cb *);
/*
 * Do the same for a read of a public request, but with the rights of the server
 * instead of those of the client.  The client may get only public facts.
 */
void auth_probe(struct exchange *, const char *method, struct mp_buf *params,
    uint32_t timeout_ms, exchange_reply_cb *);
/*
 * Do the same as auth_call() for watch.next, whose parameters contain the time
 * to wait.  If the table has changed, call restart() instead of repeating the
 * call.
 */
void auth_poll(struct exchange *, struct mp_buf *params, uint32_t timeout_ms,
    exchange_reply_cb *, void (*restart)(struct exchange *));

/* Continue the calls that wait for a new table. */
void auth_wake_calls(struct auth_state *);
/* End all calls, because the process stops. */
void auth_end_calls(struct auth_state *);

#endif
