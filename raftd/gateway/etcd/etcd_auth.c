/*
 * etcd_auth.c - etcd's service Auth: tokens, users and roles.
 *
 * A method may have to wait: for the latest table, for a hash, or for another
 * change.  After each wait, etcd_dispatch() checks the permissions again and
 * restarts the method.  Therefore each decision is based on a single table.
 *
 * The methods keep their progress in struct rpc:
 *
 *	tries	1 after the checks of get_table()
 *	answer	the result of get_hash(), or empty
 *
 * NOTE: clients compare messages that begin with "etcdserver:" with the
 * messages of etcd.
 */
#include "raftd/gateway/etcd/etcd_auth.h"

#include <stdlib.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/client/client.h"
#include "raftd/gateway/auth/auth_guard.h"
#include "raftd/gateway/auth/auth_log.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/etcd/etcd_permissions.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/connection.h"

/* The limit allows two keys.  It bounds the memory of waiting requests. */
#define REQUEST_LEN_MAX 16384
#define CONFLICT_NS 30000000000ull /* longest wait for other changes */

#define ROOT mp_span(AUTH_ROOT, strlen(AUTH_ROOT))
#define ROW(...) ((struct auth_row){.kind = __VA_ARGS__})

#define NO_USER "etcdserver: user name not found"
#define NO_ROLE "etcdserver: role name not found"
#define INVALID_CHANGE "etcdserver: invalid auth management"

/* If the condition is true, end the call with an error.  Return it. */
static bool
is_invalid(struct exchange *x, bool condition, const char *message)
{
	if (condition)
		rpc_end(x, GRPC_INVALID_ARGUMENT, message);
	return condition;
}

/* Do the same for an error that depends on the state of the table. */
static bool
is_impossible(struct exchange *x, bool condition, const char *message)
{
	if (condition)
		rpc_end(x, GRPC_FAILED_PRECONDITION, message);
	return condition;
}

static bool
has_row(const struct auth_table *t, struct auth_row pattern)
{
	return auth_first(t, pattern) != NULL;
}

static bool
get_random(struct exchange *x, void *out, size_t len)
{
	if (process_random(&x->gateway->process, out, len))
		return true;
	rpc_end(x, GRPC_INTERNAL, "cannot get random numbers");
	return false;
}

/* ---- read and change the table ------------------------------------------- */

static void
restart_with_latest(struct exchange *x)
{
	auth_wait(x, AUTH_LATEST, rpc_timeout_ms(x), etcd_dispatch);
}

static void
on_access(struct exchange *x, const struct client_reply *r)
{
	(void)r;
	rpc_of(x)->tries = 1;
	restart_with_latest(x);
}

/*
 * Return the latest table, or NULL if the method must wait.  First call
 * `members`, which raftd refuses if its access rules give the client no right.
 */
static const struct auth_table *
get_table(struct exchange *x)
{
	struct mp_buf b;

	if (rpc_of(x)->tries > 0)
		return &x->gateway->auth.table;
	if (is_invalid(x, x->in.len > REQUEST_LEN_MAX,
		"etcdserver: request is too large"))
		return NULL;
	/* A client that logs in has no name for the access rules yet. */
	if (x->auth.is_public && x->conn->needs_login) {
		on_access(x, NULL);
		return NULL;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 0);
	rpc_call(x, "members", &b, CLIENT_READ, on_access);
	return NULL;
}

static void
begin_response(struct exchange *x, struct mp_buf *b)
{
	uint64_t rev = x->gateway->auth.store_rev;

	rpc_begin(x, b, rev > x->gateway->revision ? rev : 0);
}

static void
send_done(struct exchange *x)
{
	struct mp_buf b;

	begin_response(x, &b);
	rpc_reply(x, &b);
}

static void
on_written(struct exchange *x, bool is_done)
{
	if (is_done)
		send_done(x);
	else if (process_now(&x->gateway->process) - x->began_ns > CONFLICT_NS)
		exchange_refuse(x, WIRE_BUSY, "too many concurrent changes");
	else
		restart_with_latest(x);
}

