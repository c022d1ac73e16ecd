/*
 * processes.c - the processes of a server, and their directories.
 */
#include "tests/sim/admin/machines/processes.h"

#include <errno.h>
#include <stdio.h>

#include "raftd/server/children/held_clients.h"
#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/machines/routes.h"
#include "tests/sim/admin/volumes.h"
#include "tests/sim/sim_network.h"

#define CHANNEL_NS (400 * SIM_US) /* longest delay of a message */
#define KILLED (-1)

struct message {
	STAILQ_ENTRY(message) entry;
	enum fdpass_kind kind;
	size_t len;
	uint8_t data[];
};

static bool
is_first(const struct process *p)
{
	return p->server->sim->group == KEY_GROUP;
}

static struct machine *
machine_of(const struct process *p)
{
	return &p->admin->machines->machine[p->server->number];
}

static struct server *
first_server(const struct machine *m)
{
	return admin_slot_server(m->admin, KEY_GROUP, m->node);
}

static void
set_soon(struct process *p, struct alarm *alarm)
{
	struct world *w = &p->admin->world;

	alarm_set(alarm, w->now + prng_below(&w->prng, CHANNEL_NS));
}

/* ---- directories --------------------------------------------------------- */

/* Erase the files of a replica, and reset its state in the model. */
static void
empty_directory(struct process *p)
{
	struct admin *a = p->admin;
	struct server *s = p->server;
	const unsigned slot = admin_slot_of(a, s);
	struct replica *r = &a->node[s->number].replica[slot];

	simdisk_wipe(s->disk);
	s->replaced = true;
	p->is_halted = false;
	if (!is_first(p))
		s->id = 0;
	/* A new replica knows from its start that it is incomplete. */
	*r = (struct replica){.known_ns = 0, .turn_ns = r->turn_ns};
	FOR_EACH_GROUP (g, a)
		if (a->group[g].slot == slot)
			a->group[g].intact &= ~NODE_BIT(s->number);
}

void
process_remove_directory(struct process *p)
{
	empty_directory(p);
	p->has_directory = false;
}

/* Delete all files except REPLICA_LEFT.  That needs no free space. */
static void
clear_cb(void *ctx, uint64_t member)
{
	struct process *p = ctx;
	struct simdisk *disk = p->server->disk;
	const uint64_t space = simdisk_free_space(disk);
	struct mp_buf left = {0};
	const bool has_left = file_load(disk, REPLICA_LEFT, &left);

	(void)member;
	empty_directory(p);
	simdisk_limit_space(disk, UINT64_MAX);
	if (has_left && disk_replace(simdisk_disk(disk), REPLICA_LEFT,
			    left.data, left.len) < 0)
		abort();
	if (p->admin->node[p->server->number].full_until != 0)
		simdisk_limit_space(disk, space);
	mp_buf_release(&left);
	p->has_directory = has_left || member == 0;
}

/* Delete the files after an orderly stop, as raftd/server/start.c does. */
static void
erase_files(struct process *p)
{
	const struct server *s = p->server;
	struct disk *disk = simdisk_disk(s->disk);

	if (p->is_group_removed)
		process_remove_directory(p);
	else if (s->removed ? replica_record_removal(disk, s->id) == 0
			    : p->is_unneeded)
		clear_cb(p, s->id);
}

/* ---- the process of a group ---------------------------------------------- */

static void
clear_channel(struct process *p)
{
	struct message *m;

	while ((m = STAILQ_FIRST(&p->channel)) != NULL) {
		STAILQ_REMOVE_HEAD(&p->channel, entry);
		free(m);
	}
}

static void
handle_message(struct process *p, const struct message *m)
{
	if (m->kind == FDPASS_LEVEL) {
		memcpy(&p->setup.level, m->data, m->len);
	} else if (m->kind == FDPASS_NOTICE) {
		memcpy(&p->notice, m->data, m->len);
		host_handle_notice(p->server->host, &p->notice);
	} else if (m->kind == FDPASS_REMOVE) {
		p->is_group_removed = true;
		server_stop(p->server);
	}
	server_wake(p->server);
}

