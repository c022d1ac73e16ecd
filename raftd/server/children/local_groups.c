/*
 * local_groups.c - decide which groups run on this server, and what their
 * processes are told.
 */
#include "raftd/server/children/local_groups.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/placement/plan.h"
#include "raftd/server/children/held_clients.h"
#include "raftd/server/children/local_registry.h"
#include "raftwal/directory/registry_note.h"

#define FIELDS_MAX 512 /* of a log line */
/*
 * If a group has never reported its members and is at most this old, this
 * server may start it even though the server has no files for the group.
 *
 * If a group is older than this and existed before this server started, missing
 * files mean data loss.  A younger group may never have had files, because all
 * its members may have stopped before writing any.  The group's creation time
 * comes from one server's clock.  If an old release of raftctl created the
 * group, the time comes from the client's clock.  If that clock was wrong, a
 * young group without files can look old, and then does not start.
 */
#define LOST_MS 600000

struct local_groups {
	struct host *host;
	struct local_env env;
	struct group_setup setup; /* the fields that all groups share */
	/* the address of this server has changed, and another server may have
	 * used the new address before */
	bool has_moved;
	/* Since this server's start, group 1 was empty, or had lost data. */
	bool was_untrusted, was_forgetful;
	/* revision of the store when this process started; UINT64_MAX:
	 * unknown */
	uint64_t start_rev;
	bool is_informed; /* the registry was read at `start_rev` or later */
	struct held_clients *held;
	struct local_group *group[GROUPS_MAX];
	unsigned count;
	/* revision and time of the last read of the registry */
	uint64_t rev, read_ns;
	/* group that find_in_registry() is looking for, or 0 */
	uint32_t lookup_id;
	bool stopping, full;
};

/* ---- groups on this server --------------------------------------------- */

__attribute__((format(printf, 3, 4))) static void
log_group(const struct local_groups *gs, enum host_log_level level,
    const char *fmt, ...)
{
	char fields[FIELDS_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(fields, sizeof(fields), fmt, ap);
	va_end(ap);
	gs->env.log(gs->env.ctx, level, fields);
}

static struct local_group *
find_group(const struct local_groups *gs, uint32_t id)
{
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->group[i]->record.id == id)
			return gs->group[i];
	return NULL;
}

const struct local_group *
local_groups_find(const struct local_groups *gs, const char *text)
{
	uint64_t id;

	if (units_u64(text, &id) == 0)
		return id <= UINT32_MAX ? find_group(gs, (uint32_t)id) : NULL;
	for (unsigned i = 0; i < gs->count; i++)
		if (!local_group_is_removed(gs->group[i]) &&
		    strcmp(gs->group[i]->record.name, text) == 0)
			return gs->group[i];
	return NULL;
}

const struct local_group *
local_groups_at(const struct local_groups *gs, unsigned position)
{
	return position < gs->count ? gs->group[position] : NULL;
}

uint32_t
local_groups_count(const struct local_groups *gs)
{
	uint32_t n = 1;

	for (unsigned i = 0; i < gs->count; i++)
		n += gs->group[i]->is_running || gs->group[i]->wanted;
	return n;
}

static struct local_group *
add_group(struct local_groups *gs, uint32_t id)
{
	struct local_group *p;

	if (gs->count == GROUPS_MAX) {
		if (!gs->full)
			log_group(gs, HOST_ERROR,
			    "event=groups.full group=%u limit=%d "
			    "advice=\"move some groups to other servers\"",
			    id, GROUPS_MAX);
		gs->full = true;
		return NULL;
	}
	p = calloc(1, sizeof(*p));
	if (p == NULL)
		return NULL;
	p->record.id = id;
	gs->group[gs->count++] = p;
	return p;
}

static void
remove_group(struct local_groups *gs, struct local_group *p)
{
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->group[i] == p)
			gs->group[i--] = gs->group[--gs->count];
	free(p);
	gs->full = false;
}

/* ---- directories --------------------------------------------------------- */

static bool
has_file(const struct local_groups *gs, uint32_t id, const char *name)
{
	return gs->env.has_file(gs->env.ctx, id, name);
}