static void
change_table(struct exchange *x, const struct auth_change *c)
{
	const struct auth_table *t = &x->gateway->auth.table;
	struct mp_buf b;

	mp_buf_init(&b);
	auth_table_write(t, c, &b);
	if (b.failed)
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
	else if (c->has_add && !auth_size_fits(auth_table_measure(t, c),
				   x->gateway->process.value_len_max))
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED,
		    "too many users, roles and permissions: their total size "
		    "is limited to 512 KiB and by --value-max");
	else
		auth_write(
		    x, mp_span(b.data, b.len), rpc_timeout_ms(x), on_written);
	mp_buf_release(&b);
}

static void
add_row(struct exchange *x, struct auth_row row)
{
	change_table(x, &(struct auth_change){.add = row, .has_add = true});
}

static void
remove_row(struct exchange *x, struct auth_row row)
{
	change_table(
	    x, &(struct auth_change){.remove = {row}, .remove_count = 1});
}

/* Send the names of the matching rows, or the roles of a user. */
static void
send_names(struct exchange *x, struct auth_row pattern)
{
	const struct auth_table *t = &x->gateway->auth.table;
	const struct auth_row *r = auth_first(t, pattern);
	struct mp_buf b;

	begin_response(x, &b);
	for (; r != NULL; r = auth_next(t, pattern, r))
		pb_put_item(
		    &b, AUTH_RESULT, r->kind == AUTH_MEMBER ? r->key : r->name);
	rpc_reply(x, &b);
}

/* ---- passwords ----------------------------------------------------------- */

static const struct conn *
conn_of(void *ctx)
{
	return ((struct exchange *)ctx)->conn;
}

static void
hashed_cb(const struct password_work *w, void *ctx)
{
	struct exchange *x = ctx;

	if (w == NULL)
		exchange_refuse(x, WIRE_BUSY, "cannot hash the password");
	if (exchange_end_wait(x) && w != NULL) {
		struct mp_buf *answer = &rpc_of(x)->answer;

		mp_put_raw(answer, w->hash, strlen(w->hash));
		if (w->has_secrets)
			mp_put_raw(answer, w->secrets, sizeof(w->secrets));
		if (rpc_count_answer(x))
			etcd_dispatch(x);
	}
	exchange_resume(x);
}

/*
 * Set *hash to the hash of the password, followed by the secrets if it is new.
 * Return false if it is not ready.
 */
static bool
get_hash(struct exchange *x, struct password_input in, struct mp_span *hash)
{
	const struct password_waiter waiter = {conn_of, hashed_cb, x};
	struct gateway *g = x->gateway;

	*hash = mp_span(rpc_of(x)->answer.data, rpc_of(x)->answer.len);
	if (hash->len > 0)
		return true;
	if (is_invalid(x, !password_is_valid(in.password),
		"invalid password: it is longer than 511 bytes or contains a "
		"NUL byte") ||
	    !exchange_begin_wait(x))
		return false;
	in.table = &g->auth.table;
	if (!password_queue_add(&g->auth.hashes, &g->process, in, &waiter)) {
		exchange_refuse(x, WIRE_BUSY, "too many password checks");
		(void)exchange_end_wait(x);
		exchange_unref(x);
	}
	return false;
}

/*
 * Put a new password into the row of a user.  Replace an empty password by a
 * random one, because a login with SCRAM would accept the empty password.  An
 * empty hash would prevent later changes of the password.
 */
