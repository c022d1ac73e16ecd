/*
 * placement.h - the groups of a cluster, and which servers host their replicas.
 *
 * The servers are the members of group 1.  Each group reports its own members,
 * and its record in group 1 names their servers (replica_set.h).  Without such
 * a record, a member belongs to the server with the same address, and a group
 * that does not respond is taken to have its first members.
 *
 * Unless its comment says otherwise, each function that returns an int returns
 * a negative number if the command should continue, else the exit status.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_GROUPS_PLACEMENT_H
#define RAFTCTL_COMMAND_MEMBERS_GROUPS_PLACEMENT_H

#include "raftctl/command/members/voters/member_list.h"
#include "raftctl/lib/placement/plan.h"
#include "raftctl/lib/placement/tolerance.h"

struct placed_group {
	struct registry_group record;
	/* members.count is 0 if the group does not respond */
	struct members members;
	struct wire_error error; /* reason if the group does not respond */
	int server[MEMBERS_MAX]; /* each member's index in placement.servers */
	unsigned placed;	 /* number of items in `server` */
	/* index of the configuration that a replica has reported, or 0 */
	uint64_t replica_config;
	bool is_located; /* `server` is from the leader or from a replica */
	int leader;	 /* index in placement.servers */
	bool is_led_from_outside; /* its leader's server has left the cluster */
	/* It has no move, and members that its record does not have yet. */
	bool is_ahead;
	bool has_withdrawals;	 /* in its stored record */
	bool is_changed;	 /* placement_write() must store its record */
	bool is_claimed;	 /* that change is more than new moves */
	bool is_named;		 /* that change clears `is_unnamed` */
	uint32_t planned_before; /* plan_group.later before that change */
};

struct new_group {
	struct registry_group record;
	unsigned wanted; /* replicas */
	bool is_unnamed; /* see struct replica_set */
};

struct placement {
	struct members servers;
	struct placed_group *group; /* all groups except removed ones */
	size_t cap;
	unsigned count;
	/* The same servers and groups, in the same order. */
	struct plan plan;
	bool is_first_changed;	/* like placed_group.is_changed */
	uint64_t silent_end_ms; /* see placement_await_group() */
};

static inline struct plan_group *
placement_planned(const struct placement *p, const struct placed_group *g)
{
	return &p->plan.group[g - p->group];
}

static inline bool
placement_is_recorded(const struct placement *p, const struct placed_group *g)
{
	return plan_is_reported(&p->plan, &placement_planned(p, g)->set);
}

/* ---- group_records.c ----------------------------------------------------- */

/* Read only the servers and the registry, and print no error. */
enum wire_status placement_read_registry(
    struct cli *, struct placement *, struct wire_error *);
/*
 * Do the same with a stale read, which also works on a follower with
 * `--follower-reads refuse`.  Do not use the result to change the registry.
 */
enum wire_status placement_peek_registry(
    struct cli *, struct placement *, struct wire_error *);
/* Run placement_read_registry(), and read the registry's counter. */
int placement_load_registry(struct cli *, struct placement *);
/* Run placement_load_registry(), and set plan.cluster. */
int placement_load_records(struct cli *, struct placement *);
/* Set plan.cluster from the status of a server. */
void placement_read_cluster(struct placement *, json_t *status);
void placement_release(struct placement *);
/* Ask the leader again which servers are in sync. */
int placement_update_sync(struct cli *, struct placement *);

/* Write a key of the registry. */
int placement_put(struct cli *, const char *key, const char *value, size_t len);
/*
 * Store the changed records, or one record.  If another writer has changed one
 * since it was read, set *is_written to false.
 */
int placement_write(struct cli *, const struct placement *, bool *is_written);
int placement_write_set(
    struct cli *, const struct replica_set *, bool *is_written);
/* Report that each attempt to write has met another writer. */
int placement_fail_busy(struct cli *);
/*
 * Take the next ID from the registry's counter, and store it in *number.  If a
 * group is given, register the group under this ID.  Return 0 on success.
 * Return 1 if another client has changed the registry since it was loaded.
 * After an error, print it, set cli->status to the exit status, and return a
 * negative number.
 */
int placement_assign_number(struct cli *, const struct placement *,
    struct new_group *, uint64_t *number);

/* ---- placement.c --------------------------------------------------------- */

/*
 * Return a copy of the cli with `group` selected.  The caller must close the
 * copy's connection, `sync`.
 */
struct cli placement_select_group(const struct cli *, const char *group);

/*
 * Read all groups and their members.  The cli must have group 1 selected.  Wait
 * at most one second for each group on a fast link.  Time spent on a group that
 * does not respond does not count against the time limit.
 */
int placement_load(struct cli *, struct placement *);
/* Run placement_load(), and find a group. */
int placement_load_group(struct cli *, const char *group, struct placement *,
    struct placed_group **g);
/* Ask one group again for its members. */
void placement_read_group(
    struct cli *, struct placement *, struct placed_group *);
/*
 * Ask a group again until it responds, and return true if it does.  All such
 * waits of a placement together take at most `limit_ms` and the time limit.
 */
bool placement_await_group(
    struct cli *, struct placement *, struct placed_group *, uint32_t limit_ms);
/* Find the servers of a group's members again. */
void placement_locate(struct placement *, struct placed_group *);
/*
 * Ask all servers about the groups that have not responded, and use the newest
 * configuration that a replica has.  The time limit excludes this search.
 */
void placement_ask_replicas(struct cli *, struct placement *);

/* Find a group by name or number, or return NULL. */
struct placed_group *placement_find(struct placement *, const char *group);
/* Return the index of a server, or PLAN_NOWHERE. */
int placement_find_server(const struct placement *, uint64_t id);
int placement_find_address(const struct placement *, const char *address);
int64_t placement_server_id(const struct placement *, int server);
bool placement_has_replica(const struct placed_group *, int server);
/* Return the member on the server with this index, or NULL. */
const struct member *placement_find_member(
    const struct placed_group *, int server);
/* Return the member on a server, which may have left the cluster, or NULL. */
const struct member *placement_find_old(
    const struct placement *, const struct placed_group *, uint64_t server);

/*
 * Check that a server may leave the cluster.  The server must not have replicas
 * of other groups, because they would be lost when the server is switched off.
 * If the user has selected a group other than group 1, the change removes only
 * a replica, and is always allowed.  Unless `has_unasked` is NULL, a replica
 * that the cluster has added by itself only sets that flag.
 */
int placement_check_removal(struct cli *, uint64_t server, bool *has_unasked);
/*
 * If a server is down, warn of each silent group without a record.  That group
 * can have moved there.
 */
void placement_warn_of_silent(
    struct cli *, const struct placement *, uint64_t server);

/*
 * Choose a server with plan_choose(), but wait for servers that are not in sync
 * yet.  These servers may be lagging, or a new leader may not have heard from
 * them yet.  After a wait, restart the time limit.  Store the server's index or
 * PLAN_NOWHERE in *to.
 */
int placement_wait_for_server(
    struct cli *, struct placement *, uint32_t has, int *to);
/*
 * Wait up to one second until all servers are in sync, ignoring the server with
 * index `but`.  The wait is needed because a new leader reports a server as in
 * sync only after receiving a message from that server.
 */
int placement_wait_in_sync(struct cli *, struct placement *, int but);

/*
 * Fill the facts from the leader's list of members, in its order.  The group
 * must have been located; NULL is group 1.  The facts point into the placement.
 */
void placement_get_facts(const struct placement *, const struct placed_group *,
    struct tolerance_facts *);

#endif