static bool
read_note(
    const struct local_groups *gs, uint32_t id, struct registry_note *note)
{
	struct disk disk;
	bool found;

	if (gs->env.open_directory(gs->env.ctx, id, &disk) < 0)
		return false;
	found = note_read_disk(&disk, note);
	gs->env.close_directory(gs->env.ctx, &disk);
	return found;
}

static bool
is_same_group(const struct local_groups *gs, const struct registry_group *g)
{
	struct disk disk;
	bool is_same;

	if (gs->env.open_directory(gs->env.ctx, g->id, &disk) < 0)
		return true;
	is_same = replica_is_same_group(&disk, g);
	gs->env.close_directory(gs->env.ctx, &disk);
	return is_same;
}

static bool
was_removed(const struct local_groups *gs, uint32_t id, uint64_t member)
{
	struct disk disk;
	bool found;

	if (gs->env.open_directory(gs->env.ctx, id, &disk) < 0)
		return false;
	found = replica_was_removed(&disk, member);
	gs->env.close_directory(gs->env.ctx, &disk);
	return found;
}

/*
 * Let a group with files run here, even if it is not in the registry.
 * NOTE: if a replica has lost its identity and has moved away, nothing deletes
 * its other files.
 */
void
local_groups_add_directory(struct local_groups *gs, uint32_t id)
{
	struct registry_note note;
	struct local_group *p;

	if (id < REGISTRY_FIRST || find_group(gs, id) != NULL ||
	    !has_file(gs, id, REPLICA_IDENTITY) ||
	    (p = add_group(gs, id)) == NULL)
		return;
	p->wanted = p->is_inherited = true;
	if (read_note(gs, id, &note))
		memcpy(p->record.name, note.name, sizeof(note.name));
}

static bool
is_newer_than_server(
    const struct local_groups *gs, const struct registry_group *g)
{
	return g->rev > gs->start_rev;
}

static bool
is_first_member(const struct local_groups *gs, const struct registry_group *g)
{
	for (unsigned i = 0; i < g->count; i++)
		if (g->member[i].id == host_identity(gs->host)->id &&
		    strcmp(g->member[i].address, gs->setup.address) == 0)
			return true;
	return false;
}

/*
 * Return true if this server should create its replica as an initial member of
 * the group.  If this server has changed its address, ignore registry records
 * that were written before the server started.  They may refer to another
 * server that had this address before.
 */
static bool
should_begin(const struct local_groups *gs, const struct registry_group *g)
{
	return !g->removed && is_first_member(gs, g) &&
	       (!gs->has_moved || is_newer_than_server(gs, g)) &&
	       !has_file(gs, g->id, REPLICA_LEFT);
}

/* ---- processes ----------------------------------------------------------- */

static uint64_t
get_now_ns(const struct local_groups *gs)
{
	return gs->env.now(gs->env.ctx).mono_ns;
}

static bool
send_message(const struct local_groups *gs, const struct local_group *p,
    enum fdpass_kind kind, const void *data, size_t len)
{
	return gs->env.send(gs->env.ctx, p->record.id, kind, data, len) == 0;
}

/*
 * Send a number to a group's process if it differs from *sent.  If the channel
 * is full, *sent stays unchanged, so that the next tick retries.
 */
static void
send_change(const struct local_groups *gs, const struct local_group *p,
    enum fdpass_kind kind, uint32_t number, uint32_t *sent)
{
	if (p->is_running && *sent != number &&
	    send_message(gs, p, kind, &number, sizeof(number)))
		*sent = number;
}

/*
 * Return true if the group may still owe its first report.  After a start, this
 * server's registry can lack a new group.
 */
static bool
is_young(const struct local_groups *gs, const struct local_group *p,
    const struct replica_set *set)
{
	if (!p->known)
		return !gs->is_informed;
	return set->rev != 0 && set->index == 0;
}

/*
 * Send a notice to a group's process if the last one is out of date.  Return
 * false if the channel is full.
 */
