/*
 * route.c - start a client at the server that works for another client.
 */
#include "raftctl/lib/client/route.h"

#include <string.h>

#include "raftctl/lib/client/client_internal.h"

void
route_get(struct route *r, const struct client *cl)
{
	const struct conn *c = &cl->conns[cl->current];

	memcpy(r->text, c->endpoint->text, sizeof(r->text));
	memcpy(r->addr, c->endpoint->addr, sizeof(r->addr));
	r->count = c->endpoint->count;
	r->used = r->count > 0 ? c->addr % r->count : 0;
}

bool
route_is_current(const struct route *r, const struct client *cl)
{
	const struct conn *c = &cl->conns[cl->current];
	const struct endpoint *e = c->endpoint;

	return r->count > 0 && e->count > 0 &&
	       memcmp(&r->addr[r->used].sa, &e->addr[c->addr % e->count].sa,
		   r->addr[r->used].len) == 0;
}

void
route_apply(const struct route *r, struct client *cl)
{
	for (unsigned i = 0; r->count > 0 && i < cl->set->endpoint_count; i++) {
		struct endpoint *e = cl->conns[i].endpoint;

		if (strcmp(e->text, r->text) != 0)
			continue;
		memcpy(e->addr, r->addr, sizeof(e->addr));
		e->count = r->count;
		cl->conns[i].addr = r->used;
		cl->current = i;
		return;
	}
}
