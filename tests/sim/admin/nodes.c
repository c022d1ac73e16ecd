/*
 * nodes.c - machines, their volumes and their cables.
 */
#include "tests/sim/admin/nodes.h"

#include <dirent.h>
#include <inttypes.h>
#include <stdio.h>

#include "raftctl/lib/wire/feature_level.h"
#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/machines/processes.h"
#include "tests/sim/admin/sockets.h"
#include "tests/sim/sim_network.h"

#define WATCH_NS (500 * SIM_MS)

static void
configure_first(const struct admin *a, unsigned node, struct host_options *o)
{
	const struct node *own = &a->node[node];
	/* With `init`, all servers have the same list. */
	const uint32_t unlisted = admin_uses_init(a) ? 0 : NODE_BIT(node);

	o->places_groups = true;
	o->bootstrap_count = own->joins ? 0 : own->first_count;
	for (unsigned i = 0; i < o->bootstrap_count; i++) {
		o->bootstrap[i] = (struct host_member){.id = i + 1};
		snprintf(o->bootstrap[i].address, HOST_ADDR_MAX, PEER_ADDRESS,
		    own->first_address + i);
	}
	o->join_count = 0;
	FOR_EACH_NODE (n, own->joins ? a->used & ~unlisted : 0)
		snprintf(o->join[o->join_count++], HOST_ADDR_MAX, PEER_ADDRESS,
		    a->node[n].address);
}

void
nodes_configure_cb(void *ctx, const struct server *s, struct host_options *o)
{
	const struct admin *a = ctx;
	const struct node *own = &a->node[s->number];

	o->level_max = own->is_upgraded ? FSM_LEVEL_LAST : FSM_LEVEL_FLOOR;
	o->in_sync_entries = a->world.conf.in_sync_entries;
	o->rebuild_ns = a->world.conf.rebuild_ms * SIM_MS;
	o->kafka[0] = o->gateway[0] = '\0';
	snprintf(o->address, sizeof(o->address), PEER_ADDRESS, own->address);
	snprintf(o->client[0], sizeof(o->client[0]), SOCKET_PATH, own->address);
	if (s->sim->group == KEY_GROUP)
		configure_first(a, s->number, o);
	else
		process_configure(process_of(s), o);
}

/* ---- switches ------------------------------------------------------------ */

bool
node_is_halted(const struct admin *a, unsigned node)
{
	FOR_EACH_SLOT (slot, a)
		if (process_at(a, slot, node)->is_halted)
			return true;
	return admin_server(a, KEY_GROUP, node)->state == SERVER_HALTED;
}

unsigned
node_set_up(struct admin *a, unsigned cluster, uint64_t id, unsigned address)
{
	const unsigned node =
	    (unsigned)__builtin_ctz(~(a->used | a->former | a->neighbours));

	if (node >= a->world.nodes)
		abort();
	admin_log(a, "n%u is server %" PRIu64 " at " PEER_ADDRESS, node + 1, id,
	    address);
	a->node[node] = (struct node){.id = id,
	    .address = address,
	    .cluster = cluster,
	    .is_upgraded = true,
	    .joins = true,
	    .cut = a->node[node].cut};
	admin_server(a, KEY_GROUP, node)->id = id;
	node_set_cut(a, node, false);
	FOR_EACH_SLOT (slot, a) {
		struct server *s = admin_slot_server(a, slot, node);

		simdisk_heal(s->disk);
		s->damaged = s->rot_remains = false;
		s->midwrite = 0;
	}
	return node;
}

void
node_switch_on(struct admin *a, unsigned node)
{
	struct server *s = admin_server(a, KEY_GROUP, node);

	a->node[node].is_on = true;
	a->node[node].down_until = 0;
	s->state = SERVER_DOWN;
	s->leaving = s->removed = false;
	server_start(s);
}

void
node_crash(struct admin *a, unsigned node, bool power)
{
	for (unsigned slot = a->world.groups; slot >= KEY_GROUP; slot--)
		server_crash(admin_slot_server(a, slot, node), power, true);
}

void
node_switch_off(struct admin *a, unsigned node, bool power)
{
	a->node[node].is_on = false;
	for (unsigned slot = a->world.groups; slot >= KEY_GROUP; slot--)
		server_crash(admin_slot_server(a, slot, node), power, power);
	admin_server(a, KEY_GROUP, node)->state = SERVER_GONE;
}

void
node_note_loss(struct admin *a, unsigned node)
{
	if ((a->used & NODE_BIT(node)) == 0)
		return;
	a->loss_ns = a->world.now;
	a->is_changing = true;
	a->group[SOLO_GROUP].is_doomed |=
	    (group_nodes(a, SOLO_GROUP) & NODE_BIT(node)) != 0;
	FOR_EACH_GROUP (g, a)
		a->group[g].intact &= ~NODE_BIT(node);
}

void
node_empty(struct admin *a, unsigned node)
{
	node_note_loss(a, node);
	FOR_EACH_SLOT (slot, a)
		process_remove_directory(process_at(a, slot, node));
}

static void
leave_cluster(struct admin *a, unsigned node)
{
	const uint32_t others = ~NODE_BIT(node);

	admin_log(a, "n%u is given up", node + 1);
	node_switch_off(a, node, true);
	node_note_loss(a, node);
	if (a->used & NODE_BIT(node))
		a->free_address = a->node[node].address;
	a->used &= others;
	a->former &= others;
	a->neighbours &= others;
	a->wanted &= others;
	a->learners &= others;
	a->drained &= others;
}

