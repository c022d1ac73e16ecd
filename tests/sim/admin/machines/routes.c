/*
 * routes.c - find the process for a client that names a group.
 */
#include "tests/sim/admin/machines/routes.h"

#include <stdio.h>

#include "raftctl/lib/placement/plan.h"
#include "tests/sim/admin/machines/processes.h"

struct route {
	LIST_ENTRY(route) entry;
	struct admin *admin;
	unsigned node;
	char name[REGISTRY_NAME_MAX + 1];
	route_cb *cb; /* NULL: cancelled */
	void *ctx;
	bool was_held;
	struct server *server; /* to which it was passed, or NULL */
	struct alarm alarm;
};

static void
free_route(struct route *r)
{
	alarm_stop(&r->alarm);
	LIST_REMOVE(r, entry);
	free(r);
}

/* Return true if the leader of this node's cluster knows no such group. */
static bool
is_unknown(const struct route *r)
{
	const struct admin *a = r->admin;
	const uint32_t number = (uint32_t)strtoul(r->name, NULL, 10);
	const struct server *own = admin_server(a, KEY_GROUP, r->node);
	const struct plan *p;
	struct raft_status st;

	if (!server_status(own, &st) || st.leader == RAFT_NONE)
		return false;
	FOR_EACH_NODE (n, a->used | a->neighbours) {
		const struct server *s = admin_server(a, KEY_GROUP, n);

		if (s->id != st.leader || !server_is_up(s) ||
		    a->node[n].cluster != a->node[r->node].cluster)
			continue;
		p = host_plan(s->host);
		for (size_t i = 0; i < p->groups; i++)
			if (p->group[i].set.group == number ||
			    strcmp(p->group[i].name, r->name) == 0)
				return false;
		return true;
	}
	return false;
}

/* Return true if the client is held now. */
static bool
look_up(struct route *r, struct wire_error *why)
{
	struct server *first = admin_server(r->admin, KEY_GROUP, r->node);
	struct local_groups *groups =
	    r->admin->machines->machine[r->node].groups;
	uint32_t number;
	int ret;

	if (groups == NULL)
		return false;
	if (strcmp(r->name, "1") == 0) {
		r->server = first;
		return false;
	}
	ret = local_groups_route(groups, r->name, &number, why);
	if (ret == 0 && is_unknown(r))
		local_groups_refuse(
		    why, WIRE_USAGE, r->name, "does not exist in this cluster");
	else if (ret == 0)
		local_groups_refuse(why, WIRE_NO_LEADER, r->name,
		    "has no replica on this server");
	r->was_held = ret > 0 && local_groups_hold(groups, number, r);
	if (r->was_held)
		server_wake(first);
	return r->was_held;
}

static void
route_alarm_cb(void *route)
{
	struct route *r = route;
	struct wire_error why = {
	    .status = WIRE_UNREACHABLE, .message = "connection reset"};

	if (r->cb != NULL && !r->was_held && look_up(r, &why))
		return;
	if (r->cb != NULL)
		r->cb(r->ctx,
		    r->server != NULL && server_is_up(r->server) ? r->server
								 : NULL,
		    &why);
	free_route(r);
}

struct route *
route_open(
    struct admin *a, unsigned node, const char *name, route_cb *cb, void *ctx)
{
	struct route *r = nonnull(malloc(sizeof(*r)));

	*r = (struct route){.admin = a, .node = node, .cb = cb, .ctx = ctx};
	snprintf(r->name, sizeof(r->name), "%s", name);
	LIST_INSERT_HEAD(&a->machines->routes, r, entry);
	alarm_init(&r->alarm, &a->world, NULL, route_alarm_cb, r);
	alarm_set(&r->alarm, 0);
	return r;
}

void
route_cancel(struct route *r)
{
	r->cb = NULL;
}

void
route_pass(struct route *r, struct server *s)
{
	r->server = s;
}

void
route_release_cb(void *machine, void *route)
{
	(void)machine;
	alarm_set(&((struct route *)route)->alarm, 0);
}

void
route_take_back_cb(void *machine, void *route)
{
	((struct route *)route)->was_held = false;
	route_release_cb(machine, route);
}

void
routes_free(struct admin *a)
{
	struct route *r, *next;

	for (r = LIST_FIRST(&a->machines->routes); r != NULL; r = next) {
		next = LIST_NEXT(r, entry);
		free_route(r);
	}
}

/* ---- calls of tasks ------------------------------------------------------ */

struct waiter {
	struct task *task;
	bool is_done;
	const struct server *server;
	uint32_t life;
};

static void
wake_cb(void *waiter, struct server *s, const struct wire_error *why)
{
	struct waiter *w = waiter;

	(void)why;
	*w = (struct waiter){w->task, true, s, s != NULL ? s->life : 0};
	task_wake(w->task);
}

enum wire_status
route_call(struct task *t, unsigned node, const char *name,
    struct upstream_call call, struct mp_buf *result, uint32_t *number)
{
	struct admin *a = t->ctx;
	struct waiter w = {.task = t};
	struct route *r = route_open(a, node, name, wake_cb, &w);
	struct raftd_hello hello = {node, 0, "client", false};

	*number = 0;
	while (!w.is_done && task_wait(t, UINT64_MAX))
		;
	if (!w.is_done)
		route_cancel(r);
	if (w.server == NULL || w.server->life != w.life)
		return WIRE_UNREACHABLE;
	*number = w.server->sim->group;
	hello.group = admin_slot_of(a, w.server);
	call.flags |= CLIENT_ONCE;
	return task_call(t, &hello, call, result);
}
