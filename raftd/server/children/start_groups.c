/*
 * start_groups.c - start and restart the processes of all groups other than
 * group 1.
 */
#include "raftd/server/children/start_groups.h"

#include <dirent.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/units.h"
#include "raftctl/lib/placement/plan.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/wire/registry.h"
#include "raftd/server/children/group_process.h"
#include "raftd/server/children/local_registry.h"
#include "raftd/server/children/restart_delay.h"
#include "raftd/server/os/fdpass.h"
#include "raftd/server/os/log.h"
#include "raftwal/directory/registry_note.h"
#include "raftwal/file/owner.h"

#define ARGUMENTS_MAX 4096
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

/* A group that runs on this server, or can start here. */
struct local_group {
	/* record.name is "" if the group's name is not known */
	struct registry_group record;
	pid_t pid;	/* 0: not running */
	int channel;	/* channel to the process, see fdpass.h */
	uint32_t share; /* last number sent with FDPASS_SHARE */
	uint32_t level; /* last number sent with FDPASS_LEVEL */
	bool wanted;	/* the process of the group should run */
	bool damaged;	/* the process reported damaged files */
	bool foreign; /* the files belong to another group: ignore the record */
	bool lost;    /* the files are missing: wait for a member to connect */
	bool is_gone; /* removed, although this server's registry may lag */
	bool known;   /* the record of the group was read */
	bool is_full; /* the channel had no room for a client */
	/* The replica has had files, so it must not bootstrap again. */
	bool has_begun;
	/* Its files are from before this server's start, and its process has
	 * not been told that group 1 has lost data. */
	bool is_inherited;
	struct event *readable;	    /* of the channel */
	uint64_t version;	    /* of the last notice, or 0 */
	struct group_notice notice; /* the last one that was sent */
	struct restart_delay delay;
	uint64_t retry_ns;
};

struct groups {
	struct event_base *base;
	struct host *host;
	struct groups_options opt;
	/* Since this server's start, group 1 was empty, or had lost data. */
	bool was_untrusted, was_forgetful;
	struct host_cluster cluster; /* as the running processes know it */
	/* revision of the store when this process started; UINT64_MAX:
	 * unknown */
	uint64_t start_rev;
	struct service_route route;
	struct held_clients *held;
	struct event *child;
	struct local_group *group[GROUPS_MAX];
	unsigned count;
	/* revision and time of the last read of the registry */
	uint64_t rev, read_ns;
	/* group that find_in_registry() is looking for, or 0 */
	uint32_t lookup_id;
	bool stopping, full;
};

/* ---- groups on this server --------------------------------------------- */

static struct local_group *
find_group(const struct groups *gs, uint32_t id)
{
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->group[i]->record.id == id)
			return gs->group[i];
	return NULL;
}

static bool
is_removed(const struct local_group *p)
{
	return p->record.removed || p->is_gone;
}

static struct local_group *
find_group_by_text(const struct groups *gs, const char *text)
{
	uint64_t id;

	if (units_u64(text, &id) == 0)
		return id <= UINT32_MAX ? find_group(gs, (uint32_t)id) : NULL;
	for (unsigned i = 0; i < gs->count; i++)
		if (!is_removed(gs->group[i]) &&
		    strcmp(gs->group[i]->record.name, text) == 0)
			return gs->group[i];
	return NULL;
}

static struct local_group *
add_group(struct groups *gs, uint32_t id)
{
	struct local_group *p;

	if (gs->count == GROUPS_MAX) {
		if (!gs->full)
			log_event(HOST_ERROR,
			    "event=groups.full group=%u limit=%d", id,
			    GROUPS_MAX);
		gs->full = true;
		return NULL;
	}
	p = calloc(1, sizeof(*p));
	if (p == NULL)
		return NULL;
	p->record.id = id;
	p->channel = -1;
	gs->group[gs->count++] = p;
	return p;
}

static void
remove_group(struct groups *gs, struct local_group *p)
{
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->group[i] == p)
			gs->group[i--] = gs->group[--gs->count];
	free(p);
	gs->full = false;
}