static bool
get_new_hash(struct exchange *x, struct pb m, struct auth_row *user)
{
	struct password_input in = {.user = user->name,
	    .password = pb_bytes(m, AUTH_PASSWORD),
	    .is_new = true};
	uint8_t random[TOKEN_SECRET_LEN];
	char text[2 * sizeof(random) + 1];

	if (in.password.len == 0) {
		if (!get_random(x, random, sizeof(random)))
			return false;
		(void)hex_encode(random, sizeof(random), text);
		in.password = mp_span(text, 2 * sizeof(random));
	}
	if (!get_hash(x, in, &user->key))
		return false;
	user->key.len -= SCRAM_SECRETS_LEN;
	user->end = mp_span(user->key.p + user->key.len, SCRAM_SECRETS_LEN);
	return true;
}

/* Issue a token.  An empty password fails, even if it matches the hash. */
void
etcd_authenticate(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table(x);
	struct mp_span name = pb_bytes(m, AUTH_NAME);
	struct mp_span password = pb_bytes(m, AUTH_PASSWORD);
	struct mp_span hash, stored = {NULL, 0};
	const struct auth_row *user;
	char token[TOKEN_SIZE];
	struct mp_buf b;

	if (t == NULL || is_impossible(x, !t->is_enabled,
			     "etcdserver: authentication is not enabled"))
		return;
	if (auth_refuse_blocked(x, name))
		return;
	/* Compute a hash for an unknown user, too.  Otherwise the response time
	 * would show which users exist. */
	user = auth_user(t, name);
	if (user != NULL)
		stored = user->key;
	if (!get_hash(x,
		(struct password_input){.user = name, .password = password},
		&hash))
		return;
	if (password.len == 0 || !secrets_are_equal(hash, stored)) {
		auth_log_refusal(
		    x, name, user == NULL ? "unknown user" : "wrong password");
		rpc_end(x, GRPC_INVALID_ARGUMENT,
		    "etcdserver: authentication failed, invalid user ID or "
		    "password");
		return;
	}
	token_create(
	    t, user, process_wall_ms(&x->gateway->process) / 1000, token);
	begin_response(x, &b);
	pb_put_text(&b, AUTH_RESULT, token);
	rpc_reply(x, &b);
}

/* ---- enable and disable -------------------------------------------------- */

void
etcd_auth_enable(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table(x);
	uint8_t secret[TOKEN_SECRET_LEN];

	(void)m;
	if (t == NULL ||
	    is_impossible(x, auth_user(t, ROOT) == NULL,
		"etcdserver: root user does not exist") ||
	    is_impossible(x, !auth_is_root(t, ROOT),
		"etcdserver: root user does not have root role"))
		return;
	if (t->is_enabled)
		send_done(x);
	else if (get_random(x, secret, sizeof(secret)))
		add_row(x, ROW(AUTH_ENABLED, .key = {secret, sizeof(secret)}));
}

void
etcd_auth_disable(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table(x);

	(void)m;
	if (t != NULL && t->is_enabled)
		remove_row(x, ROW(AUTH_ENABLED));
	else if (t != NULL)
		send_done(x);
}

void
etcd_auth_status(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table(x);
	struct mp_buf b;

	(void)m;
	if (t == NULL)
		return;
	begin_response(x, &b);
	pb_put_u64(&b, AUTH_RESULT, t->is_enabled);
	pb_put_u64(&b, AUTH_REVISION, x->gateway->auth.table_rev);
	rpc_reply(x, &b);
}

/* ---- users --------------------------------------------------------------- */

/* Check the name of a new user or role. */
static bool
is_valid_name(struct exchange *x, struct mp_span name, const char *if_empty)
{
	return !is_invalid(x, name.len == 0, if_empty) &&
	       !is_invalid(x, name.len > AUTH_NAME_MAX,
		   "name too long: limit 255 bytes");
}

/* Return the latest table if it contains the user that the request names. */
static const struct auth_table *
get_table_with_user(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table(x);

	if (t == NULL ||
	    is_impossible(
		x, auth_user(t, pb_bytes(m, AUTH_NAME)) == NULL, NO_USER))
		return NULL;
	return t;
}