void
process_read_channel(struct process *p)
{
	const struct message *m;

	if (!server_is_up(p->server))
		return;
	STAILQ_FOREACH (m, &p->channel, entry)
		handle_message(p, m);
	clear_channel(p);
}

static void
delivery_cb(void *process)
{
	process_read_channel(process);
}

static void
exit_process(struct process *p, int status)
{
	p->server->state = SERVER_GONE;
	p->status = status;
	p->is_halted = status == EXIT_DATA;
	clear_channel(p);
	set_soon(p, &p->exit);
}

/* Stop counting a replica without an identity, unless a fault harmed it. */
static void
forget_unstarted(struct process *p)
{
	struct server *s = p->server;
	const struct node *n = &p->admin->node[s->number];

	if (!n->replica[admin_slot_of(p->admin, s)].is_harmed)
		s->id = 0;
}

static void
exit_cb(void *process)
{
	struct process *p = process;
	const struct machine *m = machine_of(p);
	struct sim *sim = p->server->sim;

	sim_log(sim, "s%u exits with %d", m->node + 1, p->status);
	if (p->status != EXIT_OK &&
	    disk_is_missing(simdisk_disk(p->server->disk), REPLICA_IDENTITY))
		forget_unstarted(p);
	p->is_running = false;
	clear_channel(p);
	local_groups_handle_exit(m->groups, sim->group, p->status);
	server_wake(first_server(m));
}

static void
timer_cb(void *process)
{
	server_wake(((struct process *)process)->server);
}

/* Do what group_process_begin() does. */
static void
begin_process(struct process *p)
{
	struct server *s = p->server;
	const struct replica_files files = {simdisk_disk(s->disk), clear_cb, p};
	struct errtext et = {""};
	int status = EXIT_OK;

	p->has_directory = true;
	if (p->setup.record.removed)
		process_remove_directory(p);
	else
		status = replica_prepare(&files, &p->setup, &p->start, &et);
	if (status >= 0) {
		sim_log(s->sim, "s%u does not start: %s", s->number + 1,
		    status == EXIT_OK ? "nothing to serve" : et.text);
		forget_unstarted(p);
		exit_process(p, status);
		return;
	}
	s->id = p->start.id;
	s->replaced |= p->start.join[0] != '\0';
	s->leaving = s->removed = false;
	s->state = SERVER_DOWN;
	server_start(s);
}

void
process_configure(const struct process *p, struct host_options *o)
{
	const struct replica_start *start = &p->start;

	o->streams = p->setup.record.streams;
	o->server = p->setup.server;
	o->server_cluster = p->setup.server_cluster;
	memcpy(o->moved, p->setup.moved, sizeof(o->moved));
	o->moved_count = p->setup.moved_count;
	o->born = start->born;
	o->former_rev = start->former_rev;
	o->cluster = start->cluster[0] != '\0' ? start->cluster : NULL;
	memcpy(o->bootstrap, start->bootstrap, sizeof(o->bootstrap));
	o->bootstrap_count = start->bootstrap_count;
	memcpy(o->join[0], start->join, sizeof(o->join[0]));
	o->join_count = start->join[0] != '\0';
}

/* ---- slots --------------------------------------------------------------- */

static void
init_slot(struct admin *a, unsigned slot)
{
	struct world *w = &a->world;

	a->machines->process[slot] =
	    nonnull(calloc(SIM_SERVERS_MAX, sizeof(struct process)));
	for (unsigned n = 0; n < w->nodes; n++) {
		struct process *p = process_at(a, slot, n);

		p->admin = a;
		p->server = admin_slot_server(a, slot, n);
		p->server->id = 0;
		volume_attach(a, n, p->server->disk);
		STAILQ_INIT(&p->channel);
		alarm_init(&p->delivery, w, NULL, delivery_cb, p);
		alarm_init(&p->exit, w, NULL, exit_cb, p);
		alarm_init(&p->timer, w, NULL, timer_cb, p);
		dialer_init(&p->dialer, p->server);
		FOR_EACH_NODE (other, a->node[n].cut)
			net_cut(w->group[slot], n, other, true);
	}
}

