/*
 * routes.h - find the process for a client that names a group.
 *
 * The real local_groups.c resolves the name, and holds the client until group 1
 * has confirmed it.
 */
#ifndef TESTS_SIM_ADMIN_MACHINES_ROUTES_H
#define TESTS_SIM_ADMIN_MACHINES_ROUTES_H

#include "tests/sim/admin/admin.h"

struct route;

/* Report a running server, or NULL and a refusal.  The route is freed. */
typedef void route_cb(void *ctx, struct server *, const struct wire_error *);
/* The callback runs later. */
struct route *route_open(
    struct admin *, unsigned node, const char *name, route_cb *, void *ctx);
void route_cancel(struct route *);

/*
 * Call a group once, like task_call().  Set *number to the group that has got
 * the request, or to 0.
 */
enum wire_status route_call(struct task *, unsigned node, const char *name,
    struct upstream_call, struct mp_buf *result, uint32_t *number);

/* for processes.c */
void route_pass(struct route *, struct server *);
void route_take_back_cb(void *machine, void *route);
void route_release_cb(void *machine, void *route);
void routes_free(struct admin *);

#endif
