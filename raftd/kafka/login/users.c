/*
 * users.c - keep a copy of the table of users, and end the logins that a change
 * has made invalid.
 */
#include "raftd/kafka/login/users.h"

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/guard.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

void
users_forget(struct request_queue *q)
{
	if (q->login.is_waiting)
		LIST_REMOVE(q, login.link);
	q->login.is_waiting = false;
}

static void
end_read(struct users_copy *u, bool is_confirmed)
{
	struct request_queue *q;

	u->ended = u->begun;
	if (is_confirmed)
		u->confirmed = u->begun;
	while ((q = LIST_FIRST(&u->waiting)) != NULL) {
		users_forget(q);
		if (is_confirmed)
			conn_mark_dirty(q->conn);
		else
			conn_abort(q->conn);
	}
	if (u->is_wanted)
		timer_fire(&u->next_read);
}

bool
users_admit(const struct auth_table *t, const struct request_queue *q)
{
	const char *name = q->conn->who + strlen(AUTH_LOGIN);
	const struct auth_row *user = auth_user(t, mp_span(name, strlen(name)));

	return user != NULL && user->number == q->login.number;
}

static void
end_invalid_logins(struct kafka *k)
{
	struct conn *c;

	TAILQ_FOREACH (c, &k->process.conns, link)
		if (c->has_login && !users_admit(&k->users.table, c->state))
			conn_abort(c);
}

/* Write the parameters of a linearizable `get`. */
static void
put_get(struct mp_buf *b, const char *key)
{
	mp_put_array(b, 2);
	mp_put_str(b, key);
	mp_put_map(b, 2);
	mp_put_kv_bool(b, "state", true);
	mp_put_kv_str(b, "read", "linearizable");
}

/* Begin a call of the open read, and release the parameters. */
static void
call_raftd(struct kafka *k, const char *method, struct mp_buf *b, client_cb *cb)
{
	struct users_copy *u = &k->users;

	if (u->self == NULL)
		u->self = upstream_get(&k->process, WIRE_SERVER, "", "1");
	if (u->self == NULL || b->failed ||
	    upstream_call(u->self, method, mp_span(b->data, b->len),
		CLIENT_READ, REQUEST_MS, cb, k) < 0)
		end_read(u, false);
	mp_buf_release(b);
}

static void
on_table(const struct client_reply *r, void *ctx)
{
	struct kafka *k = ctx;
	struct users_copy *u = &k->users;
	struct auth_table t = {.count = 0};
	uint64_t store_rev, table_rev;
	struct mp_span value;

	if (r->status != WIRE_OK ||
	    !auth_read_result(r->result, &store_rev, &table_rev, &value) ||
	    (table_rev != 0 && auth_table_read(&t, value) < 0)) {
		end_read(u, false);
		return;
	}
	auth_table_release(&u->table);
	u->table = t;
	u->table_rev = table_rev;
	end_invalid_logins(k);
	end_read(u, true);
}

static void
on_guarded_read(const struct client_reply *r, void *ctx)
{
	struct kafka *k = ctx;
	struct mp_buf b;

	if (r->status == WIRE_OK || r->error->reason != WIRE_REASON_GUARD) {
		end_read(&k->users, r->status == WIRE_OK);
		return;
	}
	mp_buf_init(&b);
	put_get(&b, REGISTRY_AUTH);
	call_raftd(k, "get", &b, on_table);
}

/* Read a small key.  Its guard fails if the table has changed. */
static void
next_read_cb(void *arg)
{
	struct kafka *k = arg;
	struct users_copy *u = &k->users;
	struct mp_buf b;

	if (u->begun > u->ended || !u->is_wanted)
		return;
	u->is_wanted = false;
	u->begun++;
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_str(&b, "get");
	put_get(&b, REGISTRY_LAST);
	guard_put(&b, &(struct guard){.has_auth = true, .auth = u->table_rev});
	call_raftd(k, GUARD_METHOD, &b, on_guarded_read);
}

/* Return the number of a read that begins after this call. */
static uint64_t
want_read(struct users_copy *u)
{
	if (!u->is_wanted)
		timer_fire(&u->next_read);
	u->is_wanted = true;
	return u->begun + 1;
}

bool
users_are_confirmed(struct request *r)
{
	struct users_copy *u = &r->kafka->users;
	struct request_queue *q = r->queue;

	if (r->users_read != 0 && r->users_read <= u->confirmed)
		return true;
	if (r->users_read <= u->ended)
		r->users_read = want_read(u);
	if (!q->login.is_waiting)
		LIST_INSERT_HEAD(&u->waiting, q, login.link);
	q->login.is_waiting = true;
	return false;
}

void
users_tick(struct kafka *k)
{
	struct conn *c;

	k->users.logged = 0;
	TAILQ_FOREACH (c, &k->process.conns, link)
		if (c->has_login)
			(void)want_read(&k->users);
}

void
users_open(struct kafka *k)
{
	LIST_INIT(&k->users.waiting);
	timer_init(&k->users.next_read, &k->process, next_read_cb, k);
}

void
users_close(struct kafka *k)
{
	password_queue_release(&k->users.hashes);
	timer_stop(&k->users.next_read);
	auth_table_release(&k->users.table);
}