static void
get_path(const struct groups *gs, uint32_t id, const char *file, char path[512])
{
	(void)snprintf(path, 512, "%s/" GROUPS_DIR "/%u%s%s", gs->opt.dir, id,
	    file[0] != '\0' ? "/" : "", file);
}

/*
 * Return whether the directory of a group contains this file.  If `file` is "",
 * return whether the directory exists.
 */
static bool
has_file(const struct groups *gs, uint32_t id, const char *file)
{
	char path[512];

	get_path(gs, id, file, path);
	return access(path, F_OK) == 0;
}

/*
 * Create the parent directory of the group directories.  Do not sync here,
 * because a hung disk must not block this process.  Instead, the process of
 * each group syncs the new directory.
 */
static int
create_groups_directory(const struct groups *gs)
{
	char path[512];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/" GROUPS_DIR, gs->opt.dir);
	if (owner_mkdir_data(path) < 0 && errno != EEXIST)
		return -errno;
	/* If the path existed before, check that it is a directory. */
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	(void)close(fd);
	return 0;
}

/* ---- processes --------------------------------------------------------- */

uint32_t
groups_count(const struct groups *gs)
{
	uint32_t n = 1;

	for (unsigned i = 0; i < gs->count; i++)
		n += gs->group[i]->pid > 0 || gs->group[i]->wanted;
	return n;
}

/*
 * Send a number to a group's process if it differs from *sent.  If the channel
 * is full, *sent stays unchanged, so that the next tick retries.
 */
static void
send_change(const struct local_group *p, enum fdpass_kind kind, uint32_t number,
    uint32_t *sent)
{
	if (p->pid > 0 && *sent != number &&
	    fdpass_send(p->channel, kind, -1, &number, sizeof(number)) == 0)
		*sent = number;
}

/*
 * Send a notice to a group's process if the last one is out of date.  Return
 * false if the channel is full.
 */
static bool
send_notice(struct groups *gs, struct local_group *p, const struct plan **plan)
{
	const uint64_t version = host_notice_version(gs->host) + 1;
	struct group_notice n;

	gs->was_forgetful |= host_identity(gs->host)->forgetful;
	if (p->pid == 0 || p->version == version)
		return true;
	if (*plan == NULL)
		*plan = host_plan(gs->host);
	host_fill_notice(gs->host, *plan, p->known ? p->record.id : 0, &n);
	n.is_suspect = p->is_inherited && gs->was_forgetful;
	if (p->version == 0 || memcmp(&n, &p->notice, sizeof(n)) != 0) {
		if (fdpass_send(p->channel, FDPASS_NOTICE, -1, &n, sizeof(n)) <
		    0)
			return false;
		memcpy(&p->notice, &n, sizeof(n));
	}
	p->is_inherited &= !n.is_suspect || !n.is_trusted;
	p->version = version;
	return true;
}

static void
report_cb(evutil_socket_t fd, short what, void *arg)
{
	struct groups *gs = arg;
	struct fdpass_message m;
	struct replica_set set;
	int ret;

	(void)what;
	while ((ret = fdpass_receive(fd, &m)) > 0) {
		if (m.kind == FDPASS_REPORT && m.len == sizeof(set)) {
			memcpy(&set, m.data, sizeof(set));
			host_handle_report(gs->host, &set);
		}
		free(m.data);
	}
	for (unsigned i = 0; i < gs->count && ret == -EPIPE; i++)
		if (gs->group[i]->channel == fd)
			(void)event_del(gs->group[i]->readable);
}

static void
close_channel(struct local_group *p)
{
	if (p->readable != NULL)
		event_free(p->readable);
	(void)close(p->channel);
	p->readable = NULL;
	p->channel = -1;
	p->pid = 0;
	p->version = 0;
}

/* Open the channel of a group.  Return the other end, or -errno. */
static int
open_channel(struct groups *gs, struct local_group *p)
{
	int channel[2], error = fdpass_pair(channel);

	if (error < 0)
		return error;
	p->channel = channel[0];
	p->readable = event_new(
	    gs->base, p->channel, EV_READ | EV_PERSIST, report_cb, gs);
	if (p->readable != NULL && event_add(p->readable, NULL) == 0)
		return channel[1];
	close_channel(p);
	(void)close(channel[1]);
	return -ENOMEM;
}

