/*
 * decide.c - decide whether a client may send a request.
 *
 * Only a server may name the key REGISTRY_AUTH.  `raftctl user` and Kafka's
 * requests for SCRAM credentials use two other methods.  The server checks the
 * right `admin`, and makes the request its own:
 *
 *	users.get [{}]			a linearizable get with `state`
 *	users.put [value, {options}]	a put
 */
#include "raftd/server/clients/decide.h"

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/users/auth_table.h"
#include "raftctl/lib/wire/guard.h"
#include "raftd/fsm/args.h"
#include "raftd/server/rules/rule_set.h"

bool
decide_is_server(const struct sender *s)
{
	return s->represents && strcmp(s->who, WIRE_SERVER) == 0;
}

static int
lease_holds(const void *ctx, uint64_t lease,
    bool (*visit)(void *arg, struct mp_span name), void *arg)
{
	return host_lease_holds(ctx, lease, visit, arg);
}

static enum wire_status
check_rights(const struct host *h, const struct sender *s,
    const struct frame *f, struct access_verdict *v, struct wire_error *err)
{
	const struct access_leases leases = {h, lease_holds};

	return access_check(s->grants, host_machine(h), f, &leases, v, err);
}

/*
 * Copy the call to `room`, with a guard that also has the set of the verdict.
 * All restrictions of the client's own guard remain.
 */
static enum wire_status
add_to_guard(struct frame *f, const struct access_verdict *v,
    struct mp_buf *room, struct wire_error *err)
{
	struct mp_span old = guard_of_call(f->call, f->params);
	struct guard g;

	if (guard_read(old, &g) < 0 || g.set_count == GUARD_SETS_MAX)
		return kvargs_fail(
		    err, WIRE_USAGE, "a guard can have only one set of ranges");
	g.set[g.set_count++] = mp_span(v->set.data, v->set.len);
	g.is_partial |= v->is_partial;
	g.needs_content |= v->needs_content;
	mp_put_raw(room, f->call.p, f->call.len - old.len);
	guard_put(room, &g);
	if (room->failed)
		return kvargs_fail(err, WIRE_BUSY, "out of memory");
	f->method.p = room->data + (f->method.p - f->call.p);
	f->params.p = room->data + (f->params.p - f->call.p);
	f->call = mp_span(room->data, room->len);
	return WIRE_OK;
}

bool
decide_is_about_users(struct mp_span method)
{
	return mp_span_eq(method, USERS_GET) || mp_span_eq(method, USERS_PUT);
}

/*
 * Write the call for the table of users to `room`.  Only a server may name its
 * key.  The params of USERS_PUT are those of a put after the key.
 */
static enum wire_status
name_table(struct frame *f, struct mp_buf *room, struct decision *d)
{
	const struct mp_span guard = guard_of_call(f->call, f->params);
	const bool is_put = mp_span_eq(f->method, USERS_PUT);
	struct mp_cur c = mp_cur_span(f->params);
	size_t params_at, guard_at;
	uint32_t count;

	if (mp_read_array(&c, &count) < 0 || count != (is_put ? 2 : 1))
		return kvargs_fail(&d->why, WIRE_USAGE,
		    "invalid parameters: expected [%s{options}]",
		    is_put ? "value, " : "");
	mp_put_str(room, is_put ? "put" : "get");
	params_at = room->len;
	mp_put_array(room, is_put ? 3 : 2);
	mp_put_str(room, REGISTRY_AUTH);
	if (is_put)
		mp_put_raw(room, c.p, (size_t)(c.end - c.p));
	else {
		mp_put_map(room, 1);
		mp_put_kv_bool(room, "state", true);
	}
	guard_at = room->len;
	mp_put_raw(room, guard.p, guard.len);
	if (room->failed)
		return kvargs_fail(&d->why, WIRE_BUSY, "out of memory");
	f->method = mp_span(room->data + 1, params_at - 1);
	f->params = mp_span(room->data + params_at, guard_at - params_at);
	f->call = mp_span(room->data, room->len);
	d->flags = HOST_SERVER;
	return WIRE_OK;
}

/* Check the text of access.set.  The host refuses other wrong parameters. */
static enum wire_status
check_new_rules(const struct host *h, const struct sender *s,
    const struct frame *f, struct wire_error *err)
{
	struct mp_cur c = mp_cur_span(f->params);
	struct mp_span text;
	uint32_t count;

	if (host_core(h, HOST_GROUP_DEFAULT) == NULL)
		return kvargs_fail(err, WIRE_USAGE,
		    "access rules apply to all groups, and group 1 stores "
		    "them");
	if (mp_read_array(&c, &count) < 0 || mp_read_bytes(&c, &text) < 0 ||
	    text.len > REGISTRY_ACCESS_LEN_MAX)
		return WIRE_OK;
	return rule_set_check_text(text, s->who, err);
}

/* Handle the methods that need more than the right `admin`. */
static inline enum wire_status
finish_decision(const struct host *h, const struct sender *s, struct frame *f,
    struct mp_buf *room, struct decision *d)
{
	if (mp_span_eq(f->method, "access.set"))
		return check_new_rules(h, s, f, &d->why);
	/* The host does not know these methods, so only admins get here. */
	return decide_is_about_users(f->method) ? name_table(f, room, d)
						: WIRE_OK;
}

enum wire_status
decide_request(const struct host *h, const struct sender *s, struct frame *f,
    struct mp_buf *room, struct decision *d)
{
	struct access_verdict v;
	enum wire_status st;

	d->flags = decide_is_server(s) ? HOST_SERVER
		   : s->represents     ? HOST_GATEWAY
				       : 0;
	d->is_admin = false;
	if (guard_unwrap(f) < 0)
		return kvargs_fail(&d->why, WIRE_USAGE, "%s", GUARD_USAGE);
	d->method = f->method;
	if (s->grants == NULL)
		return finish_decision(h, s, f, room, d);
	d->flags |= HOST_HAS_RULES;
	if (!access_reads_all(s->grants))
		d->flags |= HOST_LIMITED;
	st = check_rights(h, s, f, &v, &d->why);
	d->is_admin = v.is_admin;
	if (st == WIRE_OK && v.set.len > 0)
		st = add_to_guard(f, &v, room, &d->why);
	access_verdict_release(&v);
	if (st == WIRE_NO_LEADER && host_waits_for(h) != NULL)
		return kvargs_fail(&d->why, st, "%s", host_waits_for(h));
	return st == WIRE_OK ? finish_decision(h, s, f, room, d) : st;
}

bool
decide_may_continue(const struct host *h, const struct sender *s,
    struct mp_span method, struct mp_span params)
{
	const struct frame f = {.method = method, .params = params};
	struct access_verdict v;
	struct wire_error err;
	enum wire_status st;

	if (s->grants == NULL)
		return true;
	st = check_rights(h, s, &f, &v, &err);
	access_verdict_release(&v);
	return st != WIRE_DENIED && st != WIRE_NO_LEADER;
}
