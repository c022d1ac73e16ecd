/*
 * auth_guard.c - identify the user of a request, and check its permissions.
 */
#include "raftd/gateway/auth/auth_guard.h"

#include <stdlib.h>
#include <strings.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

#define BEARER "Bearer "
#define CERTIFICATE "cn:"

/* Bits of exchange.guard_steps: the steps that the request has waited for. */
enum { STEP_KNOWN = 1, STEP_LATEST = 2, STEP_LEASES = 4 };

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
		    x->guard != NULL ? NULL : &s->uses,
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

void
auth_need_lease(struct auth_check *c, unsigned rights, uint64_t id)
{
	const struct mp_span all = mp_span("", 1);

	if (id == 0 || c->is_denied ||
	    auth_permits(c->table, c->user, rights, all, all))
		return;
	for (size_t at = 0; at < c->leases.len; at += sizeof(id))
		if (memcmp(c->leases.data + at, &id, sizeof(id)) == 0)
			return;
	mp_put_raw(&c->leases, &id, sizeof(id));
	c->lease_rights |= rights;
	c->is_denied =
	    c->leases.failed || c->leases.len > AUTH_LEASES_MAX * sizeof(id);
}

/* ---- the keys of leases -------------------------------------------------- */

struct lease_check {
	struct exchange *x;
	const struct auth_guard *guard;
	struct auth_check check; /* `leases` contains the remaining leases */
};

static void query_lease(struct lease_check *);

static void
end_lease_check(struct lease_check *l, enum auth_verdict verdict)
{
	struct exchange *x = l->x;

	if (exchange_end_wait(x)) {
		x->guard_steps |= STEP_KNOWN | STEP_LEASES;
		x->lease_verdict = verdict;
		l->guard->retry(x);
	}
	exchange_resume(x);
	mp_buf_release(&l->check.leases);
	free(l);
}

/* Check the keys in a response of lease.show. */
static enum auth_verdict
check_lease_keys(struct lease_check *l, const struct client_reply *r)
{
	struct auth_check *c = &l->check;
	enum auth_verdict verdict = find_user(l->x, &c->user);
	struct mp_span key;
	struct mp_cur keys;
	struct mp_map m;
	uint32_t count;

	if (verdict != AUTH_ALLOWED || r->status == WIRE_ABSENT)
		return verdict;
	if (reply_map(r, &m) < 0 || reply_list(&m, "keys", &keys, &count) < 0)
		return AUTH_DENIED;
	for (; count > 0 && mp_read_bytes(&keys, &key) == 0; count--)
		auth_need_key(c, c->lease_rights, key);
	return count > 0 || c->is_denied ? AUTH_DENIED : AUTH_ALLOWED;
}

static void
on_lease(const struct client_reply *r, void *ctx)
{
	struct lease_check *l = ctx;
	enum auth_verdict verdict = AUTH_DENIED;

	if (r->status != WIRE_OK && r->status != WIRE_ABSENT)
		exchange_fail(l->x, r->error);
	else if (l->x->conn != NULL)
		verdict = check_lease_keys(l, r);
	if (verdict == AUTH_ALLOWED && l->check.leases.len > 0)
		query_lease(l);
	else
		end_lease_check(l, verdict);
}

/*
 * Read the next lease.  Read it as the server, because raftd's access rules can
 * allow the client to use a lease but not to show it.
 */
static void
query_lease(struct lease_check *l)
{
	struct auth_check *c = &l->check;
	struct mp_buf b;
	uint64_t id;

	c->leases.len -= sizeof(id);
	memcpy(&id, c->leases.data + c->leases.len, sizeof(id));
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, id);
	mp_put_map(&b, 1);
	mp_put_kv_str(
	    &b, "read", c->reads_latest_lease ? "linearizable" : "stale");
	if (b.failed || upstream_call(l->x->gateway->auth.self, "lease.show",
			    mp_span(b.data, b.len), CLIENT_READ,
			    l->guard->timeout_ms(l->x), on_lease, l) < 0) {
		exchange_refuse(l->x, WIRE_BUSY, "out of memory");
		end_lease_check(l, AUTH_DENIED);
	}
	mp_buf_release(&b);
}

