/*
 * upstream.c - calls to raftd with the rights of a client.
 */
#include "raftd/gateway_common/upstream.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool
caller_open(
    struct caller *c, struct upstream *u, client_notify_cb *notify, void *ctx)
{
	*c = (struct caller){.upstream = u};
	return u->process->env->caller_open(c, notify, ctx);
}

void
caller_close(struct caller *c)
{
	c->upstream->process->env->caller_close(c);
}

size_t
caller_pending(const struct caller *c)
{
	return c->upstream->process->env->pending(c);
}

bool
caller_abandon(struct caller *c, const void *ctx)
{
	const struct process_env *env = c->upstream->process->env;

	return env->abandon != NULL && env->abandon(c, ctx);
}

int
caller_send(struct caller *c, const struct upstream_call *call)
{
	return c->upstream->process->env->call(c, call);
}

int
caller_call(struct caller *c, const char *method, struct mp_span params,
    unsigned flags, uint32_t timeout_ms, client_cb *cb, void *ctx)
{
	const struct upstream_call call = {.method = method,
	    .params = params,
	    .flags = flags,
	    .timeout_ms = timeout_ms,
	    .cb = cb,
	    .ctx = ctx};

	return caller_send(c, &call);
}

int
upstream_call(struct upstream *u, const char *method, struct mp_span params,
    unsigned flags, uint32_t timeout_ms, client_cb *cb, void *ctx)
{
	return caller_call(
	    &u->caller, method, params, flags, timeout_ms, cb, ctx);
}

static void
upstream_free(struct upstream *u)
{
	struct process *d = u->process;

	TAILQ_REMOVE(&d->upstreams, u, link);
	d->upstream_count--;
	if (d->service->free_state != NULL)
		d->service->free_state(u);
	caller_close(&u->caller);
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
		if (u->refs == 0 && caller_pending(&u->caller) == 0 &&
		    (d->service->is_used == NULL || !d->service->is_used(u)))
			upstream_free(u);
	}
}

struct upstream *
upstream_get(struct process *d, const char *who, const char *group)
{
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
	if ((who != NULL && u->who == NULL) ||
	    !caller_open(&u->caller, u, NULL, NULL)) {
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
