/*
 * upstream.c - calls to raftd with the rights of a client.
 */
#include "raftd/gateway_common/upstream.h"

#include <stdlib.h>
#include <string.h>

/* Callers for addresses and lanes that need no spare descriptors. */
#define CALLERS_MIN 32
/* Leave most spare descriptors for the users that are admitted. */
#define SPARE_PARTS 4
/* Lane 0 is for fewer open bytes, and each further lane for 16 times more. */
#define FIRST_LANE_BYTES 2048
#define LANE_FACTOR 16

/* ---- callers ------------------------------------------------------------- */

bool
caller_open(
    struct caller *c, struct upstream *u, client_notify_cb *notify, void *ctx)
{
	*c = (struct caller){.upstream = u};
	if (!u->process->env->caller_open(c, notify, ctx)) {
		c->upstream = NULL;
		return false;
	}
	LIST_INSERT_HEAD(&u->process->callers, c, link);
	u->process->caller_count++;
	return true;
}

void
caller_close(struct caller *c)
{
	LIST_REMOVE(c, link);
	c->upstream->process->caller_count--;
	c->upstream->process->env->caller_close(c);
}

int
caller_send(struct caller *c, const struct upstream_call *call)
{
	return c->upstream->process->env->call(c, call);
}

int
upstream_call(struct upstream *u, const char *method, struct mp_span params,
    unsigned flags, uint32_t timeout_ms, client_cb *cb, void *ctx)
{
	return caller_send(&u->lane[0], &(struct upstream_call){method, params,
					    flags, timeout_ms, cb, .ctx = ctx});
}

void
upstream_abandon(struct process *d, void *handle, bool is_certain)
{
	d->env->abandon(handle, is_certain);
}

/* ---- lanes --------------------------------------------------------------- */

static bool
has_descriptors(const struct process *d)
{
	return d->caller_count < CALLERS_MIN + d->spare_fds / SPARE_PARTS;
}

unsigned
upstream_choose_lane(const struct process *d, size_t bytes)
{
	/* Without descriptors, a user gets only one further lane. */
	const unsigned last = has_descriptors(d) ? UPSTREAM_LANES - 1 : 1;
	unsigned lane = 0;

	for (bytes /= FIRST_LANE_BYTES; bytes > 0 && lane < last;
	     bytes /= LANE_FACTOR)
		lane++;
	return lane;
}

struct caller *
upstream_lane(struct upstream *u, unsigned lane)
{
	struct caller *c = &u->lane[lane];
	client_notify_cb *notify = u->process->service->on_notice;

	if (c->upstream != NULL)
		return c;
	if (strcmp(u->who, WIRE_SERVER) != 0)
		notify = NULL;
	return caller_open(c, u, notify, u->process) ? c : NULL;
}

bool
upstream_is_full(const struct upstream *u, unsigned lane)
{
	return u->lane[lane].upstream != NULL &&
	       u->process->env->is_full(&u->lane[lane]);
}

size_t
upstream_pending(const struct upstream *u)
{
	size_t count = 0;

	for (int i = 0; i < UPSTREAM_LANES; i++)
		if (u->lane[i].upstream != NULL)
			count += u->process->env->pending(&u->lane[i]);
	return count;
}

/* ---- upstreams ----------------------------------------------------------- */

static int
compare_upstreams(const struct upstream *a, const struct upstream *b)
{
	int order = strcmp(a->from, b->from);

	if (order == 0)
		order = strcmp(a->group, b->group);
	return order != 0 ? order : strcmp(a->who, b->who);
}

RB_GENERATE_INTERNAL(
    upstream_tree, upstream, node, compare_upstreams, [[maybe_unused]] static)

static void
upstream_free(struct upstream *u)
{
	struct process *d = u->process;

	RB_REMOVE(upstream_tree, &d->upstreams, u);
	d->upstream_count--;
	if (d->service->free_state != NULL)
		d->service->free_state(u);
	for (int i = UPSTREAM_LANES - 1; i >= 0; i--)
		if (u->lane[i].upstream != NULL)
			caller_close(&u->lane[i]);
	free(u);
}

static bool
is_used(const struct upstream *u)
{
	const struct process *d = u->process;

	return u->refs > 0 ||
	       process_now(d) - u->released_ns < UPSTREAM_KEEP_NS ||
	       upstream_pending(u) > 0 ||
	       (d->service->is_used != NULL && d->service->is_used(u));
}

void
upstream_free_idle(struct process *d)
{
	struct upstream *u, *next;

	RB_FOREACH_SAFE (u, upstream_tree, &d->upstreams, next)
		if ((d->upstream_count > UPSTREAM_IDLE_MAX ||
			u->from[0] != '\0') &&
		    !is_used(u))
			upstream_free(u);
}

static struct upstream *
upstream_new(struct process *d, const struct upstream *key)
{
	struct upstream *u =
	    calloc(1, sizeof(*u) + strlen(key->who) + strlen(key->from) +
			  strlen(key->group) + 3);
	char *from, *group;

	if (u == NULL)
		return NULL;
	from = stpcpy(u->text, key->who) + 1;
	group = stpcpy(from, key->from) + 1;
	(void)stpcpy(group, key->group);
	u->process = d;
	u->who = u->text;
	u->from = from;
	u->group = group;
	LIST_INIT(&u->feeds);
	if (upstream_lane(u, 0) == NULL) {
		free(u);
		return NULL;
	}
	(void)RB_INSERT(upstream_tree, &d->upstreams, u);
	d->upstream_count++;
	return u;
}

struct upstream *
upstream_get(
    struct process *d, const char *who, const char *from, const char *group)
{
	struct upstream key = {.who = who, .from = from, .group = group};
	struct upstream *u = RB_FIND(upstream_tree, &d->upstreams, &key);

	if (u == NULL)
		u = upstream_new(d, &key);
	if (u != NULL)
		u->refs++;
	return u;
}

struct upstream *
upstream_of_new_client(struct process *d, const char *who, const char *origin)
{
	struct upstream key = {.who = who, .from = origin, .group = "1"};
	const bool has_own =
	    has_descriptors(d) ||
	    RB_FIND(upstream_tree, &d->upstreams, &key) != NULL;

	return upstream_get(d, who, has_own ? origin : "", "1");
}

void
upstream_release(struct upstream *u)
{
	if (u != NULL && --u->refs == 0)
		u->released_ns = process_now(u->process);
}

void
upstream_free_all(struct process *d)
{
	while (!RB_EMPTY(&d->upstreams))
		upstream_free(RB_ROOT(&d->upstreams));
}
