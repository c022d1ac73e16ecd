/*
 * nodes.c - machines, and the processes of the groups on them.
 */
#include "tests/sim/admin/nodes.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/sockets.h"
#include "tests/sim/sim_network.h"

#define WATCH_NS (500 * SIM_MS)

void
nodes_configure_cb(void *ctx, const struct server *s, struct host_options *o)
{
	const struct admin *a = ctx;
	const bool is_first = s->sim->group == KEY_GROUP;
	/* With `init`, all servers have the same list. */
	const uint32_t unlisted = admin_uses_init(a) ? 0 : NODE_BIT(s->number);

	o->level_max = FSM_LEVEL_LAST;
	if (!a->node[s->number].is_upgraded)
		o->level_max -= (uint32_t)a->world.conf.old_release;
	o->in_sync_entries = a->world.conf.in_sync_entries;
	o->kafka[0] = o->gateway[0] = '\0';
	snprintf(
	    o->client[0], sizeof(o->client[0]), SOCKET_PATH, s->number + 1);
	if (is_first ? !a->is_renewed && !a->node[s->number].joins
		     : s->starts == 1 && s->sim->now < SIM_S)
		return;
	o->bootstrap_count = o->join_count = 0;
	FOR_EACH_NODE (n, a->used & ~a->lost & ~unlisted)
		snprintf(o->join[o->join_count++], sizeof(o->join[0]),
		    "peer%u:1", n + 1);
}

void
nodes_server_down_cb(void *ctx, const struct server *s)
{
	struct admin *a = ctx;

	raftd_service_close_all(&a->world, s);
	if (s->sim->group == KEY_GROUP)
		server_crash(
		    admin_server(a, STREAM_GROUP, s->number), false, false);
}

/* ---- switches ------------------------------------------------------------ */

bool
node_has_replica(const struct admin *a, unsigned node)
{
	return simdisk_memory(admin_server(a, STREAM_GROUP, node)->disk) > 0;
}

bool
node_is_halted(const struct admin *a, unsigned node)
{
	return admin_server(a, KEY_GROUP, node)->state == SERVER_HALTED ||
	       admin_server(a, STREAM_GROUP, node)->state == SERVER_HALTED;
}

void
node_switch_on(struct admin *a, unsigned node)
{
	struct server *s = admin_server(a, KEY_GROUP, node);

	a->used |= NODE_BIT(node);
	a->node[node].is_on = true;
	a->node[node].down_until = 0;
	s->state = SERVER_DOWN;
	s->leaving = s->removed = false;
	server_start(s);
}

void
node_switch_off(struct admin *a, unsigned node, bool power)
{
	a->node[node].is_on = false;
	for (uint32_t g = STREAM_GROUP; g >= KEY_GROUP; g--) {
		struct server *s = admin_server(a, g, node);

		server_crash(s, power, power);
		s->state = SERVER_GONE;
	}
}

void
node_retire(struct admin *a, unsigned node)
{
	node_switch_off(a, node, true);
	a->lost |= NODE_BIT(node);
	a->intact &= ~a->lost;
	a->wanted &= ~a->lost;
	a->wanted_replicas &= ~a->lost;
	node_empty(a, node, KEY_GROUP);
	node_empty(a, node, STREAM_GROUP);
}

void
node_empty(struct admin *a, unsigned node, uint32_t group)
{
	struct server *s = admin_server(a, group, node);

	simdisk_wipe(s->disk);
	s->replaced = true;
	a->intact &= ~NODE_BIT(node);
	/* A new replica knows from its start that it is incomplete. */
	a->node[node].replica[group] = (struct replica){
	    .known_ns = 0, .turn_ns = a->node[node].replica[group].turn_ns};
}

void
node_set_cut(struct admin *a, unsigned node, bool is_cut)
{
	for (uint32_t g = KEY_GROUP; g <= STREAM_GROUP; g++)
		for (unsigned n = 0; n < a->world.nodes; n++) {
			const bool cut = is_cut || a->node[n].cut_until != 0;

			if (n == node)
				continue;
			net_cut(a->world.group[g], n, node, cut);
			net_cut(a->world.group[g], node, n, cut);
		}
}

/* ---- directories --------------------------------------------------------- */

const char *
node_directory(const char *top, unsigned node, uint32_t group)
{
	static char path[64];

	snprintf(path, sizeof(path), "%s/%u%s", top, node + 1,
	    group == KEY_GROUP ? "" : "/groups/2");
	return path;
}

