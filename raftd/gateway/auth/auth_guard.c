/*
 * auth_guard.c - identify the user of a request, and check its permissions.
 */
#include "raftd/gateway/auth/auth_guard.h"

#include <strings.h>

#include "raftd/gateway/auth/auth_log.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

#define BEARER "Bearer "
#define CERTIFICATE "cn:"

/* Bits of exchange_auth.steps: the steps that the request has waited for. */
enum { STEP_KNOWN = 1, STEP_LATEST = 2 };

/* ---- the user ------------------------------------------------------------ */

static const char *
find_token(const struct exchange *x)
{
	const char *token = x->header[HEADER_TOKEN];

	if (token == NULL)
		token = x->header[HEADER_AUTHORIZATION];
	if (token != NULL && strncasecmp(token, BEARER, strlen(BEARER)) == 0)
		token += strlen(BEARER);
	return token != NULL && *token != '\0' ? token : NULL;
}

/*
 * Find the user by the token, or else by the name in the client's certificate.
 * The token of an open stream does not expire, because it cannot be replaced.
 */
static enum auth_verdict
find_user(const struct exchange *x, struct mp_span *name)
{
	struct auth_state *s = &x->gateway->auth;
	const char *token = find_token(x), *who = x->conn->who;
	const struct auth_row *user;

	if (token != NULL) {
		user = token_check(&s->table, token,
		    x->auth.is_stream ? NULL : &s->uses,
		    process_wall_ms(&x->gateway->process) / 1000);
	} else if (strncmp(who, CERTIFICATE, strlen(CERTIFICATE)) == 0) {
		who += strlen(CERTIFICATE);
		user = auth_user(&s->table, mp_span(who, strlen(who)));
	} else
		return AUTH_NO_TOKEN;
	if (user == NULL)
		return token != NULL ? AUTH_BAD_TOKEN : AUTH_DENIED;
	*name = user->name;
	return AUTH_ALLOWED;
}

bool
auth_has_user(const struct exchange *x)
{
	struct mp_span name;

	return find_user(x, &name) == AUTH_ALLOWED;
}

/*
 * Let the request of a client without a certificate act as `login:NAME`.  One
 * connection can carry the requests of several users.
 */
static bool
use_login(struct exchange *x, struct mp_span user)
{
	char who[CONN_WHO_MAX];
	struct upstream *u;

	if (x->auth.has_login)
		return true;
	if (!conn_format_login(who, user))
		return false;
	u = upstream_get(&x->gateway->process, who, x->upstream->from, "1");
	if (u == NULL)
		return false;
	x->upstream = u;
	if (!x->conn->has_login)
		conn_mark_dirty(x->conn); /* HTTP/2 raises its limit */
	x->auth.has_login = x->conn->has_login = true;
	return true;
}

/* ---- the needs of a request ---------------------------------------------- */

void
auth_need_range(struct auth_check *c, unsigned rights, struct mp_span key,
    struct mp_span end)
{
	if (!c->is_denied)
		c->is_denied =
		    !auth_permits(c->table, c->user, rights, key, end);
}

void
auth_need_key(struct auth_check *c, unsigned rights, struct mp_span key)
{
	auth_need_range(c, rights, key, mp_span(NULL, 0));
}

void
auth_need_prefix(struct auth_check *c, unsigned rights, struct mp_span prefix)
{
	uint8_t end[WIRE_KEY_LEN_MAX] = {0};
	size_t len = prefix.len < sizeof(end) ? prefix.len : sizeof(end);

	while (len > 0 && prefix.p[len - 1] == 0xff)
		len--;
	if (len > 0) {
		memcpy(end, prefix.p, len);
		end[len - 1]++;
	}
	auth_need_range(c, rights, prefix, mp_span(end, len > 0 ? len : 1));
}

static bool
has_all_keys(const struct auth_table *t, struct mp_span user, unsigned right)
{
	return auth_permits(t, user, right, mp_span("", 1), mp_span("", 1));
}

void
auth_need_lease(struct auth_check *c, enum auth_right right, uint64_t id)
{
	struct mp_buf *leases = &c->request->leases;

	if (id == 0 || c->is_denied || has_all_keys(c->table, c->user, right))
		return;
	for (size_t at = 0; at < leases->len; at += sizeof(id))
		if (memcmp(leases->data + at, &id, sizeof(id)) == 0)
			return;
	mp_put_raw(leases, &id, sizeof(id));
	/* NOTE: no later check clears the right, because earlier messages of a
	 * stream can still wait for their calls. */
	c->request->lease_right = (uint8_t)right;
	c->is_denied =
	    leases->failed || leases->len > AUTH_LEASES_MAX * sizeof(id);
}

bool
auth_limits_leases(const struct exchange *x)
{
	const struct auth_table *t = &x->gateway->auth.table;

	return x->auth.lease_right != 0 && t->is_enabled &&
	       !has_all_keys(t, x->auth.user, x->auth.lease_right);
}

/* ---- requests ------------------------------------------------------------ */

/* Check a request against the current table.  Set *user if it is known. */
static enum auth_verdict
check_request(
    struct exchange *x, const struct auth_guard *guard, struct mp_span *user)
{
	struct auth_check c = {
	    .table = &x->gateway->auth.table, .request = &x->auth};
	enum auth_verdict verdict;