static bool
send_notice(
    struct local_groups *gs, struct local_group *p, const struct plan **plan)
{
	const uint64_t version = host_notice_version(gs->host) + 1;
	const bool is_tentative =
	    local_group_is_removed(p) ||
	    (!gs->is_informed && host_needs_others(gs->host));
	struct group_notice n;

	gs->was_forgetful |= host_identity(gs->host)->forgetful;
	/* The version changes only after a pause, but writes are waiting. */
	if (!p->is_running || (p->version == version && !p->notice.is_young &&
				  p->notice.is_tentative == is_tentative))
		return true;
	if (*plan == NULL)
		*plan = host_plan(gs->host);
	host_fill_notice(gs->host, *plan, p->known ? p->record.id : 0, &n);
	n.is_suspect = p->is_inherited && gs->was_forgetful;
	n.is_tentative = is_tentative;
	n.is_young = is_young(gs, p, &n.set);
	/* A difference in the padding would only repeat the notice. */
	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison) */
	if (p->version == 0 || memcmp(&n, &p->notice, sizeof(n)) != 0) {
		if (!send_message(gs, p, FDPASS_NOTICE, &n, sizeof(n)))
			return false;
		memcpy(&p->notice, &n, sizeof(n));
	}
	p->is_inherited &= !n.is_suspect || !n.is_trusted;
	p->version = version;
	return true;
}

static void
retry_later(struct local_group *p, uint64_t now_ns)
{
	static const struct restart_limits limits = {
	    .min_ns = GROUPS_RETRY_MIN_NS,
	    .max_ns = GROUPS_RETRY_MAX_NS,
	    .settled_ns = GROUPS_RETRY_MAX_NS};

	p->retry_ns = now_ns + restart_delay_next(&p->delay, &limits, now_ns);
}

/*
 * Start the process of a group.  If a member on another server is adding a
 * replica here, `join` is that member's address, and `to` is the new replica's
 * member ID.  Otherwise `join` is "" and `to` is 0.
 */
static void
start_process(struct local_groups *gs, struct local_group *p, uint64_t to,
    const char *join)
{
	struct group_setup s = gs->setup;
	const struct plan *plan = NULL;
	int error;

	s.group = p->record.id;
	if (p->known)
		s.record = p->record;
	s.server = host_identity(gs->host)->id;
	s.former_rev = local_registry_former_rev(gs->host, &p->record);
	s.share = p->share = local_groups_count(gs);
	s.level = p->level = host_level(gs->host);
	s.may_begin = !p->has_begun && should_begin(gs, &s.record);
	s.to = to;
	(void)snprintf(s.join, sizeof(s.join), "%s", join);
	p->delay.started_ns = get_now_ns(gs);
	error = gs->env.start(gs->env.ctx, &s);
	if (error < 0) {
		log_group(gs, HOST_ERROR,
		    "event=group.failed group=%u error=\"%s\" "
		    "advice=\"if this repeats, check the disk and the limits "
		    "on memory and processes\"",
		    p->record.id, strerror(-error));
		retry_later(p, p->delay.started_ns);
		return;
	}
	p->is_running = true;
	p->lost = false;
	(void)send_notice(gs, p, &plan);
}

static bool
can_start_alone(const struct local_groups *gs, const struct local_group *p)
{
	return has_file(gs, p->record.id, REPLICA_IDENTITY) ||
	       (!p->has_begun && should_begin(gs, &p->record));
}

/* Restart the process later if it still has files to serve or to delete. */
void
local_groups_handle_exit(struct local_groups *gs, uint32_t id, int status)
{
	struct local_group *p = find_group(gs, id);

	p->is_running = false;
	p->version = 0;
	if (gs->stopping)
		return;
	p->damaged = status == EXIT_DATA;
	p->wanted = p->record.removed ? has_file(gs, id, "")
				      : status != EXIT_OK ||
					    has_file(gs, id, REPLICA_IDENTITY);
	if (p->wanted)
		retry_later(p, get_now_ns(gs));
	/* A start without a member would find nothing to serve, and so hide
	 * that the files need a repair or a replacement. */
	if (p->damaged && !p->record.removed && !can_start_alone(gs, p))
		p->wanted = false;
}