void
node_export(struct admin *a, unsigned node, const char *top)
{
	directory_remove(node_directory(top, node, KEY_GROUP));
	for (uint32_t g = KEY_GROUP; g <= STREAM_GROUP; g++)
		if (g == KEY_GROUP || node_has_replica(a, node))
			directory_export(admin_server(a, g, node)->disk,
			    node_directory(top, node, g));
}

void
node_import(struct admin *a, unsigned node, const char *top)
{
	for (uint32_t g = KEY_GROUP; g <= STREAM_GROUP; g++) {
		struct server *s = admin_server(a, g, node);
		struct identity id;

		directory_import(s->disk, node_directory(top, node, g));
		s->replaced = true;
		if (identity_read(simdisk_disk(s->disk), &id, NULL) == 0)
			s->id = id.id;
	}
}

int
node_of_member(const struct admin *a, uint32_t group, uint64_t id)
{
	const struct server *s = server_by_id(a->world.group[group], id);

	return s != NULL ? (int)s->number : -1;
}

unsigned
node_choose(struct prng *p, uint32_t set)
{
	for (uint64_t n = prng_below(p, (unsigned)__builtin_popcount(set));
	     n > 0; n--)
		set &= set - 1;
	return (unsigned)__builtin_ctz(set);
}

uint32_t
nodes_choose(struct prng *p, uint32_t from, int count)
{
	uint32_t set = 0;

	while (count-- > 0)
		set |= NODE_BIT(node_choose(p, from & ~set));
	return set;
}

/* ---- the process of the stream group ------------------------------------- */

/* Return the highest member ID that a server dials at this node, or 0. */
static uint64_t
find_dialed_id(const struct admin *a, unsigned node)
{
	uint64_t id = 0;

	for (unsigned n = 0; n < a->world.nodes; n++) {
		const struct server *from = admin_server(a, STREAM_GROUP, n);

		if (server_is_up(from) && !net_is_cut(from->sim, n, node) &&
		    from->dials[node] > id)
			id = from->dials[node];
	}
	return id > a->node[node].left_id ? id : 0;
}

static void
start_replica(struct server *s)
{
	s->state = SERVER_DOWN;
	s->leaving = s->removed = false;
	server_start(s);
}

static void
create_replica(struct admin *a, struct server *s, uint64_t id)
{
	sim_log(s->sim, "s%u creates replica %" PRIu64, s->number + 1, id);
	node_empty(a, s->number, STREAM_GROUP);
	s->id = id;
	start_replica(s);
	for (unsigned n = 0; n < a->world.nodes; n++)
		if (server_is_up(admin_server(a, STREAM_GROUP, n)))
			server_update_peers(admin_server(a, STREAM_GROUP, n));
}

static void
watch_replica(struct admin *a, struct server *s)
{
	const unsigned node = s->number;
	uint64_t id;

	if (server_is_up(s)) {
		if (server_time(s).mono_ns < host_unused_exit_ns(s->host))
			return;
		server_crash(s, false, false);
		node_empty(a, node, STREAM_GROUP);
	}
	if (s->removed) {
		a->node[node].left_id = s->id;
		s->removed = false;
		node_empty(a, node, STREAM_GROUP);
	}
	id = find_dialed_id(a, node);
	if (!node_has_replica(a, node))
		s->state = SERVER_GONE;
	if (node_has_replica(a, node) && s->state != SERVER_HALTED)
		start_replica(s);
	else if (id != 0 && (s->state != SERVER_HALTED || id != s->id))
		create_replica(a, s, id);
}

static void
watch_node(struct admin *a, unsigned node)
{
	struct server *first = admin_server(a, KEY_GROUP, node);
	struct server *s = admin_server(a, STREAM_GROUP, node);

	if (server_is_up(first) && !first->stopping)
		watch_replica(a, s);
	else if (first->state == SERVER_DOWN &&
		 a->world.now >= a->node[node].down_until)
		server_start(first);
}

static void
watch_nodes(struct task *t, void *ctx)
{
	struct admin *a = ctx;

	while (!admin_is_over(a)) {
		task_sleep(t, a->world.now == 0 ? SIM_S : WATCH_NS);
		for (unsigned n = 0; n < a->world.nodes; n++)
			if (a->node[n].is_on && !admin_is_over(a))
				watch_node(a, n);
	}
}

void
nodes_start(struct admin *a)
{
	struct world *w = &a->world;

	a->wanted = NODE_BIT(w->conf.servers) - 1;
	a->wanted_replicas = a->used = a->wanted;
	for (unsigned n = 0; n < w->nodes; n++) {
		a->node[n].is_on = n < w->conf.servers;
		a->node[n].joins = admin_uses_init(a);
		a->node[n].is_upgraded = w->conf.old_release == 0;
	}
	task_start(w, "service manager", watch_nodes, a);
}
