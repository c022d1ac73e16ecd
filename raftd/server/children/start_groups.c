/*
 * start_groups.c - the processes, channels and directories of all groups other
 * than group 1.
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
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/placement/plan.h"
#include "raftctl/lib/program/child.h"
#include "raftd/server/children/group_process.h"
#include "raftd/server/os/clocks.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/traffic.h"
#include "raftwal/directory/registry_note.h"

#define ARGUMENTS_MAX 4096
#define PATH_LEN 512

struct process {
	uint32_t group;
	pid_t pid;
	int channel;		 /* see fdpass.h */
	struct event *readable;	 /* of the channel */
	struct host_store store; /* as last reported */
	struct policy_link policy;
	struct health_report health;
	uint64_t health_ns; /* when it was reported; 0: never */
};

struct groups {
	struct event_base *base;
	struct host *host;
	struct groups_options opt;
	struct local_groups *local;
	struct service_route route;
	struct event *child;
	struct process process[GROUPS_MAX];
	unsigned count;
	bool stopping;
};

/* ---- directories --------------------------------------------------------- */

static void
get_path(
    const struct groups *gs, uint32_t id, const char *file, char path[PATH_LEN])
{
	(void)snprintf(path, PATH_LEN, "%s/" GROUPS_DIR "/%u%s%s", gs->opt.dir,
	    id, file[0] != '\0' ? "/" : "", file);
}

static bool
has_file_cb(void *ctx, uint32_t group, const char *name)
{
	char path[PATH_LEN];

	get_path(ctx, group, name, path);
	return access(path, F_OK) == 0;
}

static int
open_directory_cb(void *ctx, uint32_t group, struct disk *disk)
{
	char path[PATH_LEN];

	get_path(ctx, group, "", path);
	return disk_real_open(path, false, false, disk, NULL);
}

static void
close_directory_cb(void *ctx, struct disk *disk)
{
	(void)ctx;
	disk_real_close(disk);
}

static int
set_aside_cb(void *ctx, uint32_t group, uint64_t member)
{
	char from[PATH_LEN], aside[PATH_LEN + 48];

	get_path(ctx, group, "", from);
	(void)snprintf(aside, sizeof(aside), "%s.damaged-%llu", from,
	    (unsigned long long)member);
	return rename(from, aside) < 0 ? -errno : 0;
}

/*
 * Check the parent directory of the group directories.  It may be missing: the
 * process of a group creates it, because mkdir(2) can block.
 */
static int
check_groups_directory(const struct groups *gs)
{
	char path[PATH_LEN];
	int fd;

	(void)snprintf(path, sizeof(path), "%s/" GROUPS_DIR, gs->opt.dir);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	(void)close(fd);
	return 0;
}

static void
find_groups_on_disk(struct groups *gs)
{
	char path[PATH_LEN];
	struct dirent *e;
	uint64_t id;
	DIR *d;

	(void)snprintf(path, sizeof(path), "%s/" GROUPS_DIR, gs->opt.dir);
	d = opendir(path);
	while (d != NULL && (e = readdir(d)) != NULL)
		if (units_u64(e->d_name, &id) == 0 && id <= UINT32_MAX)
			local_groups_add_directory(gs->local, (uint32_t)id);
	if (d != NULL)
		(void)closedir(d);
}

/* ---- channels ------------------------------------------------------------ */

/* Return the process of a group that runs. */
static const struct process *
get_process(const struct groups *gs, uint32_t group)
{
	for (unsigned i = 0; i < gs->count; i++)
		if (gs->process[i].group == group)
			return &gs->process[i];
	abort();
}

static int
send_to_group(const struct groups *gs, uint32_t group, enum fdpass_kind kind,
    int fd, const void *data, size_t len)
{
	return fdpass_send(
	    get_process(gs, group)->channel, kind, fd, data, len);
}