/* Begin to check the leases of a request.  Take ownership of c->leases. */
static void
check_leases(
    struct exchange *x, const struct auth_guard *guard, struct auth_check *c)
{
	struct lease_check *l = malloc(sizeof(*l));

	if (l == NULL)
		exchange_refuse(x, WIRE_BUSY, "out of memory");
	if (l == NULL || !exchange_begin_wait(x)) {
		mp_buf_release(&c->leases);
		free(l);
		return;
	}
	*l = (struct lease_check){x, guard, *c};
	query_lease(l);
}

/* ---- requests ------------------------------------------------------------ */

static enum auth_verdict
check_request(
    struct exchange *x, const struct auth_guard *guard, struct auth_check *c)
{
	enum auth_verdict verdict = find_user(x, &c->user);

	if (verdict != AUTH_ALLOWED || auth_is_root(c->table, c->user))
		return verdict;
	guard->need(c, x);
	if (c->is_denied)
		return AUTH_DENIED;
	return (x->guard_steps & STEP_LEASES) != 0 ? x->lease_verdict
						   : AUTH_ALLOWED;
}

/* Check a request while authentication is enabled. */
static bool
is_permitted(struct exchange *x, const struct auth_guard *guard)
{
	const struct auth_state *s = &x->gateway->auth;
	struct auth_check c = {.table = &s->table};
	enum auth_verdict verdict;

	mp_buf_init(&c.leases);
	verdict = check_request(x, guard, &c);
	if (verdict == AUTH_ALLOWED && c.leases.len > 0 &&
	    (x->guard_steps & STEP_LEASES) == 0) {
		check_leases(x, guard, &c);
		return false;
	}
	mp_buf_release(&c.leases);
	if (verdict == AUTH_ALLOWED)
		return true;
	if ((x->guard_steps & STEP_LATEST) == 0 &&
	    auth_is_known(s, AUTH_CURRENT)) {
		x->guard_steps = STEP_KNOWN | STEP_LATEST;
		auth_wait(x, AUTH_LATEST, guard->timeout_ms(x), guard->retry);
		return false;
	}
	x->guard_steps = 0;
	guard->refuse(x, verdict);
	return false;
}

bool
auth_allows(struct exchange *x, const struct auth_guard *guard, unsigned flags)
{
	struct auth_state *s = &x->gateway->auth;
	enum auth_age age =
	    (flags & GUARD_LOCAL) != 0 ? AUTH_LOCAL : AUTH_CURRENT;

	if ((x->guard_steps & STEP_KNOWN) == 0 && !auth_is_known(s, age)) {
		x->guard_steps = STEP_KNOWN;
		auth_wait(x, age, guard->timeout_ms(x), guard->retry);
		return false;
	}
	if (s->table.is_enabled && !is_permitted(x, guard))
		return false;
	x->guard_steps = 0;
	x->is_unconfirmed |= s->leader.valid_ns == 0;
	if ((flags & GUARD_STREAM) != 0 && x->guard == NULL) {
		x->guard = guard;
		TAILQ_INSERT_TAIL(&s->streams, x, guarded);
	}
	return true;
}

bool
auth_may_send(struct exchange *x, uint64_t revision)
{
	const struct auth_state *s = &x->gateway->auth;

	if (!x->is_unconfirmed || s->leader.valid_ns != 0 ||
	    revision <= s->store_rev)
		return true;
	exchange_refuse(
	    x, WIRE_NO_LEADER, "this server is catching up: try again");
	return false;
}

/* ---- streams ------------------------------------------------------------- */

void
auth_review_streams(struct auth_state *s, const struct auth_table *before)
{
	struct mp_span user;
	struct exchange *x;

	if (!s->table.is_enabled)
		return;
	TAILQ_FOREACH (x, &s->streams, guarded)
		if (!x->out_ended &&
		    (find_user(x, &user) != AUTH_ALLOWED ||
			!auth_keeps_rights(before, &s->table, user)))
			x->guard->refuse(x, AUTH_REVOKED);
}