	*user = mp_span(NULL, 0);
	if (!c.table->is_enabled)
		return x->conn->needs_login ? AUTH_DISABLED : AUTH_ALLOWED;
	verdict = find_user(x, user);
	if (verdict == AUTH_ALLOWED && x->conn->needs_login &&
	    !use_login(x, *user))
		return AUTH_DENIED;
	if (verdict != AUTH_ALLOWED || auth_is_root(c.table, *user))
		return verdict;
	c.user = *user;
	mp_buf_reset(&x->auth.leases);
	guard->need(&c, x);
	return c.is_denied ? AUTH_DENIED : AUTH_ALLOWED;
}

static void
permit(struct exchange *x, struct mp_span user)
{
	x->auth.table_rev = x->gateway->auth.table_rev;
	x->auth.user = user;
}

static void
refuse(struct exchange *x, const struct auth_guard *guard, struct mp_span user,
    enum auth_verdict verdict)
{
	static const char *const causes[] = {
	    [AUTH_DISABLED] = "no certificate, and authentication is disabled",
	    [AUTH_NO_TOKEN] = "no token",
	    [AUTH_BAD_TOKEN] = "invalid token",
	    [AUTH_DENIED] = "no permission",
	    [AUTH_REVOKED] = "the stream has lost its user or a permission",
	};

	auth_log_refusal(x, user, causes[verdict]);
	guard->refuse(x, verdict);
}

bool
auth_refuse_blocked(struct exchange *x, struct mp_span user)
{
	const struct blocks *list = &x->gateway->process.blocks;
	const struct block *b = NULL;
	char who[CONN_WHO_MAX];
	struct wire_error e;

	if (list->count > 0 && conn_format_login(who, user))
		b = blocks_find(list, who, "");
	if (b == NULL)
		return false;
	x->conn->holds_output = true;
	block_explain(b, &e);
	exchange_fail(x, &e);
	return true;
}

/* Return true if a request can do without a leader, and no leader responds. */
static bool
relies_on_local_table(const struct exchange *x)
{
	return x->auth.is_local &&
	       !auth_is_known(&x->gateway->auth, AUTH_CURRENT);
}

bool
auth_allows(struct exchange *x, const struct auth_guard *guard, unsigned flags)
{
	struct auth_state *s = &x->gateway->auth;
	enum auth_age age =
	    (flags & GUARD_LOCAL) != 0 ? AUTH_LOCAL : AUTH_CURRENT;
	enum auth_verdict verdict;
	struct mp_span user;

	x->auth.is_local = age == AUTH_LOCAL;
	if ((x->auth.steps & STEP_KNOWN) == 0 && !auth_is_known(s, age)) {
		x->auth.steps = STEP_KNOWN;
		auth_wait(x, age, guard->timeout_ms(x), guard->retry);
		return false;
	}
	verdict = check_request(x, guard, &user);
	if (verdict != AUTH_ALLOWED && (x->auth.steps & STEP_LATEST) == 0 &&
	    !relies_on_local_table(x)) {
		x->auth.steps = STEP_KNOWN | STEP_LATEST;
		auth_wait(x, AUTH_LATEST, guard->timeout_ms(x), guard->retry);
		return false;
	}
	x->auth.steps = 0;
	if (verdict != AUTH_ALLOWED) {
		refuse(x, guard, user, verdict);
		return false;
	}
	if (find_token(x) != NULL && auth_refuse_blocked(x, user))
		return false;
	if (find_token(x) != NULL)
		(void)conn_format_login(x->conn->last_login, user);
	permit(x, user);
	x->auth.guard = guard;
	if ((flags & GUARD_STREAM) != 0 && !x->auth.is_stream) {
		x->auth.is_stream = true;
		TAILQ_INSERT_TAIL(&s->streams, x, auth.link);
	}
	return true;
}

bool
auth_is_checked(const struct exchange *x)
{
	return x->auth.table_rev == x->gateway->auth.table_rev;
}

/* A stream is always checked or has ended, see auth_review_streams(). */
bool
auth_check_again(struct exchange *x)
{
	const struct auth_state *s = &x->gateway->auth;
	enum auth_verdict verdict;
	struct mp_span user;

	if (x->auth.is_public || auth_is_checked(x))
		return true;
	verdict = check_request(x, x->auth.guard, &user);
	if (verdict == AUTH_ALLOWED)
		permit(x, user);
	else if (auth_is_confirmed_since(s, x->began_ns) ||
		 relies_on_local_table(x))
		refuse(x, x->auth.guard, user, verdict);
	return verdict == AUTH_ALLOWED;
}

/* ---- streams ------------------------------------------------------------- */

void
auth_review_streams(struct auth_state *s, const struct auth_table *before)
{
	struct mp_span user;
	struct exchange *x;

	TAILQ_FOREACH (x, &s->streams, auth.link) {
		if (x->out_ended)
			continue;
		user = mp_span(NULL, 0);
		if ((!s->table.is_enabled && !x->conn->needs_login) ||
		    (find_user(x, &user) == AUTH_ALLOWED &&
			auth_keeps_rights(before, &s->table, user)))
			permit(x, user);
		else
			refuse(x, x->auth.guard, x->auth.user, AUTH_REVOKED);
	}
}

void
auth_review_blocks(struct process *d)
{
	struct exchange *x;

	TAILQ_FOREACH (x, &gateway_of(d)->auth.streams, auth.link)
		if (!x->out_ended && find_token(x) != NULL)
			(void)auth_refuse_blocked(x, x->auth.user);
}