static void
stop_processes(const struct local_groups *gs)
{
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->group[i]->is_running)
			gs->env.stop(gs->env.ctx, gs->group[i]->record.id);
}

/* ---- the registry -------------------------------------------------------- */

/*
 * Return true if this server has lost the files of a group, as opposed to never
 * having had them.  After a loss, the server waits until another member
 * connects, and then joins like a new member.  If servers did not wait, a
 * majority of members could start without files and replace the old store with
 * an empty one.
 *
 * A new group accepts no write until its first report has changed the record of
 * its replicas, see is_young().  A group that was created without such a record
 * may have had writes.  A recovery can lose the report, and leave out the
 * replica.
 *
 * NOTE: in these two cases, a group also looks lost if it was created between
 * the start and `start_rev`.  If this server is its only member, `group add`
 * times out, and the group must be removed and added again.
 */
static bool
has_lost_files(const struct local_groups *gs, const struct registry_group *g)
{
	uint64_t now_ms = gs->env.now(gs->env.ctx).wall_ms;
	uint64_t age_ms =
	    now_ms > g->born ? now_ms - g->born : g->born - now_ms;
	const struct plan_group *known =
	    plan_find_group(host_plan(gs->host), g->id);

	if (is_newer_than_server(gs, g))
		return false;
	if (host_identity(gs->host)->former_count > 0)
		return true;
	if (known == NULL || known->set.rev != g->rev || known->set.index != 0)
		return true;
	return age_ms > LOST_MS || gs->was_untrusted;
}

static void
wait_for_member(const struct local_groups *gs, struct local_group *p)
{
	log_group(gs, HOST_ERROR,
	    "event=group.lost group=%u name=%s text=\"the files of this group "
	    "are missing: waiting until another member connects\" "
	    "advice=\"if no member has the files, restore a backup\"",
	    p->record.id, p->record.name);
	p->lost = p->has_begun = true;
	p->wanted = false;
}

/*
 * Notice files that were lost while this server ran.  The next process would
 * bootstrap the replica again, which could then vote although it has lost data.
 */
static void
check_files(
    const struct local_groups *gs, struct local_group *p, uint64_t now_ns)
{
	if (!p->has_begun)
		p->has_begun = has_file(gs, p->record.id, REPLICA_IDENTITY);
	else if (!p->is_running && !p->lost && !local_group_is_removed(p) &&
		 (!p->wanted || now_ns >= p->retry_ns) &&
		 should_begin(gs, &p->record) &&
		 !has_file(gs, p->record.id, REPLICA_IDENTITY))
		wait_for_member(gs, p);
}

/*
 * Handle a record that was read from the registry.  This is also called for
 * records that have not changed.
 */
static void
handle_record_cb(const struct registry_group *g, void *ctx)
{
	struct local_groups *gs = ctx;
	struct local_group *p = find_group(gs, g->id);
	bool here;

	if (p != NULL &&
	    (p->foreign || (p->known && p->record.removed == g->removed)))
		return;
	here = has_file(gs, g->id, g->removed ? "" : REPLICA_IDENTITY);
	if (p == NULL && !here && g->id != gs->lookup_id &&
	    (g->removed || !is_first_member(gs, g)))
		return;
	/* Until a leader has responded, `start_rev` is unknown, so this server
	 * cannot tell whether the group is new. */
	if (!here && gs->start_rev == UINT64_MAX && !g->removed &&
	    is_first_member(gs, g))
		return;
	if (p == NULL)
		p = add_group(gs, g->id);
	if (p == NULL)
		return;
	p->foreign = !is_same_group(gs, g);
	if (p->foreign) {
		log_group(gs, HOST_ERROR,
		    "event=group.foreign group=%u name=%s text=\"the directory "
		    "belongs to another group with the same number\" "
		    "advice=\"delete the new group and create it again, so "
		    "that it gets another number\"",
		    g->id, g->name);
		return;
	}
	p->known = true;
	p->version = 0;
	p->record = *g;
	p->wanted = here || should_begin(gs, g);
	p->lost = !here && p->wanted && has_lost_files(gs, g);
	if (p->lost) {
		wait_for_member(gs, p);
		return;
	}
	/* Tell the process of a removed group to delete its files.  If some
	 * files remain, the process is restarted to delete them. */
	if (g->removed && p->is_running &&
	    !send_message(gs, p, FDPASS_REMOVE, "", 0))
		gs->env.stop(gs->env.ctx, g->id);
}

