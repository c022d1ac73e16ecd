/*
 * route.c - start a client at the server that works for another client.
 */
#include "raftctl/lib/client/route.h"

#include <string.h>

#include "raftctl/lib/client/client_internal.h"

void
route_get(struct route *r, const struct client *cl)
{
	const struct endpoint *e = cl->conns[cl->current].endpoint;

	memcpy(r->text, e->text, sizeof(r->text));
	memcpy(r->addr, e->addr, sizeof(r->addr));
	r->count = e->count;
	r->used = (unsigned)(server_address(cl->set, cl->current) - e->addr);
}

bool
route_is_current(const struct route *r, const struct client *cl)
{
	return r->count > 0 && r->addr[r->used].len > 0 &&
	       endpoint_addr_is_equal(
		   &r->addr[r->used], server_address(cl->set, cl->current));
}

void
route_apply(const struct route *r, struct client *cl)
{
	for (unsigned i = 0; r->count > 0 && i < cl->set->endpoint_count; i++) {
		struct endpoint *e = &cl->set->endpoints[i];

		if (strcmp(e->text, r->text) != 0)
			continue;
		memcpy(e->addr, r->addr, sizeof(e->addr));
		e->count = r->count;
		cl->current = server_index(cl->set, i, r->used);
		return;
	}
}