static bool
is_slot_used(const struct admin *a, unsigned slot)
{
	FOR_EACH_GROUP (g, a)
		if (a->group[g].slot == slot)
			return true;
	for (unsigned n = 0; n < a->world.nodes; n++)
		if (process_at(a, slot, n)->has_directory ||
		    process_at(a, slot, n)->is_running)
			return true;
	return false;
}

unsigned
processes_find_slot(const struct admin *a, uint32_t number)
{
	FOR_EACH_SLOT (slot, a)
		if (a->world.group[slot]->group == number)
			return slot;
	return 0;
}

unsigned
processes_get_slot(struct admin *a, uint32_t number)
{
	struct world *w = &a->world;
	unsigned slot = processes_find_slot(a, number);

	if (slot != 0)
		return slot;
	for (slot = KEY_GROUP + 1; slot <= w->groups && is_slot_used(a, slot);)
		slot++;
	if (slot > w->groups)
		init_slot(a, world_add_group(w));
	w->group[slot]->group = number;
	w->group[slot]->conf.streams = number == STREAM_GROUP;
	return slot;
}

/* ---- struct local_env ---------------------------------------------------- */

/* Return the process of a group, or NULL if it has never had one. */
static struct process *
find_process(const struct machine *m, uint32_t group)
{
	const unsigned slot = processes_find_slot(m->admin, group);

	return slot != 0 ? process_at(m->admin, slot, m->node) : NULL;
}

static struct host_time
now_cb(void *machine)
{
	return server_time(first_server(machine));
}

static void
log_cb(void *machine, enum host_log_level level, const char *fields)
{
	const struct machine *m = machine;

	admin_log(m->admin, "s%u log%d %s", m->node + 1, level, fields);
}

static int
open_directory_cb(void *machine, uint32_t group, struct disk *disk)
{
	const struct process *p = find_process(machine, group);

	if (p == NULL || !p->has_directory)
		return -ENOENT;
	*disk = *simdisk_disk(p->server->disk);
	return 0;
}

static void
close_directory_cb(void *machine, struct disk *disk)
{
	(void)machine;
	(void)disk;
}

static bool
has_file_cb(void *machine, uint32_t group, const char *name)
{
	struct disk disk;

	return open_directory_cb(machine, group, &disk) == 0 &&
	       (name[0] == '\0' || !disk_is_missing(&disk, name));
}

static int
set_aside_cb(void *machine, uint32_t group, uint64_t member)
{
	(void)member;
	process_remove_directory(find_process(machine, group));
	return 0;
}

static int
start_cb(void *machine, const struct group_setup *setup)
{
	const struct machine *m = machine;
	struct process *p = process_at(
	    m->admin, processes_get_slot(m->admin, setup->group), m->node);

	p->setup = *setup;
	memset(&p->notice, 0, sizeof(p->notice));
	p->is_running = true;
	p->is_group_removed = false;
	begin_process(p);
	return 0;
}

static void
stop_cb(void *machine, uint32_t group)
{
	struct process *p = find_process(machine, group);

	if (p->server->state == SERVER_DOWN)
		exit_process(p, EXIT_OK);
	server_stop(p->server);
}

static int
send_cb(void *machine, uint32_t group, enum fdpass_kind kind, const void *data,
    size_t len)
{
	struct process *p = find_process(machine, group);
	struct message *m;

	if (p->server->state == SERVER_GONE)
		return -EPIPE;
	m = nonnull(malloc(sizeof(*m) + len));
	m->kind = kind;
	m->len = len;
	memcpy(m->data, data, len);
	if (STAILQ_EMPTY(&p->channel))
		set_soon(p, &p->delivery);
	STAILQ_INSERT_TAIL(&p->channel, m, entry);
	return 0;
}