void
local_groups_read_registry(struct local_groups *gs)
{
	local_registry_visit(gs->host, handle_record_cb, gs);
	held_set_known_rev(gs->held, host_rev(gs->host));
}

/*
 * Read the group registry, and return the group whose number is `id`.  The
 * group need not have a replica on this server yet.  Return NULL if the group
 * is not in the registry.
 */
static struct local_group *
find_in_registry(struct local_groups *gs, uint32_t id)
{
	gs->lookup_id = id;
	local_groups_read_registry(gs);
	gs->lookup_id = 0;
	return find_group(gs, id);
}

/* ---- clients ------------------------------------------------------------- */

void
local_groups_refuse(struct wire_error *why, enum wire_status status,
    const char *name, const char *text)
{
	*why = (struct wire_error){.status = status};
	(void)snprintf(
	    why->message, sizeof(why->message), "group '%s' %s", name, text);
}

/* Note that the leader of group 1 has reported a group as removed. */
static void
note_removal_cb(void *ctx, const struct registry_group *g)
{
	struct local_group *p = find_group(ctx, g->id);

	if (p != NULL && !p->is_gone)
		p->is_gone = is_same_group(ctx, g);
}

/*
 * Return false while a process does not take its clients.  They must be refused
 * then, or they would use up the places of the held clients of all groups.
 */
static bool
has_room(const struct local_groups *gs, const struct local_group *p)
{
	return !p->is_full || gs->env.has_room(gs->env.ctx, p->record.id);
}

static void
free_client_cb(void *ctx, void *client)
{
	const struct local_groups *gs = ctx;

	gs->env.free_client(gs->env.ctx, client);
}

/* Pass a held client to its group, or let this process look at it again. */
static bool
release_client_cb(void *ctx, uint32_t group, void *client)
{
	struct local_groups *gs = ctx;
	struct local_group *p = find_group(gs, group);
	const struct plan *plan = NULL;
	int error;

	if (p == NULL || local_group_is_removed(p) || !p->is_running ||
	    !has_room(gs, p)) {
		gs->env.take_back(gs->env.ctx, client);
		return true;
	}
	/* The replica must learn first whether it is out of date. */
	error = send_notice(gs, p, &plan)
		    ? gs->env.pass_client(gs->env.ctx, group, client)
		    : -EAGAIN;
	p->is_full = error == -EAGAIN;
	/* After EPIPE, the exit of the process is about to be noticed. */
	if (error == -EAGAIN || error == -EPIPE)
		return false;
	free_client_cb(gs, client);
	return true;
}

int
local_groups_route(const struct local_groups *gs, const char *name,
    uint32_t *group, struct wire_error *why)
{
	const struct local_group *p = local_groups_find(gs, name);

	/* Return 0 and not an error, because the cluster can have another group
	 * with this name or number. */
	if (p == NULL || local_group_is_removed(p) ||
	    (!p->is_running && !p->wanted))
		return 0;
	if (!p->is_running) {
		local_groups_refuse(why, WIRE_NO_LEADER, name,
		    "is not running on this server: see the server's log");
		why->reason = WIRE_REASON_NOT_RUNNING;
		return -ECONNREFUSED;
	}
	*group = p->record.id;
	/* The caller also uses this refusal if the client cannot be held. */
	local_groups_refuse(
	    why, WIRE_BUSY, name, "accepts no connections at the moment");
	return has_room(gs, p) ? 1 : -EBUSY;
}

bool
local_groups_hold(struct local_groups *gs, uint32_t group, void *client)
{
	return held_add(gs->held, group, client) == 0;
}

