/*
 * upstream.c - calls to raftd with the rights of a client.
 */
#include "raftd/gateway_common/upstream.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/wire.h"

static void
upstream_free(struct upstream *u)
{
	struct process *d = u->process;

	TAILQ_REMOVE(&d->upstreams, u, link);
	d->upstream_count--;
	if (d->service->free_state != NULL)
		d->service->free_state(u);
	client_free(u->client);
	client_set_free(u->set);
	free(u->who);
	free(u);
}

void
upstream_free_idle(struct process *d)
{
	struct upstream *u, *next;

	for (u = TAILQ_FIRST(&d->upstreams);
	     u != NULL && d->upstream_count > UPSTREAM_IDLE_MAX; u = next) {
		next = TAILQ_NEXT(u, link);
		if (u->refs == 0 && client_pending(u->client) == 0 &&
		    (d->service->is_used == NULL || !d->service->is_used(u)))
			upstream_free(u);
	}
}

struct upstream *
upstream_get(struct process *d, const char *who, const char *group)
{
	const struct client_config config = {.endpoints = d->socket,
	    .group = group,
	    .who = who != NULL ? who : WIRE_SERVER};
	struct errtext et;
	struct upstream *u;

	TAILQ_FOREACH (u, &d->upstreams, link)
		if (strcmp(u->group, group) == 0 &&
		    (who == NULL
			    ? u->who == NULL
			    : u->who != NULL && strcmp(u->who, who) == 0)) {
			u->refs++;
			return u;
		}
	u = calloc(1, sizeof(*u));
	if (u == NULL)
		return NULL;
	u->process = d;
	u->refs = 1;
	LIST_INIT(&u->feeds);
	(void)snprintf(u->group, sizeof(u->group), "%s", group);
	if (who != NULL)
		u->who = strdup(who);
	if ((who == NULL || u->who != NULL) &&
	    client_set_new(d->base, &config, &u->set, &et) == 0)
		u->client = client_new(u->set, 0);
	if (u->client == NULL) {
		client_set_free(u->set);
		free(u->who);
		free(u);
		return NULL;
	}
	TAILQ_INSERT_TAIL(&d->upstreams, u, link);
	d->upstream_count++;
	return u;
}

void
upstream_release(struct upstream *u)
{
	if (u != NULL)
		u->refs--;
}

void
upstream_free_all(struct process *d)
{
	while (!TAILQ_EMPTY(&d->upstreams))
		upstream_free(TAILQ_FIRST(&d->upstreams));
}
