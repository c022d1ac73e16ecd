/*
 * connection_limit.c - decide which client to drop when connections run out.
 */
#include "raftd/gateway_common/connection_limit.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/user_connections.h"
#include "raftd/gateway_common/connection.h"

#define WARNING_INTERVAL_NS (60000 * TIMER_MS)

/* The least recently used connection of each kind that could make room. */
struct candidates {
	struct conn *stranger, *of_largest, *idle;
	uint32_t live, strangers;
};

static bool
is_idle(const struct conn *c)
{
	return c->protocol == NULL || c->protocol->is_idle(c);
}

static void
keep_older(struct conn **oldest, struct conn *c)
{
	if (*oldest == NULL || c->active_ns < (*oldest)->active_ns)
		*oldest = c;
}

static void
keep_less_used(struct conn **least, struct conn *c)
{
	if (*least == NULL || is_idle(c) == is_idle(*least))
		keep_older(least, c);
	else if (is_idle(c))
		*least = c;
}

static struct candidates
find_candidates(const struct process *d, const char *origin)
{
	const uint32_t count = users_count(d->origins, origin);
	const struct user *largest = users_largest(d->origins, count + 1);
	struct candidates found = {.live = 0};
	struct conn *c;

	TAILQ_FOREACH (c, &d->conns, link) {
		if (c->is_dead)
			continue;
		found.live++;
		if (c->needs_login && !c->has_login) {
			found.strangers++;
			keep_older(&found.stranger, c);
		}
		if (c->origin == largest)
			keep_less_used(&found.of_largest, c);
		else if (is_idle(c) &&
			 (users_get_count(c->origin) > count ||
			     strcmp(conn_get_origin(c), origin) == 0))
			keep_older(&found.idle, c);
	}
	return found;
}

static void
count_refusal(struct process *d)
{
	const struct user *largest;
	char text[USERS_NAME_MAX + 160];

	d->refused++;
	if (process_now(d) < d->refusal_warning_ns ||
	    (largest = users_largest(d->origins, 0)) == NULL)
		return;
	d->refusal_warning_ns = process_now(d) + WARNING_INTERVAL_NS;
	(void)snprintf(text, sizeof(text),
	    "too many connections: the limit is %u (setting connections, or "
	    "the limit on open files), and %s has %u",
	    d->connections_max, users_get_name(largest),
	    users_get_count(largest));
	d->env->warn(d, text);
}

bool
conn_make_room(struct process *d, const char *origin)
{
	struct candidates found;
	struct conn *c;

	if (d->connections < d->connections_max)
		return true;
	found = find_candidates(d, origin);
	if (found.live < d->connections_max)
		return true;
	if (found.strangers > d->connections_max / 4)
		c = found.stranger;
	else
		c = found.of_largest != NULL ? found.of_largest : found.idle;
	/* One client beyond the limit is admitted without a replacement. */
	if (c == NULL && found.live == d->connections_max)
		return true;
	count_refusal(d);
	if (c != NULL)
		conn_abort(c);
	return c != NULL;
}