void
local_groups_set_spare_fds(struct local_groups *gs, uint64_t count)
{
	held_set_limit(gs->held, count);
}

void
local_groups_handle_reply(
    struct local_groups *gs, const struct host_reply *reply)
{
	held_handle_reply(gs->held, reply, get_now_ns(gs));
}

/* ---- peers --------------------------------------------------------------- */

/* Make room for the replacement of a damaged replica. */
static void
move_damaged_files(struct local_groups *gs, struct local_group *p, uint64_t to)
{
	struct registry_note note;

	if (!read_note(gs, p->record.id, &note) || note.member == to ||
	    gs->env.set_aside(gs->env.ctx, p->record.id, note.member) < 0)
		return;
	log_group(gs, HOST_WARN,
	    "event=group.aside group=%u member=%llu "
	    "advice=\"delete groups/NUMBER.damaged-MEMBER when the group is "
	    "healthy\"",
	    p->record.id, (unsigned long long)note.member);
	p->wanted = p->damaged = false;
}

/*
 * Return true if group 1 knows that a member is on another server.  This server
 * inherits the member of a removed predecessor at its address, unless that
 * member is being replaced.
 */
static bool
is_elsewhere(const struct local_groups *gs, uint32_t group, uint64_t member)
{
	const struct plan *plan = host_plan(gs->host);
	const struct plan_group *g = plan_find_group(plan, group);
	const struct replica_place *r =
	    g != NULL && plan_is_reported(plan, &g->set)
		? replica_set_find_member(&g->set, member)
		: NULL;

	return r != NULL && r->server != host_identity(gs->host)->id &&
	       (r->is_lost ||
		   plan_find_server(plan, r->server) != PLAN_NOWHERE ||
		   replica_set_find_leaving(&g->set, r->server) != NULL ||
		   replica_set_find_leaving(&plan->first, r->server) != NULL);
}

/* Return true if a recovery of the sender's group has left the sender out. */
static bool
is_left_out(const struct local_groups *gs, const struct host_hello *h)
{
	const struct plan *plan = host_plan(gs->host);
	const struct plan_group *g = plan_find_group(plan, h->group);

	return g != NULL && plan_is_reported(plan, &g->set) &&
	       replica_set_had_history(&g->set, h->cluster);
}

/*
 * Return true if a connection from another member allows this server to create
 * a replica.  Return false if the member is only searching for an existing
 * replica, or belongs to another cluster, which can use the same group number.
 * A server that began empty or old must first have the current registry.
 *
 * Also return false if this server has moved to a new address, and the member
 * has already seen a replica at that address.  That replica belongs to the
 * server that had the address before.
 */
static bool
may_create_replica(const struct local_groups *gs, const struct host_hello *h)
{
	if (is_left_out(gs, h))
		return false;
	return host_hello_is_from_cluster(gs->host, h) && !h->seeks &&
	       !(gs->has_moved && h->known.boot != 0) &&
	       host_is_trusted(gs->host) && !is_elsewhere(gs, h->group, h->to);
}

bool
local_groups_start_for_peer(struct local_groups *gs, const struct host_hello *h)
{
	struct local_group *p = find_group(gs, h->group);

	if (gs->stopping)
		return false;
	if (p == NULL)
		p = find_in_registry(gs, h->group);
	if (p == NULL || p->record.removed)
		return false;
	if (!p->is_running && p->damaged && may_create_replica(gs, h))
		move_damaged_files(gs, p, h->to);
	if (!p->is_running && !p->wanted && may_create_replica(gs, h) &&
	    (!p->damaged || get_now_ns(gs) >= p->retry_ns) &&
	    !was_removed(gs, h->group, h->to))
		start_process(gs, p, h->to, h->address);
	return p->is_running;
}

/* ---- all groups ---------------------------------------------------------- */

/*
 * Note the cluster of this server.  If it has just joined one, restart the
 * groups, because their links may lead to another cluster.
 */
