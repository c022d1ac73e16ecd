/*
 * local_groups.h - decide which groups run on this server, and what their
 * processes are told.
 *
 * The module has no processes, files or clock of its own.  start_groups.c and
 * the simulator provide them as struct local_env.
 *
 * Invariants: a group whose directory contains the file `identity` is served
 * until the registry marks the group as removed.  If this file is missing, a
 * replica is created only in two cases: the record of the group lists this
 * server as an initial member, or a member on another server of this cluster
 * connects in order to add the replica.  The file REPLICA_LEFT records
 * the removal of a replica, so that the replica is not created again.  Each
 * process gets the notices of group 1 before any client, and sends its reports
 * back (raftd/host/placement/placement.h).
 *
 * Limits: GROUPS_MAX groups in addition to group 1.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CHILDREN_LOCAL_GROUPS_H
#define RAFTD_SERVER_CHILDREN_LOCAL_GROUPS_H

#include "raftd/server/children/replica_files.h"
#include "raftd/server/children/restart_delay.h"
#include "raftd/server/os/fdpass.h"

#define GROUPS_MAX 64
#define GROUPS_READ_NS 100000000ull /* minimum time between registry reads */
#define GROUPS_RETRY_MIN_NS 100000000ull
#define GROUPS_RETRY_MAX_NS 30000000000ull

/* None of these functions calls the module.  An `int` is 0 or -errno. */
struct local_env {
	void *ctx;
	struct host_time (*now)(void *ctx);
	void (*log)(void *ctx, enum host_log_level, const char *fields);

	/* Return true if a group has this file.  "" is its directory. */
	bool (*has_file)(void *ctx, uint32_t group, const char *name);
	int (*open_directory)(void *ctx, uint32_t group, struct disk *);
	void (*close_directory)(void *ctx, struct disk *);
	/* Rename the directory of a damaged member, for later inspection. */
	int (*set_aside)(void *ctx, uint32_t group, uint64_t member);

	/* Start a process.  Call local_groups_handle_exit() when it ends. */
	int (*start)(void *ctx, const struct group_setup *);
	void (*stop)(void *ctx, uint32_t group);
	/* Send a message to a process.  -EAGAIN: its channel is full. */
	int (*send)(void *ctx, uint32_t group, enum fdpass_kind, const void *,
	    size_t len);
	bool (*has_room)(void *ctx, uint32_t group);

	/* Send a held client like a message.  The caller still owns it. */
	int (*pass_client)(void *ctx, uint32_t group, void *client);
	/* Take ownership of a held client whose group cannot serve it. */
	void (*take_back)(void *ctx, void *client);
	void (*free_client)(void *ctx, void *client);
};

/* A group that runs on this server, or can start here. */
struct local_group {
	/* record.name is "" if the group's name is not known */
	struct registry_group record;
	bool is_running;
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
	uint64_t version;	    /* of the last notice, or 0 */
	struct group_notice notice; /* the last one that was sent */
	struct restart_delay delay;
	uint64_t retry_ns;
};

struct local_groups;

/*
 * Return NULL if out of memory.  The host serves group 1, and must outlive the
 * result.  Before the first tick, report each directory of a group, and call
 * local_groups_read_registry().
 */
struct local_groups *local_groups_new(
    struct host *, const struct local_env *, uint64_t election_ns);
void local_groups_add_directory(struct local_groups *, uint32_t group);
void local_groups_read_registry(struct local_groups *);
/* Stop no process.  The argument can be NULL. */
void local_groups_free(struct local_groups *);

/*
 * Handle changes in the registry, and restart processes.  Return the next
 * deadline (mono_ns).
 */
uint64_t local_groups_tick(struct local_groups *, struct host_time);
/* Note the exit status of a process, or with -1 its death by a signal. */
void local_groups_handle_exit(
    struct local_groups *, uint32_t group, int status);
/* Ask all processes to stop, and start no more. */
void local_groups_stop(struct local_groups *);
/*
 * If the group has no replica here and the other server wants to add one,
 * create the replica.  Return true if the group has a process.
 */
bool local_groups_start_for_peer(
    struct local_groups *, const struct host_hello *);

/*
 * Find the group that a client names.  Return 1 and set *group if its process
 * takes clients, 0 if it has no replica here, or -errno with a refusal in *why.
 */
int local_groups_route(const struct local_groups *, const char *name,
    uint32_t *group, struct wire_error *why);
/* Take ownership of a client until held_clients.h releases it, or refuse it. */
bool local_groups_hold(struct local_groups *, uint32_t group, void *client);
/* Set the number of descriptors that held clients may use. */
void local_groups_set_spare_fds(struct local_groups *, uint64_t count);
/* Handle the host's reply to HELD_CLIENT_ID. */
void local_groups_handle_reply(
    struct local_groups *, const struct host_reply *);
/* Set a refusal "group 'NAME' TEXT". */
void local_groups_refuse(
    struct wire_error *, enum wire_status, const char *name, const char *text);

/* Return a group by name or number, or by position, or else NULL. */
const struct local_group *local_groups_find(
    const struct local_groups *, const char *text);
const struct local_group *local_groups_at(
    const struct local_groups *, unsigned position);
/* Return the number of groups that run here or wait to, including group 1. */
uint32_t local_groups_count(const struct local_groups *);

static inline bool
local_group_is_removed(const struct local_group *p)
{
	return p->record.removed || p->is_gone;
}

#endif
