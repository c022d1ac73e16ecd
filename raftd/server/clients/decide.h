/*
 * decide.h - decide whether a client may send a request, and prepare the
 * request for the host.
 *
 * These functions use neither sockets nor clocks, so that the simulator can
 * call them between its clients and host_client_request().
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CLIENTS_DECIDE_H
#define RAFTD_SERVER_CLIENTS_DECIDE_H

#include "raftd/host/host.h"
#include "raftd/server/rules/access.h"

struct sender {
	const char *who;
	bool represents; /* a gateway sends the requests in the name of `who` */
	const struct access_grants
	    *grants; /* NULL: there are no access rules */
};

struct decision {
	unsigned flags;	       /* for host_client_request() */
	bool is_admin;	       /* only an administrator may send the request */
	struct mp_span method; /* as the client has named it, for the log */
	struct wire_error why; /* set only for a refusal */
};

/*
 * Return true for a process of this server.  Only such a process may call
 * access.rules and access.denied.
 */
bool decide_is_server(const struct sender *);
/* Return true for the methods that read and write the table of users. */
bool decide_is_about_users(struct mp_span method);

/*
 * Check a request against the sender's rights.  Return WIRE_OK if the caller
 * must pass *f to host_client_request().  Otherwise set d->why.
 *
 * The function removes the envelope of a guarded request from *f.  If the
 * request names a lease, the function adds the sender's ranges to its guard.
 * It turns USERS_GET and USERS_PUT into a get and a put of the server itself.
 * It checks the text of access.set with rule_set_check_text().
 * *f then points into `room`, which the caller releases after the host's call.
 */
enum wire_status decide_request(const struct host *, const struct sender *,
    struct frame *f, struct mp_buf *room, struct decision *d);

/*
 * Return true unless the sender has lost the right to an open read or watch.
 * This is the check for host_review_reads().
 */
bool decide_may_continue(const struct host *, const struct sender *,
    struct mp_span method, struct mp_span params);

#endif