static bool
has_room_cb(void *machine, uint32_t group)
{
	(void)machine;
	(void)group;
	return true;
}

static int
pass_client_cb(void *machine, uint32_t group, void *route)
{
	struct process *p = find_process(machine, group);

	if (!server_is_up(p->server))
		return -EPIPE;
	process_read_channel(p);
	route_pass(route, p->server);
	return 0;
}

static void
open_groups(struct machine *m)
{
	const struct local_env env = {.ctx = m,
	    .now = now_cb,
	    .log = log_cb,
	    .has_file = has_file_cb,
	    .open_directory = open_directory_cb,
	    .close_directory = close_directory_cb,
	    .set_aside = set_aside_cb,
	    .start = start_cb,
	    .stop = stop_cb,
	    .send = send_cb,
	    .has_room = has_room_cb,
	    .pass_client = pass_client_cb,
	    .take_back = route_take_back_cb,
	    .free_client = route_release_cb};
	const struct admin *a = m->admin;

	m->groups = nonnull(local_groups_new(
	    first_server(m)->host, &env, a->world.conf.election_us * SIM_US));
	local_groups_set_spare_fds(m->groups, HELD_CLIENTS_MAX);
	FOR_EACH_SLOT (slot, a) {
		const uint32_t group = a->world.group[slot]->group;

		if (slot != KEY_GROUP &&
		    !has_file_cb(m, group, REPLICA_IDENTITY))
			forget_unstarted(process_at(a, slot, m->node));
		local_groups_add_directory(m->groups, group);
	}
	local_groups_read_registry(m->groups);
}

/* The processes of the other groups die with the first one. */
static void
close_groups(struct machine *m)
{
	for (unsigned slot = KEY_GROUP + 1; slot <= m->admin->world.groups;
	     slot++) {
		struct process *p = process_at(m->admin, slot, m->node);

		server_crash(p->server, false, false);
		p->server->state = SERVER_GONE;
		p->is_running = false;
		alarm_stop(&p->exit);
		clear_channel(p);
	}
	local_groups_free(m->groups);
	m->groups = NULL;
}

/* ---- struct host_env ----------------------------------------------------- */

static void
client_send_cb(void *server, uint64_t client, const struct host_reply *reply)
{
	struct local_groups *groups = machine_of(process_of(server))->groups;

	if (client != HELD_CLIENT_ID)
		server_send_reply(server, client, reply);
	else if (groups != NULL)
		local_groups_handle_reply(groups, reply);
}

static void
peers_changed_cb(void *server, const struct host_member *m, unsigned count)
{
	dialer_set_members(&process_of(server)->dialer, m, count);
}

static uint32_t
first_group_level_cb(void *server)
{
	return process_of(server)->setup.level;
}

static void
report_replicas_cb(void *server, const struct replica_set *set)
{
	struct server *first = first_server(machine_of(process_of(server)));

	if (!server_is_up(first))
		return;
	host_handle_report(first->host, set);
	server_wake(first);
}

void
processes_change_env_cb(void *admin, struct host_env *env)
{
	struct process *p = process_of(env->ctx);

	(void)admin;
	p->restarts = p->is_unneeded = false;
	dialer_reset(&p->dialer);
	env->client_send = client_send_cb;
	env->peers_changed = peers_changed_cb;
	env->report_replicas = report_replicas_cb;
	env->first_group_level = is_first(p) ? NULL : first_group_level_cb;
	if (!is_first(p))
		env->traffic = NULL;
}

/* ---- starts, turns and ends ---------------------------------------------- */

/* If a successor inherits a member, its former directory is an old copy. */
static void
outdate_predecessor(struct admin *a, const struct server *s)
{
	if ((a->used & NODE_BIT(s->number)) == 0)
		return;
	FOR_EACH_NODE (n, a->former)
		s->sim->server[n]->replaced |= s->sim->server[n]->id == s->id;
}

