/*
 * auth_guard.h - identify the user of a request, and check its permissions.
 *
 * The etcd API (etcd_permissions.c) and the API for curl each describe their
 * requests by a struct auth_guard.  raftd checks its own access rules later.
 *
 * The gateway's table can be slightly outdated.  Therefore the guard reads the
 * latest table before it refuses a request.  A new token or permission then
 * works at once on all servers.  raftd detects a request that an outdated table
 * has permitted, see auth_call.h.
 *
 * Documented in raftkit-etcd-auth(7).
 */
#ifndef RAFTD_GATEWAY_AUTH_AUTH_GUARD_H
#define RAFTD_GATEWAY_AUTH_AUTH_GUARD_H

#include "raftd/gateway/auth/auth_state.h"
#include "raftd/gateway/http/exchange.h"

#define AUTH_LEASES_MAX 1024 /* different leases in one request */

enum auth_verdict {
	AUTH_ALLOWED,
	AUTH_DISABLED, /* the client must log in, but cannot get a token */
	AUTH_NO_TOKEN,
	AUTH_BAD_TOKEN,
	AUTH_DENIED,
	AUTH_REVOKED, /* an open stream has lost its token or a permission */
};

/* The check of one request.  The functions auth_need_*() update it. */
struct auth_check {
	const struct auth_table *table;
	struct mp_span user;
	bool is_denied;
	struct exchange_auth *request; /* receives the leases */
};

void auth_need_range(struct auth_check *, unsigned rights, struct mp_span key,
    struct mp_span end);
void auth_need_key(struct auth_check *, unsigned rights, struct mp_span);
void auth_need_prefix(struct auth_check *, unsigned rights, struct mp_span);
/*
 * Require one right for all keys and locks of a lease.  raftd checks them.
 * Ignore the ID 0.
 */
void auth_need_lease(struct auth_check *, enum auth_right, uint64_t id);

struct auth_guard {
	/* State the needs of the request.  Not called for the role root. */
	void (*need)(struct auth_check *, struct exchange *);
	void (*refuse)(struct exchange *, enum auth_verdict);
	/* Handle the request again, beginning with auth_allows(). */
	void (*retry)(struct exchange *);
	uint32_t (*timeout_ms)(const struct exchange *);
};

enum {
	/* the request reads only the data of this server */
	GUARD_LOCAL = 1,
	/* the request stays open; end it if its user loses a permission */
	GUARD_STREAM = 2,
};

/*
 * Return true if the request may proceed.  Otherwise the request was refused,
 * or it waits and guard.retry() will be called.
 */
bool auth_allows(struct exchange *, const struct auth_guard *, unsigned flags);

/* Return true if the gateway's current table knows the request's user. */
bool auth_has_user(const struct exchange *);
/* Return true if the gateway's current table has permitted the request. */
bool auth_is_checked(const struct exchange *);
/*
 * Check a permitted request against the current table.  If the result is false,
 * either the request has ended, or the table is too old for a refusal.
 */
bool auth_check_again(struct exchange *);
/* Return true if a checked request may use leases only for some keys. */
bool auth_limits_leases(const struct exchange *);

/* End the streams that have lost their token or a permission. */
void auth_review_streams(struct auth_state *, const struct auth_table *before);
/*
 * Refuse a request at the next step of blocked_conns.h if the login of this
 * user is blocked.  Other users of the connection can continue.
 */
bool auth_refuse_blocked(struct exchange *, struct mp_span user);
/* End the streams of blocked logins, see process_service.review_blocks. */
void auth_review_blocks(struct process *);

#endif