/* Add or replace a user.  The new random number ends the user's tokens. */
static void
store_user(
    struct exchange *x, struct pb m, bool has_password, uint32_t hash_field)
{
	const struct auth_row user =
	    ROW(AUTH_USER, .name = pb_bytes(m, AUTH_NAME));
	struct auth_change c = {{user}, 1, .add = user, .has_add = true};

	if (is_invalid(x, pb_bytes(m, hash_field).len > 0,
		"hashedPassword is not supported: send the password") ||
	    (has_password && !get_new_hash(x, m, &c.add)) ||
	    !get_random(x, &c.add.number, sizeof(c.add.number)))
		return;
	/* A new password must also lock out a client if the table is full. */
	if (!auth_has_room_for_secrets(
		&x->gateway->auth.table, &c, x->gateway->process.value_len_max))
		c.add.end.len = 0;
	change_table(x, &c);
}

void
etcd_user_add(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table(x);
	struct mp_span name = pb_bytes(m, AUTH_NAME);
	struct pb options = {NULL, NULL};

	if (t == NULL ||
	    !is_valid_name(x, name, "etcdserver: user name is empty") ||
	    is_impossible(x, auth_user(t, name) != NULL,
		"etcdserver: user name already exists"))
		return;
	(void)pb_message(m, USER_ADD_OPTIONS, &options);
	store_user(x, m, pb_u64(options, USER_NO_PASSWORD) == 0, USER_ADD_HASH);
}

/* Change a password.  As in etcd, a user without a password never gets one. */
void
etcd_user_change_password(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table_with_user(x, m);

	if (t != NULL)
		store_user(x, m,
		    auth_user(t, pb_bytes(m, AUTH_NAME))->key.len > 0,
		    PASSWORD_HASH);
}

void
etcd_user_get(struct exchange *x, struct pb m)
{
	if (get_table_with_user(x, m) != NULL)
		send_names(x, ROW(AUTH_MEMBER, .name = pb_bytes(m, AUTH_NAME)));
}

void
etcd_user_list(struct exchange *x, struct pb m)
{
	(void)m;
	if (get_table(x) != NULL)
		send_names(x, ROW(AUTH_USER));
}

void
etcd_user_delete(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table_with_user(x, m);
	struct mp_span name = pb_bytes(m, AUTH_NAME);
	const struct auth_change c = {.remove = {ROW(AUTH_USER, .name = name),
					  ROW(AUTH_MEMBER, .name = name)},
	    .remove_count = 2};

	if (t != NULL &&
	    !is_invalid(x, t->is_enabled && mp_span_eq(name, AUTH_ROOT),
		INVALID_CHANGE))
		change_table(x, &c);
}

static struct auth_row
read_member(struct pb m)
{
	return ROW(AUTH_MEMBER, .name = pb_bytes(m, AUTH_NAME),
	    .key = pb_bytes(m, USER_ROLE));
}

/* Grant a role.  The role root need not exist. */
void
etcd_user_grant_role(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table_with_user(x, m);
	const struct auth_row member = read_member(m);

	if (t != NULL &&
	    !is_impossible(x,
		!mp_span_eq(member.key, AUTH_ROOT) &&
		    !has_row(t, ROW(AUTH_ROLE, .name = member.key)),
		NO_ROLE))
		add_row(x, member);
}

void
etcd_user_revoke_role(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table_with_user(x, m);
	const struct auth_row member = read_member(m);

	if (t == NULL ||
	    is_invalid(x,
		t->is_enabled && mp_span_eq(member.name, AUTH_ROOT) &&
		    mp_span_eq(member.key, AUTH_ROOT),
		INVALID_CHANGE) ||
	    is_impossible(x, !has_row(t, member),
		"etcdserver: role is not granted to the user"))
		return;
	remove_row(x, member);
}

/* ---- roles --------------------------------------------------------------- */

/* Return the latest table if it contains the role that the request names. */
static const struct auth_table *
get_table_with_role(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table(x);
	const struct auth_row role =
	    ROW(AUTH_ROLE, .name = pb_bytes(m, AUTH_NAME));

	return t == NULL || is_impossible(x, !has_row(t, role), NO_ROLE) ? NULL
									 : t;
}