static int
send_policy(const struct groups *gs, struct process *p, uint64_t now_ns)
{
	const struct policy_message *m = gs->opt.policy;
	int error;

	if (!policy_is_due(&p->policy, m->serial, now_ns))
		return 0;
	error = m->bytes.failed ? -ENOMEM
				: fdpass_send(p->channel, FDPASS_POLICY, -1,
				      m->bytes.data, m->bytes.len);
	if (error == 0) {
		p->policy.sent = m->serial;
		p->policy.sent_ns = now_ns;
	}
	return error;
}

enum policy_state
groups_send_policy(struct groups *gs, uint64_t now_ns)
{
	enum policy_state all = POLICY_ENFORCED;

	for (struct process *p = gs->process; p < gs->process + gs->count;
	     p++) {
		(void)send_policy(gs, p, now_ns);
		all = MIN(
		    all, policy_get_state(&p->policy, gs->opt.policy->serial));
	}
	return all;
}

static int
send_cb(void *ctx, uint32_t group, enum fdpass_kind kind, const void *data,
    size_t len)
{
	return send_to_group(ctx, group, kind, -1, data, len);
}

static bool
has_room_cb(void *ctx, uint32_t group)
{
	struct pollfd channel = {
	    .fd = get_process(ctx, group)->channel, .events = POLLOUT};

	return poll(&channel, 1, 0) > 0;
}

static void
note_state(struct groups *gs, int channel, const struct fdpass_message *m)
{
	for (struct process *p = gs->process; p < gs->process + gs->count;
	     p++) {
		if (p->channel == channel && m->kind == FDPASS_STORE)
			memcpy(&p->store, m->data, m->len);
		if (p->channel == channel && m->kind == FDPASS_ENFORCED)
			memcpy(&p->policy.confirmed, m->data, m->len);
		if (p->channel == channel && m->kind == FDPASS_HEALTH) {
			memcpy(&p->health, m->data, m->len);
			p->health_ns = now().mono_ns;
		}
	}
}

static void
report_cb(evutil_socket_t fd, short what, void *arg)
{
	struct groups *gs = arg;
	struct fdpass_message m;
	struct host_traffic traffic;
	struct replica_set set;
	int ret;

	(void)what;
	while ((ret = fdpass_receive(fd, &m)) > 0) {
		if (m.kind == FDPASS_REPORT && m.len == sizeof(set)) {
			memcpy(&set, m.data, sizeof(set));
			host_handle_report(gs->host, &set);
		}
		if (m.kind == FDPASS_TRAFFIC && m.len == sizeof(traffic)) {
			memcpy(&traffic, m.data, sizeof(traffic));
			traffic_add(traffic.sent, traffic.received);
		}
		if (m.kind == FDPASS_STORE &&
		    m.len == sizeof(struct host_store))
			note_state(gs, fd, &m);
		if (m.kind == FDPASS_HEALTH &&
		    m.len == sizeof(struct health_report))
			note_state(gs, fd, &m);
		if (m.kind == FDPASS_ENFORCED && m.len == sizeof(uint64_t))
			note_state(gs, fd, &m);
		free(m.data);
	}
	for (unsigned i = 0; i < gs->count && ret == -EPIPE; i++)
		if (gs->process[i].channel == fd)
			(void)event_del(gs->process[i].readable);
}

static void
close_channel(struct process *p)
{
	if (p->readable != NULL)
		event_free(p->readable);
	(void)close(p->channel);
}

/* Open the channel of a group.  Return the other end, or -errno. */
static int
open_channel(struct groups *gs, struct process *p)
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

/* ---- processes ----------------------------------------------------------- */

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

static void
log_start(const struct groups *gs, const struct group_setup *s, pid_t pid)
{
	struct registry_note note = {.name = "-"};
	char path[PATH_LEN];

	get_path(gs, s->group, "", path);
	if (s->record.name[0] != '\0')
		memcpy(note.name, s->record.name, sizeof(note.name));
	else if (!note_read(path, &note) || note.name[0] == '\0')
		note = (struct registry_note){.name = "-"};
	log_event(HOST_INFO, "event=group.start group=%u name=%s pid=%d",
	    s->group, note.name, (int)pid);
}

