/*
 * dials.c - connect to the members of a group by their addresses.
 */
#include "tests/sim/admin/machines/dials.h"

#include "tests/sim/admin/machines/processes.h"
#include "tests/sim/sim_network.h"

#define BACKOFF_MIN_NS (20 * SIM_MS)

unsigned
dials_read_address(const char *text)
{
	return (unsigned)strtoul(text + strcspn(text, "0123456789"), NULL, 10);
}

int
dials_find_node(const struct admin *a, unsigned address)
{
	int found = -1;

	/* A former server that starts again wins its address. */
	FOR_EACH_NODE (n, a->used | a->former | a->neighbours)
		if (a->node[n].address == address &&
		    server_is_up(admin_server(a, KEY_GROUP, n)) &&
		    (found < 0 || (a->former & NODE_BIT(n))))
			found = (int)n;
	return found;
}

static void
dial_soon(struct dialer *d)
{
	struct world *w = d->alarm.world;

	alarm_set(&d->alarm,
	    w->now + 1 + prng_exp(&w->prng, 2 * w->conf.delay_us * SIM_US));
}

/* Return the process that answers a hello on a node, or NULL. */
static struct server *
find_receiver(struct admin *a, const struct server *from, unsigned node,
    uint64_t id, bool seeks)
{
	struct server *to = admin_server(a, KEY_GROUP, node);
	struct host_hello hello;

	if (from->sim->group != KEY_GROUP && to->fatal == 0) {
		host_hello_fill(from->host, id, &hello);
		hello.seeks = seeks;
		server_wake(to);
		if (a->node[node].cluster != a->node[from->number].cluster)
			mark(MARK_ADMIN_NEIGHBOUR_MET);
		if (local_groups_start_for_peer(
			a->machines->machine[node].groups, &hello)) {
			to = from->sim->server[node];
			process_read_channel(process_of(to));
		}
	}
	return server_is_up(to) && !to->stopping && to->fatal == 0 ? to : NULL;
}

static struct dial *
find_dial(struct dialer *d, uint64_t id)
{
	for (unsigned i = 0; i < d->count; i++)
		if (d->dial[i].to.id == id)
			return &d->dial[i];
	return NULL;
}

/* Return true if the link is up. */
static bool
try_dial(struct admin *a, struct server *s, struct dial *d)
{
	const bool seeks = d->to.other[0] != '\0' && d->attempts++ % 2 == 1;
	const int node = dials_find_node(
	    a, dials_read_address(seeks ? d->to.other : d->to.address));
	struct server *to = NULL;
	struct dial *back;

	if (node >= 0 && (a->node[s->number].cut & NODE_BIT(node)) == 0)
		to = find_receiver(a, s, (unsigned)node, d->to.id, seeks);
	if (to == NULL) {
		host_link_failed(s->host, d->to.id, false, WIRE_REASON_NONE,
		    "Connection refused");
		server_wake(s);
		return false;
	}
	if (!net_connect(s, to, d->to.id, seeks)) {
		d->backoff_ns = a->world.conf.election_us * SIM_US / 4;
		return false;
	}
	back = find_dial(&process_of(to)->dialer, s->id);
	if (back != NULL && back->next_ns != 0) {
		back->next_ns = 0;
		dial_soon(&process_of(to)->dialer);
	}
	return true;
}

static void
dial_cb(void *dialer)
{
	struct dialer *all = dialer;
	struct server *s = all->server;
	struct admin *a = s->sim->owner.ctx;
	struct world *w = &a->world;
	const uint64_t most_ns = w->conf.election_us * SIM_US / 4;
	uint64_t next_ns = UINT64_MAX;

	for (struct dial *d = all->dial; d < all->dial + all->count; d++) {
		if (!server_is_up(s) || s->fatal != 0)
			return;
		if (net_backlog(s->sim, s->number, d->to.id) != SIZE_MAX)
			continue;
		if (d->next_ns <= w->now) {
			if (try_dial(a, s, d)) {
				d->next_ns = d->backoff_ns = 0;
				continue;
			}
			d->backoff_ns = 2 * d->backoff_ns + BACKOFF_MIN_NS;
			if (d->backoff_ns > most_ns)
				d->backoff_ns = most_ns;
			d->next_ns = w->now + d->backoff_ns / 2 +
				     prng_below(&w->prng, d->backoff_ns);
		}
		if (d->next_ns < next_ns)
			next_ns = d->next_ns;
	}
	if (next_ns != UINT64_MAX)
		alarm_set(&all->alarm, next_ns);
}

void
dialer_init(struct dialer *d, struct server *s)
{
	struct admin *a = s->sim->owner.ctx;

	d->server = s;
	alarm_init(&d->alarm, &a->world, NULL, dial_cb, d);
}

void
dialer_reset(struct dialer *d)
{
	d->count = 0;
	alarm_stop(&d->alarm);
}

void
dialer_set_members(
    struct dialer *d, const struct host_member *m, unsigned count)
{
	struct dialer old = *d;

	d->count = 0;
	for (unsigned i = 0; i < count; i++) {
		const struct dial *was = find_dial(&old, m[i].id);
		struct dial *now = &d->dial[d->count++];

		*now = was != NULL ? *was : (struct dial){.next_ns = 0};
		now->to = m[i];
	}
	for (unsigned i = 0; i < old.count; i++)
		if (find_dial(d, old.dial[i].to.id) == NULL)
			net_disconnect(d->server, old.dial[i].to.id);
	dial_soon(d);
}

void
dials_link_down_cb(void *admin, struct server *s)
{
	(void)admin;
	dial_soon(&process_of(s)->dialer);
}