static void
pack_setup(const struct groups *gs, const struct local_group *p, uint64_t to,
    const char *join, struct mp_buf *b)
{
	char record[REGISTRY_VALUE_MAX];
	size_t len = 0;

	if (p->known)
		len = registry_print(&p->record, record);
	mp_put_map(b, 12);
	mp_put_kv_u64(b, "server", host_identity(gs->host)->id);
	mp_put_kv_u64(
	    b, "former_rev", local_registry_former_rev(gs->host, &p->record));
	mp_put_kv_bin(b, "server_cluster", gs->cluster.id,
	    (size_t)gs->cluster.count * IDENTITY_ID_LEN);
	mp_put_kv_u64(b, "share", p->share);
	mp_put_kv_u64(b, "level", p->level);
	mp_put_kv_u64(b, "group", p->record.id);
	mp_put_kv_str(b, "address", gs->opt.address);
	mp_put_kv_bin(b, "record", record, len);
	mp_put_kv_str(b, "client", gs->opt.client);
	mp_put_kv_u64(b, "to", to);
	mp_put_kv_str(b, "join", join);
	mp_put_str(b, "moved");
	mp_put_array(b, 2 * gs->opt.moved_count);
	for (unsigned i = 0; i < gs->opt.moved_count; i++) {
		mp_put_str(b, gs->opt.moved[i].from);
		mp_put_str(b, gs->opt.moved[i].to);
	}
}

/* Start this program again, with the same arguments and --group ID. */
static int
spawn_raftd(const struct groups *gs, uint32_t id, int channel, pid_t *pid)
{
	char *argv[ARGUMENTS_MAX + 3], number[12], option[] = "--group";
	sigset_t late;
	/* Use a separate process group, so that ^C reaches only the parent,
	 * which then stops its children.  Otherwise a child would get two stop
	 * signals, and the second would kill it immediately. */
	const struct child_program program = {.path = "/proc/self/exe",
	    .argv = argv,
	    .fd = {{channel, GROUP_PROCESS_FD}},
	    .fds = 1,
	    .late = &late,
	    .own_group = true};
	int n = 0;

	while (gs->opt.argv[n] != NULL && n < ARGUMENTS_MAX) {
		argv[n] = gs->opt.argv[n];
		n++;
	}
	(void)snprintf(number, sizeof(number), "%u", id);
	argv[n++] = option;
	argv[n++] = number;
	argv[n] = NULL;
	/* groups_signal() forwards these signals.  Block them until the child
	 * can handle them. */
	(void)sigemptyset(&late);
	(void)sigaddset(&late, SIGHUP);
	(void)sigaddset(&late, SIGUSR1);
	return child_spawn(&program, pid);
}

/*
 * Start the process of a group.  If a member on another server is adding a
 * replica here, `join` is that member's address, and `to` is the new replica's
 * member ID.  Otherwise `join` is "" and `to` is 0.
 */
static int
start_process(
    struct groups *gs, struct local_group *p, uint64_t to, const char *join)
{
	const struct plan *plan = NULL;
	int other_end, error;
	struct mp_buf b;

	p->delay.started_ns = boot_ns();
	error = create_groups_directory(gs);
	other_end = error < 0 ? error : open_channel(gs, p);
	if (other_end < 0)
		return other_end;
	p->share = groups_count(gs);
	p->level = host_level(gs->host);
	mp_buf_init(&b);
	pack_setup(gs, p, to, join, &b);
	error = b.failed
		    ? -ENOMEM
		    : fdpass_send(p->channel, FDPASS_SETUP, -1, b.data, b.len);
	mp_buf_release(&b);
	if (error == 0)
		error = spawn_raftd(gs, p->record.id, other_end, &p->pid);
	(void)close(other_end);
	if (error < 0) {
		close_channel(p);
		return error;
	}
	(void)send_notice(gs, p, &plan);
	p->lost = false;
	log_event(HOST_INFO, "event=group.start group=%u name=%s pid=%d",
	    p->record.id, p->record.name[0] != '\0' ? p->record.name : "-",
	    (int)p->pid);
	return 0;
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

static void
start_or_retry(
    struct groups *gs, struct local_group *p, uint64_t to, const char *join)
{
	int error = start_process(gs, p, to, join);