static int
start_cb(void *ctx, const struct group_setup *s)
{
	struct groups *gs = ctx;
	struct process p = {.group = s->group};
	int error = check_groups_directory(gs);
	const int other_end = error < 0 ? error : open_channel(gs, &p);

	if (other_end < 0)
		return other_end;
	error = fdpass_send(
	    p.channel, FDPASS_SETUP, gs->opt.shared_reads_fd, s, sizeof(*s));
	/* The policy must precede the first client. */
	if (error == 0)
		error = send_policy(gs, &p, now().mono_ns);
	if (error == 0)
		error = spawn_raftd(gs, s->group, other_end, &p.pid);
	(void)close(other_end);
	if (error < 0) {
		close_channel(&p);
		return error;
	}
	gs->process[gs->count++] = p;
	log_start(gs, s, p.pid);
	return 0;
}

static void
stop_cb(void *ctx, uint32_t group)
{
	(void)kill(get_process(ctx, group)->pid, SIGTERM);
}

static void
handle_exit(struct groups *gs, struct process *p, int status)
{
	const int code = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
	const uint32_t group = p->group;

	log_event(code == EXIT_OK ? HOST_INFO : HOST_ERROR,
	    "event=group.end group=%u pid=%d status=%d signal=%d%s", group,
	    (int)p->pid, code, WIFSIGNALED(status) ? WTERMSIG(status) : 0,
	    code == EXIT_DATA ? " advice=\"replace the damaged replica with "
				"'raftctl group move'\""
			      : "");
	close_channel(p);
	*p = gs->process[--gs->count];
	local_groups_handle_exit(gs->local, group, code);
}

static void
child_cb(evutil_socket_t sig, short what, void *arg)
{
	struct groups *gs = arg;
	int status;

	(void)sig;
	(void)what;
	for (unsigned i = gs->count; i-- > 0;)
		if (waitpid(gs->process[i].pid, &status, WNOHANG) > 0)
			handle_exit(gs, &gs->process[i], status);
}

/* ---- clients ------------------------------------------------------------- */

/* A held client is a struct fdpass_message. */
static int
pass_client_cb(void *ctx, uint32_t group, void *client)
{
	const struct fdpass_message *m = client;

	return send_to_group(ctx, group, m->kind, m->fd, m->data, m->len);
}

static void
take_back_cb(void *ctx, void *client)
{
	const struct groups *gs = ctx;

	gs->opt.take_back(gs->opt.ctx, client);
	free(client);
}

static void
free_client_cb(void *ctx, void *client)
{
	struct fdpass_message *m = client;

	(void)ctx;
	if (m->fd >= 0)
		(void)close(m->fd);
	free(m->data);
	free(m);
}

/*
 * Hold a copy of a client for the process of a group.  Unless `who` is NULL,
 * the message has that name with its NUL, followed by the bytes already read.
 */
static bool
hold_client(struct groups *gs, uint32_t group, const char *who, int fd,
    const void *data, size_t len)
{
	const size_t who_len = who != NULL ? strlen(who) + 1 : 0;
	struct fdpass_message *m = malloc(sizeof(*m));

	if (m == NULL)
		return false;
	*m = (struct fdpass_message){
	    who != NULL ? FDPASS_CLIENT : FDPASS_TLS_CLIENT,
	    fcntl(fd, F_DUPFD_CLOEXEC, 0), malloc(who_len + len + 1),
	    who_len + len};
	if (m->data != NULL && who != NULL) {
		memcpy(m->data, who, who_len);
		memcpy(m->data + who_len, data, len);
	}
	if (m->fd >= 0 && m->data != NULL &&
	    local_groups_hold(gs->local, group, m))
		return true;
	free_client_cb(gs, m);
	return false;
}

void
groups_set_spare_fds(struct groups *gs, uint64_t count)
{
	local_groups_set_spare_fds(gs->local, count);
}

void
groups_handle_reply(struct groups *gs, const struct host_reply *reply)
{
	local_groups_handle_reply(gs->local, reply);
}