static void
update_cluster(struct local_groups *gs)
{
	const struct identity *id = host_identity(gs->host);
	struct host_cluster *c = &gs->setup.server_cluster;

	if (c->count > 0 && memcmp(c->id[0], id->cluster, IDENTITY_ID_LEN) == 0)
		return;
	memcpy(c->id[0], id->cluster, IDENTITY_ID_LEN);
	memcpy(&c->id[1], id->former, sizeof(id->former));
	c->count = 1 + id->former_count;
	stop_processes(gs);
}

struct local_groups *
local_groups_new(
    struct host *host, const struct local_env *env, uint64_t election_ns)
{
	struct local_groups *gs = calloc(1, sizeof(*gs));
	const struct held_calls calls = {
	    note_removal_cb, release_client_cb, free_client_cb, gs};
	struct host_hello self;

	if (gs == NULL)
		return NULL;
	gs->held = held_new(host, election_ns, &calls);
	if (gs->held == NULL) {
		free(gs);
		return NULL;
	}
	gs->host = host;
	gs->env = *env;
	host_hello_fill(host, 0, &self);
	memcpy(gs->setup.address, self.address, sizeof(gs->setup.address));
	memcpy(gs->setup.client, self.client, sizeof(gs->setup.client));
	gs->setup.moved_count = host_find_moved(host, gs->setup.moved);
	gs->has_moved = host_has_moved(host);
	gs->was_untrusted = !host_is_trusted(host);
	gs->start_rev = host_current_rev(host);
	gs->rev = UINT64_MAX;
	update_cluster(gs);
	return gs;
}

void
local_groups_free(struct local_groups *gs)
{
	if (gs == NULL)
		return;
	for (unsigned i = 0; i < gs->count; i++)
		free(gs->group[i]);
	held_free(gs->held);
	free(gs);
}

/* Read all records again as soon as group 1 has caught up after the start. */
static void
await_registry(struct local_groups *gs)
{
	if (gs->is_informed)
		return;
	gs->start_rev = host_current_rev(gs->host);
	if (gs->start_rev == UINT64_MAX)
		return;
	local_groups_read_registry(gs);
	gs->is_informed = true;
}

static bool
is_unused(const struct local_group *p)
{
	return !p->is_running && !p->wanted && !p->foreign && !p->lost &&
	       (!p->damaged || p->record.removed);
}

uint64_t
local_groups_tick(struct local_groups *gs, struct host_time t)
{
	uint32_t share = local_groups_count(gs);
	uint64_t next = held_tick(gs->held, t.mono_ns);
	const struct plan *plan = NULL;
	bool has_unlisted = false;
	struct local_group *p;

	if (gs->stopping)
		return next;
	gs->was_untrusted |= host_identity(gs->host)->forgetful;
	update_cluster(gs);
	await_registry(gs);
	if (host_rev(gs->host) != gs->rev) {
		if (t.mono_ns - gs->read_ns >= GROUPS_READ_NS) {
			gs->read_ns = t.mono_ns;
			gs->rev = host_rev(gs->host);
			local_groups_read_registry(gs);
		} else if (gs->read_ns + GROUPS_READ_NS < next)
			next = gs->read_ns + GROUPS_READ_NS;
	}
	for (unsigned i = 0; i < gs->count; i++) {
		p = gs->group[i];
		check_files(gs, p, t.mono_ns);
		if (is_unused(p)) {
			remove_group(gs, p);
			i--;
			continue;
		}
		has_unlisted |= gs->is_informed && p->is_running && !p->known;
		send_change(gs, p, FDPASS_SHARE, share, &p->share);
		send_change(
		    gs, p, FDPASS_LEVEL, host_level(gs->host), &p->level);
		(void)send_notice(gs, p, &plan);
		if (p->is_running || !p->wanted)
			continue;
		if (t.mono_ns >= p->retry_ns)
			start_process(gs, p, 0, "");
		if (!p->is_running && p->retry_ns < next)
			next = p->retry_ns;
	}
	host_set_unlisted(gs->host, has_unlisted);
	return next;
}

void
local_groups_stop(struct local_groups *gs)
{
	gs->stopping = true;
	held_stop(gs->held);
	stop_processes(gs);
}