	if (error == 0)
		return;
	log_event(HOST_ERROR, "event=group.failed group=%u error=\"%s\"",
	    p->record.id, strerror(-error));
	retry_later(p, p->delay.started_ns);
}

/*
 * Handle the exit of a process.  Restart the process later if it still has
 * files to serve or to delete.
 */
static void
handle_exit(struct groups *gs, struct local_group *p, int status)
{
	bool fine = WIFEXITED(status) && WEXITSTATUS(status) == EXIT_OK;

	log_event(fine ? HOST_INFO : HOST_ERROR,
	    "event=group.end group=%u pid=%d status=%d signal=%d", p->record.id,
	    (int)p->pid, WIFEXITED(status) ? WEXITSTATUS(status) : -1,
	    WIFSIGNALED(status) ? WTERMSIG(status) : 0);
	close_channel(p);
	if (gs->stopping)
		return;
	p->damaged = WIFEXITED(status) && WEXITSTATUS(status) == EXIT_DATA;
	p->wanted = p->record.removed
			? has_file(gs, p->record.id, "")
			: !fine || has_file(gs, p->record.id, "identity");
	if (p->wanted)
		retry_later(p, boot_ns());
}

static void
child_cb(evutil_socket_t sig, short what, void *arg)
{
	struct groups *gs = arg;
	int status;

	(void)sig;
	(void)what;
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->group[i]->pid > 0 &&
		    waitpid(gs->group[i]->pid, &status, WNOHANG) > 0)
			handle_exit(gs, gs->group[i], status);
}

/* ---- the registry ------------------------------------------------------ */

static bool
is_newer_than_server(const struct groups *gs, const struct registry_group *g)
{
	return g->rev > gs->start_rev;
}

