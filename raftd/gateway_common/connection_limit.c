/*
 * connection_limit.c - decide which client to drop when connections run out.
 */
#include "raftd/gateway_common/connection_limit.h"

#include <stdio.h>

#include "raftctl/lib/base/shares/share.h"
#include "raftctl/lib/base/shares/user_counts.h"
#include "raftd/gateway_common/connection.h"

#define WARNING_INTERVAL_NS (60000 * TIMER_MS)

static void
count_refusal(struct process *d)
{
	const struct user_count *largest;
	char text[USERS_NAME_MAX + 160];

	d->refused++;
	if (process_now(d) < d->refusal_warning_ns ||
	    (largest = users_largest(&d->origins)) == NULL)
		return;
	d->refusal_warning_ns = process_now(d) + WARNING_INTERVAL_NS;
	(void)snprintf(text, sizeof(text),
	    "too many connections: the limit is %u (setting connections, or "
	    "the limit on open files), and %s has %u",
	    d->connections_max, largest->address, largest->count);
	d->env->warn(d, text);
}

/* Return the connection that a client from `origin` replaces, or NULL. */
static struct conn *
choose(struct process *d, const char *origin)
{
	const uint64_t id = share_user_id("", origin);
	const uint32_t own = users_count(&d->origins, id);
	const struct user_count *loser =
	    eviction_find_loser(&d->origins, origin);
	struct eviction_candidate stranger = {}, lost = {}, idle = {};
	uint32_t strangers = 0;
	struct conn *c;
	bool is_idle;

	TAILQ_FOREACH (c, &d->conns, link) {
		if (c->is_dead)
			continue;
		/* A request does not protect a client without a login. */
		if (c->needs_login && !c->has_login) {
			strangers++;
			eviction_keep_less_used(
			    &stranger, c, c->active_ns, false);
		}
		is_idle = c->protocol == NULL || c->protocol->is_idle(c);
		if (c->origin == loser)
			eviction_keep_less_used(
			    &lost, c, c->active_ns, is_idle);
		if (is_idle && (c->origin->id == id || c->origin->count > own))
			eviction_keep_less_used(&idle, c, c->active_ns, true);
	}
	if (strangers > d->connections_max / 4)
		return stranger.conn;
	return lost.conn != NULL ? lost.conn : idle.conn;
}

bool
conn_make_room(struct process *d, const char *origin)
{
	uint32_t live = d->connections;
	struct conn *c;

	/* A dead connection is freed at the end of the turn. */
	if (live >= d->connections_max)
		TAILQ_FOREACH (c, &d->conns, link)
			live -= c->is_dead;
	if (live < d->connections_max)
		return true;
	count_refusal(d);
	c = choose(d, origin);
	if (c != NULL)
		conn_abort(c);
	return c != NULL;
}