static int
pass_client(void *ctx, const char *name, const char *who, int fd,
    const void *data, size_t len, struct wire_error *why)
{
	struct groups *gs = ctx;
	uint32_t group;
	const int ret = local_groups_route(gs->local, name, &group, why);

	return ret <= 0 || hold_client(gs, group, who, fd, data, len) ? ret
								      : -EBUSY;
}

static bool
pass_client_socket(void *ctx, const char *name, int fd)
{
	struct groups *gs = ctx;
	struct wire_error why;
	uint32_t group;

	return local_groups_route(
		   gs->local, registry_group_text(name), &group, &why) > 0 &&
	       hold_client(gs, group, NULL, fd, NULL, 0);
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
	local_groups_refuse(
	    why, WIRE_USAGE, group, "does not exist in this cluster");
	if (registry_page(answer, &page) < 0)
		return 0;
	while (registry_next(&page, &g) > 0)
		if (!g.removed && (g.id == id || strcmp(g.name, group) == 0)) {
			local_groups_refuse(why, WIRE_NO_LEADER, group,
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

/* ---- other connections --------------------------------------------------- */

bool
groups_start_for_peer(struct groups *gs, const struct host_hello *h)
{
	return local_groups_start_for_peer(gs->local, h);
}

bool
groups_pass_peer(
    void *ctx, const struct host_hello *h, int fd, const void *data, size_t len)
{
	return groups_start_for_peer(ctx, h) &&
	       send_to_group(ctx, h->group, FDPASS_PEER, fd, data, len) == 0;
}

bool
groups_pass_peer_socket(struct groups *gs, const char *name, int fd)
{
	const struct local_group *p =
	    local_groups_find(gs->local, registry_group_text(name));

	return !gs->stopping && p != NULL && !local_group_is_removed(p) &&
	       p->is_running &&
	       send_to_group(gs, p->record.id, FDPASS_TLS_PEER, fd, "", 0) == 0;
}

/* Pass requests for /groups/NAME/... to the process of that group. */
bool
groups_pass_http(
    void *ctx, const char *path, int fd, const void *data, size_t len)
{
	static const char prefix[] = "/" GROUPS_DIR "/";
	const struct groups *gs = ctx;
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
	p = local_groups_find(gs->local, name);
	return p != NULL && p->is_running &&
	       send_to_group(gs, p->record.id, FDPASS_HTTP, fd, data, len) == 0;
}

/* ---- the replicas of this server ----------------------------------------- */

struct replica {
	uint32_t group;
	const char *name;	       /* "": unknown */
	const struct process *process; /* NULL: it does not run */
};

static bool
is_listed(const struct replica *list, unsigned count, uint32_t group)
{
	for (unsigned i = 0; i < count; i++)
		if (list[i].group == group)
			return true;
	return false;
}

/* List the replicas.  Only group 1 knows those that have lost their files. */
static unsigned
list_replicas(const struct groups *gs, struct replica list[GROUPS_MAX])
{
	const struct plan *plan = host_plan(gs->host);
	const uint32_t self =
	    plan_bit(plan_find_server(plan, host_identity(gs->host)->id));
	const struct local_group *p;
	unsigned n = 0;

	for (unsigned i = 0; (p = local_groups_at(gs->local, i)) != NULL; i++)
		if (!p->record.removed && (p->is_running || p->wanted))
			list[n++] =
			    (struct replica){p->record.id, p->record.name,
				p->is_running ? get_process(gs, p->record.id)
					      : NULL};
	for (size_t i = 0; i < plan->groups && n < GROUPS_MAX; i++) {
		const struct plan_group *g = &plan->group[i];

		if ((g->now & self) != 0 && !is_listed(list, n, g->set.group))
			list[n++] =
			    (struct replica){g->set.group, g->name, NULL};
	}
	return n;
}

static void
get_name(const struct replica *r, char name[REGISTRY_NAME_MAX + 1])
{
	if (r->name[0] != '\0')
		(void)snprintf(name, REGISTRY_NAME_MAX + 1, "%s", r->name);
	else
		(void)snprintf(name, REGISTRY_NAME_MAX + 1, "%u", r->group);
}

unsigned
groups_request_pages(const struct groups *gs, const char *page,
    struct group_page part[GROUPS_MAX])
{
	struct replica list[GROUPS_MAX];
	const unsigned count = list_replicas(gs, list);

	for (unsigned i = 0; i < count; i++) {
		const struct process *p = list[i].process;

		get_name(&list[i], part[i].name);
		part[i].fd =
		    p != NULL ? group_pages_request(p->channel, page) : -1;
		mp_buf_init(&part[i].text);
	}
	return count;
}

unsigned
groups_get_health(const struct groups *gs, struct group_health out[GROUPS_MAX])
{
	static const struct health_report missing = {
	    HEALTH_OWN, "its replica does not run: see the server's log"};
	static const struct health_report silent = {
	    HEALTH_OWN, "its replica does not respond"};
	struct replica list[GROUPS_MAX];
	const unsigned count = list_replicas(gs, list);
	const uint64_t now_ns = now().mono_ns;

	for (unsigned i = 0; i < count; i++) {
		const struct process *p = list[i].process;

		get_name(&list[i], out[i].name);
		out[i].is_up =
		    p != NULL && p->health_ns != 0 &&
		    (now_ns - p->health_ns) / 1000000 < GROUP_PAGES_TIME_MS;
		out[i].report = out[i].is_up ? p->health
				: p != NULL  ? silent
					     : missing;
	}
	return count;
}

/* ---- all groups ---------------------------------------------------------- */

static struct host_time
now_cb(void *ctx)
{
	(void)ctx;
	return now();
}

static void
log_cb(void *ctx, enum host_log_level level, const char *fields)
{
	(void)ctx;
	log_fields(level, fields);
}

int
groups_new(struct event_base *base, struct host *host,
    const struct groups_options *opt, struct groups **out)
{
	struct groups *gs = calloc(1, sizeof(*gs));
	const struct local_env env = {.ctx = gs,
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
	    .take_back = take_back_cb,
	    .free_client = free_client_cb};

	if (gs == NULL)
		return -ENOMEM;
	gs->base = base;
	gs->host = host;
	gs->opt = *opt;
	gs->child = evsignal_new(base, SIGCHLD, child_cb, gs);
	gs->local = local_groups_new(host, &env, opt->election_ns);
	if (gs->local == NULL || gs->child == NULL ||
	    event_add(gs->child, NULL) < 0) {
		groups_free(gs);
		return -ENOMEM;
	}
	find_groups_on_disk(gs);
	local_groups_read_registry(gs->local);
	*out = gs;
	return 0;
}

void
groups_free(struct groups *gs)
{
	if (gs == NULL)
		return;
	for (unsigned i = 0; i < gs->count; i++) {
		(void)kill(gs->process[i].pid, SIGKILL);
		(void)waitpid(gs->process[i].pid, NULL, 0);
		close_channel(&gs->process[i]);
	}
	if (gs->child != NULL)
		event_free(gs->child);
	local_groups_free(gs->local);
	free(gs);
}

uint64_t
groups_tick(struct groups *gs, struct host_time t)
{
	return local_groups_tick(gs->local, t);
}

void
groups_add_stores(const struct groups *gs, struct host_store *sum)
{
	for (unsigned i = 0; i < gs->count; i++) {
		sum->bytes += gs->process[i].store.bytes;
		sum->limit += gs->process[i].store.limit;
	}
}

void
groups_signal(struct groups *gs, int sig)
{
	for (unsigned i = 0; i < gs->count; i++)
		(void)kill(gs->process[i].pid, sig);
}

void
groups_stop(struct groups *gs)
{
	gs->stopping = true;
	local_groups_stop(gs->local);
}

bool
groups_exited(const struct groups *gs)
{
	return gs->count == 0;
}

uint32_t
groups_count(const struct groups *gs)
{
	return local_groups_count(gs->local);
}

bool
groups_unused(const struct groups *gs)
{
	return groups_count(gs) == 1;
}