static bool
is_first_member(const struct groups *gs, const struct registry_group *g)
{
	for (unsigned i = 0; i < g->count; i++)
		if (g->member[i].id == host_identity(gs->host)->id &&
		    strcmp(g->member[i].address, gs->opt.address) == 0)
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
should_begin(const struct groups *gs, const struct registry_group *g)
{
	return !g->removed && is_first_member(gs, g) &&
	       (!gs->opt.has_moved || is_newer_than_server(gs, g)) &&
	       !has_file(gs, g->id, GROUP_PROCESS_LEFT);
}

/*
 * Return true if this server has lost the files of a group, as opposed to never
 * having had them.  After a loss, the server waits until another member
 * connects, and then joins like a new member.  If servers did not wait, a
 * majority of members could start without files and replace the old store with
 * an empty one.
 *
 * A group that has reported its members has had a leader.  Below the feature
 * level of these reports, a server that joined the cluster waits even if the
 * group is young, because it may have lost its disk before this start.
 */
static bool
has_lost_files(const struct groups *gs, const struct registry_group *g)
{
	uint64_t now_ms = wall_ms();
	uint64_t age_ms =
	    now_ms > g->born ? now_ms - g->born : g->born - now_ms;
	const struct plan_group *known =
	    plan_find_group(host_plan(gs->host), g->id);

	if (is_newer_than_server(gs, g))
		return false;
	if (known != NULL && known->set.index != 0)
		return true;
	return age_ms > LOST_MS || gs->was_untrusted ||
	       (gs->opt.has_joined && host_level(gs->host) < FSM_LEVEL_CLUSTER);
}

static void
wait_for_member(struct local_group *p)
{
	log_event(HOST_ERROR,
	    "event=group.lost group=%u name=%s text=\"the files of this group "
	    "are missing: waiting until another member connects\"",
	    p->record.id, p->record.name);
	p->lost = p->has_begun = true;
	p->wanted = false;
}

/*
 * Notice files that were lost while this server ran.  The next process would
 * bootstrap the replica again, which could then vote although it has lost data.
 */
static void
check_files(const struct groups *gs, struct local_group *p, uint64_t now_ns)
{
	if (!p->has_begun)
		p->has_begun = has_file(gs, p->record.id, "identity");
	else if (p->pid == 0 && !p->lost && !is_removed(p) &&
		 (!p->wanted || now_ns >= p->retry_ns) &&
		 should_begin(gs, &p->record) &&
		 !has_file(gs, p->record.id, "identity"))
		wait_for_member(p);
}

/*
 * Handle a record that was read from the registry.  This is also called for
 * records that have not changed.
 */
static void
handle_record_cb(const struct registry_group *g, void *ctx)
{
	struct groups *gs = ctx;
	struct local_group *p = find_group(gs, g->id);
	bool here = has_file(gs, g->id, g->removed ? "" : "identity");
	char path[512];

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
	if (p == NULL || p->foreign ||
	    (p->known && p->record.removed == g->removed))
		return;
	get_path(gs, g->id, "", path);
	p->foreign = !group_process_is_same_group(path, g);
	if (p->foreign) {
		log_event(HOST_ERROR,
		    "event=group.foreign group=%u name=%s text=\"the directory "
		    "belongs to another group with the same number\"",
		    g->id, g->name);
		return;
	}
	p->known = true;
	p->version = 0;
	p->record = *g;
	p->wanted = here || should_begin(gs, g);
	p->lost = !here && p->wanted && has_lost_files(gs, g);
	if (p->lost) {
		wait_for_member(p);
		return;
	}
	/* Tell the process of a removed group to delete its files.  If some
	 * files remain, the process is restarted to delete them. */
	if (g->removed && p->pid > 0 &&
	    fdpass_send(p->channel, FDPASS_REMOVE, -1, "", 0) < 0)
		(void)kill(p->pid, SIGTERM);
}

static void
read_registry(struct groups *gs)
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
find_in_registry(struct groups *gs, uint32_t id)
{
	gs->lookup_id = id;
	read_registry(gs);
	gs->lookup_id = 0;
	return find_group(gs, id);
}

/* Add the groups that have files here, even if they are not in the registry. */
static void
find_groups_on_disk(struct groups *gs)
{
	struct registry_note note;
	char path[512];
	struct dirent *e;
	struct local_group *p;
	uint64_t id;
	DIR *d;

	(void)snprintf(path, sizeof(path), "%s/" GROUPS_DIR, gs->opt.dir);
	d = opendir(path);
	while (d != NULL && (e = readdir(d)) != NULL) {
		if (units_u64(e->d_name, &id) < 0 || id < REGISTRY_FIRST ||
		    id > UINT32_MAX || find_group(gs, (uint32_t)id) != NULL ||
		    !has_file(gs, (uint32_t)id, "identity"))
			continue;
		p = add_group(gs, (uint32_t)id);
		if (p == NULL)
			continue;
		p->wanted = p->is_inherited = true;
		get_path(gs, p->record.id, "", path);
		if (note_read(path, &note))
			memcpy(p->record.name, note.name, sizeof(note.name));
	}
	if (d != NULL)
		(void)closedir(d);
}

/* ---- connections ------------------------------------------------------- */

static enum wire_status
set_refusal(struct wire_error *why, enum wire_status status, const char *group,
    const char *text)
{
	*why = (struct wire_error){.status = status};
	(void)snprintf(
	    why->message, sizeof(why->message), "group '%s' %s", group, text);
	return status;
}

/* Note that the leader of group 1 has reported a group as removed. */
static void
note_removal_cb(void *ctx, const struct registry_group *g)
{
	struct local_group *p = find_group(ctx, g->id);
	char path[512];

	if (p == NULL || p->is_gone)
		return;
	get_path(ctx, g->id, "", path);
	p->is_gone = group_process_is_same_group(path, g);
}

/*
 * Return false while a process does not take its clients.  They must be refused
 * then, or they would use up the places of the held clients of all groups.
 */
static bool
has_room(const struct local_group *p)
{
	struct pollfd channel = {.fd = p->channel, .events = POLLOUT};

	return !p->is_full || poll(&channel, 1, 0) > 0;
}

/* Pass a held client to its group, or let this process look at it again. */
static bool
release_client_cb(void *ctx, uint32_t group, struct fdpass_message *m)
{
	struct groups *gs = ctx;
	struct local_group *p = find_group(gs, group);
	const struct plan *plan = NULL;
	int error;

	if (p == NULL || is_removed(p) || p->pid == 0 || !has_room(p)) {
		gs->opt.take_back(gs->opt.ctx, m);
		return true;
	}
	/* The replica must learn first whether it is out of date. */
	error = send_notice(gs, p, &plan)
		    ? fdpass_send(p->channel, m->kind, m->fd, m->data, m->len)
		    : -EAGAIN;
	p->is_full = error == -EAGAIN;
	/* After EPIPE, the exit of the process is about to be noticed. */
	if (error == -EAGAIN || error == -EPIPE)
		return false;
	(void)close(m->fd);
	free(m->data);
	return true;
}

void
groups_set_spare_fds(struct groups *gs, uint64_t count)
{
	held_set_limit(gs->held, count);
}

void
groups_handle_reply(struct groups *gs, const struct host_reply *reply)
{
	held_handle_reply(gs->held, reply);
}

/*
 * Hold a client for the process of a group.  The message contains the client's
 * NUL-terminated name, followed by the bytes already read from the connection.
 */
static int
hold_client(struct groups *gs, uint32_t group, const char *who, int fd,
    const void *data, size_t len)
{
	struct mp_buf b;
	int error;

	mp_buf_init(&b);
	mp_put_raw(&b, who, strlen(who) + 1);
	mp_put_raw(&b, data, len);
	error = b.failed ? -ENOMEM
			 : held_add(gs->held, group, FDPASS_CLIENT, fd, b.data,
			       b.len);
	mp_buf_release(&b);
	return error;
}

static int
pass_client(void *ctx, const char *group, const char *who, int fd,
    const void *data, size_t len, struct wire_error *why)
{
	struct groups *gs = ctx;
	const struct local_group *p = find_group_by_text(gs, group);

	if (p == NULL || is_removed(p))
		return 0;
	if (p->pid == 0) {
		/* Return 0 (unknown group) and not an error, because the
		 * cluster can have another group with this name or number. */
		if (!p->wanted)
			return 0;
		(void)set_refusal(why, WIRE_NO_LEADER, group,
		    "is not running on this server: see the server's log");
		why->reason = WIRE_REASON_NOT_RUNNING;
		return -ECONNREFUSED;
	}
	if (has_room(p) &&
	    hold_client(gs, p->record.id, who, fd, data, len) == 0)
		return 1;
	(void)set_refusal(
	    why, WIRE_BUSY, group, "accepts no connections at the moment");
	return -EBUSY;
}

static const struct local_group *
find_running(const struct groups *gs, const char *group)
{
	const struct local_group *p =
	    find_group_by_text(gs, registry_group_text(group));

	return p != NULL && !is_removed(p) && p->pid > 0 ? p : NULL;
}

static bool
pass_client_socket(void *ctx, const char *group, int fd)
{
	struct groups *gs = ctx;
	const struct local_group *p = find_running(gs, group);

	return p != NULL && has_room(p) &&
	       held_add(gs->held, p->record.id, FDPASS_TLS_CLIENT, fd, "", 0) ==
		   0;
}

static void
pack_group_lookup(void *ctx, struct mp_span after, struct mp_buf *params)
{
	(void)ctx;
	registry_put_list(params, after);
}

static int
read_group_lookup(void *ctx, const char *group, struct mp_span answer,
    struct mp_span *after, struct wire_error *why)
{
	struct registry_page page;
	struct registry_group g;
	uint64_t id = 0;

	(void)ctx;
	(void)units_u64(group, &id);
	(void)set_refusal(
	    why, WIRE_USAGE, group, "does not exist in this cluster");
	if (registry_page(answer, &page) < 0)
		return 0;
	while (registry_next(&page, &g) > 0)
		if (!g.removed && (g.id == id || strcmp(g.name, group) == 0)) {
			(void)set_refusal(why, WIRE_NO_LEADER, group,
			    "has no replica on this server");
			return 0;
		}
	*after = page.last;
	return page.more && page.last.len > 0;
}

const struct service_route *
groups_route(struct groups *gs)
{
	gs->route = (struct service_route){.ctx = gs,
	    .pass = pass_client,
	    .pass_socket = pass_client_socket,
	    .put_lookup = pack_group_lookup,
	    .read_lookup = read_group_lookup};
	return &gs->route;
}

/*
 * Rename the directory of a damaged replica to make room for its replacement.
 * The damaged files remain for inspection.
 */
static void
move_damaged_files(struct groups *gs, struct local_group *p, uint64_t to)
{
	char from[512], aside[560];
	struct registry_note note;

	get_path(gs, p->record.id, "", from);
	if (!note_read(from, &note) || note.member == to)
		return;
	(void)snprintf(aside, sizeof(aside), "%s.damaged-%llu", from,
	    (unsigned long long)note.member);
	if (rename(from, aside) < 0)
		return;
	log_event(HOST_WARN, "event=group.aside group=%u member=%llu",
	    p->record.id, (unsigned long long)note.member);
	p->wanted = p->damaged = false;
}

/*
 * Return true if group 1 knows that a member is on another server.  This server
 * inherits the member of a removed predecessor at its address, unless that
 * member is being replaced.
 */
static bool
is_elsewhere(const struct groups *gs, uint32_t group, uint64_t member)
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
may_create_replica(const struct groups *gs, const struct host_hello *h)
{
	return host_hello_is_from_cluster(gs->host, h) && !h->seeks &&
	       !(gs->opt.has_moved && h->known.boot != 0) &&
	       host_is_trusted(gs->host) && !is_elsewhere(gs, h->group, h->to);
}

bool
groups_start_for_peer(struct groups *gs, const struct host_hello *h)
{
	struct local_group *p = find_group(gs, h->group);
	char path[512];

	if (gs->stopping)
		return false;
	if (p == NULL)
		p = find_in_registry(gs, h->group);
	if (p == NULL || p->record.removed)
		return false;
	get_path(gs, h->group, "", path);
	if (p->pid == 0 && p->damaged && may_create_replica(gs, h))
		move_damaged_files(gs, p, h->to);
	if (p->pid == 0 && !p->wanted && may_create_replica(gs, h) &&
	    !group_process_was_removed(path, h->to))
		start_or_retry(gs, p, h->to, h->address);
	return p->pid > 0;
}

bool
groups_pass_peer(
    void *ctx, const struct host_hello *h, int fd, const void *data, size_t len)
{
	struct groups *gs = ctx;

	return groups_start_for_peer(gs, h) &&
	       fdpass_send(find_group(gs, h->group)->channel, FDPASS_PEER, fd,
		   data, len) == 0;
}

bool
groups_pass_peer_socket(struct groups *gs, const char *group, int fd)
{
	const struct local_group *p = find_running(gs, group);

	return !gs->stopping && p != NULL &&
	       fdpass_send(p->channel, FDPASS_TLS_PEER, fd, "", 0) == 0;
}

/* Pass requests for /groups/NAME/... to the process of that group. */
bool
groups_pass_http(
    void *ctx, const char *path, int fd, const void *data, size_t len)
{
	static const char prefix[] = "/" GROUPS_DIR "/";
	char name[REGISTRY_NAME_MAX + 1];
	const struct local_group *p;
	size_t n;

	if (strncmp(path, prefix, strlen(prefix)) != 0)
		return false;
	path += strlen(prefix);
	n = strcspn(path, "/");
	if (n == 0 || n >= sizeof(name))
		return false;
	memcpy(name, path, n);
	name[n] = '\0';
	p = find_group_by_text(ctx, name);
	return p != NULL && p->pid > 0 &&
	       fdpass_send(p->channel, FDPASS_HTTP, fd, data, len) == 0;
}

unsigned
groups_request_pages(const struct groups *gs, const char *page,
    struct group_page *part, unsigned max)
{
	unsigned n = 0;

	for (unsigned i = 0; i < gs->count && n < max; i++) {
		const struct local_group *p = gs->group[i];

		if (p->record.removed || (p->pid == 0 && !p->wanted))
			continue;
		(void)snprintf(
		    part[n].name, sizeof(part[n].name), "%u", p->record.id);
		if (p->record.name[0] != '\0')
			memcpy(
			    part[n].name, p->record.name, sizeof(part[n].name));
		part[n].fd =
		    p->pid > 0 ? group_pages_request(p->channel, page) : -1;
		mp_buf_init(&part[n++].text);
	}
	return n;
}

/* ---- all groups -------------------------------------------------------- */

/*
 * Note the cluster of this server.  If it has just joined one, restart the
 * groups, because their links may lead to another cluster.
 */
static void
update_cluster(struct groups *gs)
{
	const struct identity *id = host_identity(gs->host);
	struct host_cluster *c = &gs->cluster;

	if (c->count > 0 && memcmp(c->id[0], id->cluster, IDENTITY_ID_LEN) == 0)
		return;
	memcpy(c->id[0], id->cluster, IDENTITY_ID_LEN);
	memcpy(&c->id[1], id->former, sizeof(id->former));
	c->count = 1 + id->former_count;
	groups_signal(gs, SIGTERM);
}

int
groups_new(struct event_base *base, struct host *host,
    const struct groups_options *opt, struct groups **out)
{
	struct groups *gs = calloc(1, sizeof(*gs));
	const struct held_calls calls = {
	    note_removal_cb, release_client_cb, gs};

	if (gs == NULL)
		return -ENOMEM;
	gs->base = base;
	gs->host = host;
	gs->was_untrusted = !host_is_trusted(host);
	gs->opt = *opt;
	gs->start_rev = host_current_rev(host);
	gs->rev = UINT64_MAX;
	gs->child = evsignal_new(base, SIGCHLD, child_cb, gs);
	gs->held = held_new(host, opt->election_ns, &calls);
	if (gs->held == NULL || gs->child == NULL ||
	    event_add(gs->child, NULL) < 0) {
		groups_free(gs);
		return -ENOMEM;
	}
	update_cluster(gs);
	find_groups_on_disk(gs);
	read_registry(gs);
	*out = gs;
	return 0;
}

void
groups_free(struct groups *gs)
{
	if (gs == NULL)
		return;
	for (unsigned i = 0; i < gs->count; i++) {
		if (gs->group[i]->pid > 0) {
			(void)kill(gs->group[i]->pid, SIGKILL);
			(void)waitpid(gs->group[i]->pid, NULL, 0);
			close_channel(gs->group[i]);
		}
		free(gs->group[i]);
	}
	if (gs->child != NULL)
		event_free(gs->child);
	held_free(gs->held);
	free(gs);
}

static bool
is_unused(const struct local_group *p)
{
	return p->pid == 0 && !p->wanted && !p->foreign && !p->lost;
}

uint64_t
groups_tick(struct groups *gs, struct host_time t)
{
	uint32_t share = groups_count(gs);
	uint64_t next = held_tick(gs->held, t.mono_ns);
	const struct plan *plan = NULL;
	struct local_group *p;

	if (gs->stopping)
		return next;
	gs->was_untrusted |= host_identity(gs->host)->forgetful;
	update_cluster(gs);
	if (gs->start_rev == UINT64_MAX) {
		gs->start_rev = host_current_rev(gs->host);
		if (gs->start_rev != UINT64_MAX)
			gs->rev = UINT64_MAX; /* read all records again */
	}
	if (host_rev(gs->host) != gs->rev) {
		if (t.mono_ns - gs->read_ns >= GROUPS_READ_NS) {
			gs->read_ns = t.mono_ns;
			gs->rev = host_rev(gs->host);
			read_registry(gs);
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
		send_change(p, FDPASS_SHARE, share, &p->share);
		send_change(p, FDPASS_LEVEL, host_level(gs->host), &p->level);
		(void)send_notice(gs, p, &plan);
		if (p->pid > 0 || !p->wanted)
			continue;
		if (t.mono_ns >= p->retry_ns)
			start_or_retry(gs, p, 0, "");
		if (p->pid == 0 && p->retry_ns < next)
			next = p->retry_ns;
	}
	return next;
}

void
groups_signal(struct groups *gs, int sig)
{
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->group[i]->pid > 0)
			(void)kill(gs->group[i]->pid, sig);
}

void
groups_stop(struct groups *gs)
{
	gs->stopping = true;
	held_stop(gs->held);
	groups_signal(gs, SIGTERM);
}

bool
groups_exited(const struct groups *gs)
{
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->group[i]->pid > 0)
			return false;
	return true;
}

bool
groups_unused(const struct groups *gs)
{
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->group[i]->pid > 0 || gs->group[i]->wanted)
			return false;
	return true;
}