void
etcd_role_add(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table(x);
	const struct auth_row role =
	    ROW(AUTH_ROLE, .name = pb_bytes(m, AUTH_NAME));

	if (t == NULL ||
	    !is_valid_name(x, role.name, "etcdserver: role name is empty") ||
	    is_impossible(
		x, has_row(t, role), "etcdserver: role name already exists"))
		return;
	add_row(x, role);
}

/* Append a permission.  etcd's number for a type is enum auth_right minus 1. */
static void
put_permission(struct mp_buf *b, const struct auth_row *p)
{
	size_t begun = pb_begin(b, AUTH_RESULT);

	pb_put_u64(b, PERMISSION_TYPE, p->number - 1);
	pb_put_bytes(b, PERMISSION_KEY, p->key);
	pb_put_bytes(b, PERMISSION_END, p->end);
	pb_end(b, begun);
}

void
etcd_role_get(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table_with_role(x, m);
	const struct auth_row all =
	    ROW(AUTH_PERMISSION, .name = pb_bytes(m, AUTH_NAME));
	const struct auth_row *p;
	struct mp_buf b;

	if (t == NULL)
		return;
	begin_response(x, &b);
	if (mp_span_eq(all.name, AUTH_ROOT))
		put_permission(&b, &ROW(AUTH_PERMISSION, .end = mp_span("", 1),
				       .number = AUTH_READ_WRITE));
	else
		for (p = auth_first(t, all); p != NULL;
		     p = auth_next(t, all, p))
			put_permission(&b, p);
	rpc_reply(x, &b);
}

void
etcd_role_list(struct exchange *x, struct pb m)
{
	(void)m;
	if (get_table(x) != NULL)
		send_names(x, ROW(AUTH_ROLE));
}

void
etcd_role_delete(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table(x);
	struct mp_span name = pb_bytes(m, AUTH_NAME);
	const struct auth_change c = {.remove = {ROW(AUTH_ROLE, .name = name),
					  ROW(AUTH_PERMISSION, .name = name),
					  ROW(AUTH_MEMBER, .key = name)},
	    .remove_count = 3};

	if (t == NULL ||
	    is_invalid(x, t->is_enabled && mp_span_eq(name, AUTH_ROOT),
		INVALID_CHANGE) ||
	    is_impossible(x, !has_row(t, c.remove[0]), NO_ROLE))
		return;
	change_table(x, &c);
}

/* Add a permission, or replace the one that has the same range. */
void
etcd_role_grant_permission(struct exchange *x, struct pb m)
{
	struct auth_row p =
	    ROW(AUTH_PERMISSION, .name = pb_bytes(m, AUTH_NAME));
	struct pb given;
	uint64_t type;

	if (is_invalid(x, !pb_message(m, ROLE_GRANT_PERMISSION, &given),
		"etcdserver: permission not given"))
		return;
	type = pb_u64(given, PERMISSION_TYPE);
	p.key = pb_bytes(given, PERMISSION_KEY);
	p.end = pb_bytes(given, PERMISSION_END);
	p.number = type + 1;
	if (is_invalid(x, type >= AUTH_READ_WRITE, "unknown permission type") ||
	    get_table_with_role(x, m) == NULL)
		return;
	add_row(x, p);
}

void
etcd_role_revoke_permission(struct exchange *x, struct pb m)
{
	const struct auth_table *t = get_table_with_role(x, m);
	const struct auth_row p = ROW(AUTH_PERMISSION,
	    .name = pb_bytes(m, AUTH_NAME), .key = pb_bytes(m, ROLE_REVOKE_KEY),
	    .end = pb_bytes(m, ROLE_REVOKE_END));

	if (t != NULL &&
	    !is_impossible(x, !has_row(t, p),
		"etcdserver: permission is not granted to the role"))
		remove_row(x, p);
}