void
processes_started_cb(void *admin, struct server *s)
{
	struct process *p = process_of(s);

	if (is_first(p)) {
		if (server_is_up(s))
			open_groups(machine_of(p));
	} else if (server_is_up(s)) {
		p->is_halted = false;
		outdate_predecessor(admin, s);
		host_handle_notice(s->host, &p->notice);
		set_soon(p, &p->delivery);
	} else if (s->state != SERVER_GONE) {
		exit_process(
		    p, s->state == SERVER_HALTED ? EXIT_DATA : EXIT_IO);
	}
}

void
processes_down_cb(void *admin, const struct server *s)
{
	struct admin *a = admin;
	struct process *p = process_of(s);

	raftd_service_close_all(&a->world, s);
	dialer_reset(&p->dialer);
	if (is_first(p)) {
		close_groups(machine_of(p));
	} else if (s->has_stopped) {
		erase_files(p);
		exit_process(p, EXIT_OK);
	} else if (!p->restarts || s->fatal != 0) {
		exit_process(p, s->fatal != 0 ? s->fatal : KILLED);
	}
}

void
processes_stop(struct admin *a, unsigned node)
{
	struct machine *m = &a->machines->machine[node];

	if (m->groups == NULL || first_server(m)->stopping)
		return;
	local_groups_stop(m->groups);
	server_stop(first_server(m));
}

/* Return the next deadline (mono_ns). */
static uint64_t
end_first_turn(struct machine *m)
{
	struct server *s = first_server(m);
	const struct local_group *g;
	uint64_t next_ns;

	if (host_removed(s->host) && local_groups_count(m->groups) == 1) {
		s->leaving = true;
		processes_stop(m->admin, m->node);
	}
	next_ns = local_groups_tick(m->groups, server_time(s));
	s->has_children = false;
	for (unsigned i = 0; (g = local_groups_at(m->groups, i)) != NULL; i++)
		s->has_children |= g->is_running;
	return next_ns;
}

/* Return the next deadline (mono_ns). */
static uint64_t
end_other_turn(struct process *p)
{
	struct server *s = p->server;
	const uint64_t unused_ns = host_unused_exit_ns(s->host);

	p->restarts = host_needs_restart(s->host) && !s->stopping;
	p->is_unneeded &= unused_ns != UINT64_MAX;
	if (s->stopping)
		return UINT64_MAX;
	p->is_unneeded = server_time(s).mono_ns >= unused_ns;
	if (p->is_unneeded || host_removed(s->host))
		server_stop(s);
	return unused_ns;
}

void
process_end_turn(struct process *p)
{
	const uint64_t now_ns = server_time(p->server).mono_ns;
	uint64_t next_ns;

	if (p->server->fatal != 0)
		return;
	next_ns =
	    is_first(p) ? end_first_turn(machine_of(p)) : end_other_turn(p);
	if (next_ns != UINT64_MAX)
		alarm_set(
		    &p->timer, p->admin->world.now +
				   (next_ns > now_ns ? next_ns - now_ns : 0));
}

void
processes_start(struct admin *a)
{
	a->machines = nonnull(calloc(1, sizeof(*a->machines)));
	for (unsigned n = 0; n < a->world.nodes; n++)
		a->machines->machine[n] = (struct machine){a, n, NULL};
	init_slot(a, KEY_GROUP);
}

void
processes_end(struct admin *a)
{
	for (unsigned n = 0; n < a->world.nodes; n++) {
		local_groups_free(a->machines->machine[n].groups);
		a->machines->machine[n].groups = NULL;
		FOR_EACH_SLOT (slot, a)
			clear_channel(process_at(a, slot, n));
	}
	routes_free(a);
}

void
processes_release(struct admin *a)
{
	FOR_EACH_SLOT (slot, a)
		free(a->machines->process[slot]);
	free(a->machines);
}
