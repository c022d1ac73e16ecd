/*
 * start_groups.h - start and restart the processes of all groups except the
 * first.
 *
 * The first process serves group 1 and listens on all addresses.  The store of
 * group 1 contains the registry of groups (raftctl/lib/records/registry.h).
 * For every other group with a replica on this server, the first process starts
 * a separate raftd process, which uses the directory DIR/groups/ID
 * (group_process.h).  The first process passes new connections for a group to
 * the process of that group (fdpass.h).  Clients first wait until group 1 has
 * confirmed that their group still exists (held_clients.h).
 *
 * Separate processes have three advantages.  A group with a damaged log, a
 * failing disk or a large state does not stop or delay other groups.  Each
 * group can run on its own CPU.  Every tool can read the directory of a group,
 * because it is an ordinary data directory.
 *
 * local_groups.h decides which processes run, and which client reaches them.
 *
 * All group processes exit when the first process exits or is killed.  A group
 * process that exits on its own is restarted.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CHILDREN_START_GROUPS_H
#define RAFTD_SERVER_CHILDREN_START_GROUPS_H

#include <stdbool.h>

#include "raftd/host/host.h"
#include "raftd/host/report/health.h"
#include "raftd/server/children/held_clients.h"
#include "raftd/server/children/local_groups.h"
#include "raftd/server/children/policy.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/conf/conf.h"
#include "raftd/server/monitor/group_health.h"
#include "raftd/server/monitor/group_pages.h"
#include "raftd/server/peers/peer.h"

struct groups_options {
	const char *dir; /* data directory of the server */
	char **argv;	 /* our command line, reused for the group processes */
	const struct policy_message *policy; /* borrowed, and can change */
	uint64_t election_ns;
	int shared_reads_fd; /* for the group processes, or -1 */
	/* Serve a held client that its group cannot take.  Take ownership of
	 * the descriptor and the data. */
	void (*take_back)(void *ctx, struct fdpass_message *);
	void *ctx;
};

struct blocks;
struct event_base;
struct groups;

/*
 * Start the groups that have files on this server.  The host must outlive the
 * struct groups.  Return 0 or -errno.
 */
int groups_new(struct event_base *, struct host *,
    const struct groups_options *, struct groups **);
/*
 * Kill the remaining processes, and free the struct groups.  The argument can
 * be NULL.
 */
void groups_free(struct groups *);

/*
 * Handle changes in the registry, and restart processes.  Return the next
 * deadline (mono_ns).
 */
uint64_t groups_tick(struct groups *, struct host_time);
/*
 * Ask all processes to stop.  Before they exit, they inform their clients and
 * transfer leadership.
 */
void groups_stop(struct groups *);
/* Return whether all processes have exited. */
bool groups_exited(const struct groups *);
/* Return the number of groups that run here, including the first. */
uint32_t groups_count(const struct groups *);
/* Return true if no group except group 1 runs here or is waiting to start. */
bool groups_unused(const struct groups *);
/* Add the sizes and limits that the running processes have reported. */
void groups_add_stores(const struct groups *, struct host_store *sum);
/* Send groups_options.policy to each process that lacks it. */
enum policy_state groups_send_policy(struct groups *, uint64_t now_ns);
/* Send SIGHUP or SIGUSR1 to all processes. */
void groups_signal(struct groups *, int signal);

/*
 * Pass connections to the processes of other groups: groups_route() is for
 * clients, groups_pass_peer() for servers, and groups_pass_http() for HTTP
 * requests.  `ctx` is a struct groups.
 */
const struct service_route *groups_route(struct groups *);
bool groups_pass_peer(
    void *ctx, const struct host_hello *, int fd, const void *, size_t len);
/* Set the number of descriptors that held clients may use. */
void groups_set_spare_fds(struct groups *, uint64_t count);
/* Handle the host's reply to HELD_CLIENT_ID. */
void groups_handle_reply(struct groups *, const struct host_reply *);
/* Pass the socket of a server before its TLS handshake.  Start no process. */
bool groups_pass_peer_socket(struct groups *, const char *group, int fd);
/*
 * If the group has no replica here and the other server wants to add one,
 * create the replica.  Return true if the group has a process.
 */
bool groups_start_for_peer(struct groups *, const struct host_hello *);
bool groups_pass_http(
    void *ctx, const char *path, int fd, const void *, size_t len);
/*
 * Request an HTTP page from each replica that this server has, or should have.
 * Initialize one element of the array for each, and return their number.
 */
unsigned groups_request_pages(
    const struct groups *, const char *page, struct group_page[GROUPS_MAX]);
/* Get the health of the same replicas, and return their number. */
unsigned groups_get_health(
    const struct groups *, struct group_health[GROUPS_MAX]);

#endif