void
node_retire(struct admin *a, unsigned node)
{
	leave_cluster(a, node);
	node_empty(a, node);
}

void
node_give_up(struct admin *a, unsigned node, struct prng *p)
{
	/* A lone replica could not learn that its group has gone on. */
	if (prng_below(p, 3) == 0 ||
	    (group_nodes(a, SOLO_GROUP) & NODE_BIT(node))) {
		node_retire(a, node);
		return;
	}
	FOR_EACH_NODE (n, a->former)
		node_retire(a, n);
	leave_cluster(a, node);
	a->former = NODE_BIT(node);
}

void
nodes_set_cut(struct admin *a, unsigned node, uint32_t others, bool is_cut)
{
	FOR_EACH_NODE (n, others & ~NODE_BIT(node)) {
		a->node[n].cut &= ~NODE_BIT(node);
		a->node[n].cut |= is_cut ? NODE_BIT(node) : 0;
		a->node[node].cut &= ~NODE_BIT(n);
		a->node[node].cut |= is_cut ? NODE_BIT(n) : 0;
		FOR_EACH_SLOT (slot, a) {
			net_cut(a->world.group[slot], n, node, is_cut);
			net_cut(a->world.group[slot], node, n, is_cut);
		}
	}
}

void
node_set_cut(struct admin *a, unsigned node, bool is_cut)
{
	for (unsigned n = 0; n < a->world.nodes; n++)
		nodes_set_cut(
		    a, node, NODE_BIT(n), is_cut || a->node[n].cut_until != 0);
}

/* ---- directories --------------------------------------------------------- */

const char *
node_directory(const char *top, uint64_t server, uint32_t number)
{
	static char path[64];
	const int len =
	    snprintf(path, sizeof(path), "%s/%" PRIu64, top, server);

	if (number != KEY_GROUP)
		snprintf(path + len, sizeof(path) - (size_t)len,
		    "/groups/%" PRIu32, number);
	return path;
}

void
node_export(struct admin *a, unsigned node, const char *top)
{
	const uint64_t id = a->node[node].id;

	directory_remove(node_directory(top, id, KEY_GROUP));
	FOR_EACH_SLOT (slot, a)
		if (slot == KEY_GROUP ||
		    process_at(a, slot, node)->has_directory)
			directory_export(admin_slot_server(a, slot, node)->disk,
			    node_directory(
				top, id, a->world.group[slot]->group));
}

static void
import_group(struct admin *a, unsigned node, const char *top, uint32_t number)
{
	struct process *p = process_at(a, processes_get_slot(a, number), node);
	struct server *s = p->server;
	struct identity id;

	directory_import(
	    s->disk, node_directory(top, a->node[node].id, number));
	p->has_directory = s->replaced = true;
	if (identity_read(simdisk_disk(s->disk), &id, NULL) == 0)
		s->id = id.id;
}

void
node_import(struct admin *a, unsigned node, const char *top)
{
	struct dirent **entry;
	char path[80];
	int count;

	for (unsigned slot = KEY_GROUP + 1; slot <= a->world.groups; slot++) {
		struct process *p = process_at(a, slot, node);

		simdisk_wipe(p->server->disk);
		p->server->id = 0;
		p->has_directory = p->is_halted = false;
	}
	import_group(a, node, top, KEY_GROUP);
	snprintf(path, sizeof(path), "%s/groups",
	    node_directory(top, a->node[node].id, KEY_GROUP));
	count = scandir(path, &entry, NULL, alphasort);
	for (int i = 0; i < count; i++) {
		const unsigned long number =
		    strtoul(entry[i]->d_name, NULL, 10);

		if (number != 0)
			import_group(a, node, top, (uint32_t)number);
		free(entry[i]);
	}
	if (count >= 0)
		free(entry);
}

unsigned
node_choose(struct prng *p, uint32_t set)
{
	for (uint64_t n = prng_below(p, nodes_count(set)); n > 0; n--)
		set &= set - 1;
	return (unsigned)__builtin_ctz(set);
}

uint32_t
nodes_choose(struct prng *p, uint32_t from, unsigned count)
{
	uint32_t set = 0;

	for (; count > 0; count--)
		set |= NODE_BIT(node_choose(p, from & ~set));
	return set;
}

/* ---- the service manager ------------------------------------------------- */

static void
watch_nodes(struct task *t, void *ctx)
{
	struct admin *a = ctx;

	while (!admin_is_over(a)) {
		task_sleep(t, a->world.now == 0 ? SIM_S : WATCH_NS);
		for (unsigned n = 0; n < a->world.nodes; n++)
			if (a->node[n].is_on && !admin_is_over(a) &&
			    a->world.now >= a->node[n].down_until)
				server_start(admin_server(a, KEY_GROUP, n));
	}
}

void
nodes_start(struct admin *a)
{
	struct world *w = &a->world;

	a->cluster = NEIGHBOUR + 1;
	a->size = a->last_address = (unsigned)w->conf.servers;
	a->last_id = a->size;
	for (unsigned i = 0; i < a->size; i++) {
		struct node *n =
		    &a->node[node_set_up(a, a->cluster, i + 1, i + 1)];

		a->used |= NODE_BIT(i);
		n->first_address = 1;
		n->first_count = a->size;
		n->is_on = true;
		n->joins = admin_uses_init(a);
		n->is_upgraded = w->conf.old_release == 0;
	}
	a->wanted = a->used;
	task_start(w, "service manager", watch_nodes, a);
}
