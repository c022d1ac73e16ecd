/*
 * admin.h - the profile "admin": an administrator follows the manual, while
 * files are damaged, disks fill and servers crash.
 *
 * The cluster is a world (gateways/world.h) with group 1 and one stream group.
 * The administrator runs raftctl, raftsnap and raftwal, and trusts them.  A run
 * fails if it breaks one of these rules:
 *
 * 1. While an intact copy exists, no acknowledged key or record is lost, and
 *    all replicas become complete again.
 * 2. `wait healthy` fails while a voter lacks data, unless the voter has not
 *    finished a scrub since the damage.
 * 3. A backup that succeeded can be restored, and has all that was acknowledged
 *    before it began.  With a leader and an intact replica, a backup succeeds.
 * 4. A recovery loses no more than its plan says.
 * 5. A restored or recovered cluster starts above all earlier revisions, at a
 *    revision that no client can influence.
 * 6. In a cluster of `raftctl init`, servers that have lost their volumes serve
 *    nothing without a majority, and `init` refuses them.
 *
 * To keep the condition of rule 1 true, one node is always intact: the checker
 * has found its replicas complete, and nothing has harmed them since.
 *
 *	admin.c			the start and end of a run
 *	admin_knobs.c		the properties that the seed determines
 *	nodes.c			machines, and their processes
 *	harm.c			the faults
 *	items.c			the client, and what was acknowledged to it
 *	check_replicas.c	the rules 1 and 2, by reading the disks
 *	administrator.c		the daily work, and the treatment of problems
 *	members.c		changes of servers and replicas
 *	empty_disks.c		lost disks without witnesses, and late volumes
 *	founding.c		`raftctl init`, and rule 6
 *	backups.c		backups and restores, and rule 3
 *	recovery.c		the recovery after a lost majority, and rule 4
 *	revisions.c		a client with odd requests, and rule 5
 *	removal.c		the removal of a group, and its successor
 *	programs.c		the programs, with a simulated clock
 *	sockets.c		their connections to the servers
 *	directories.c		copies of disks in real directories
 */
#ifndef TESTS_SIM_ADMIN_ADMIN_H
#define TESTS_SIM_ADMIN_ADMIN_H

#include "tests/sim/gateways/tasks.h"
#include "tests/sim/sim_server.h"

#define KEY_GROUP 1
#define STREAM_GROUP 2
#define STREAM_GROUP_NAME "logs"

/* This bit of conf.admin_steps founds the cluster with `raftctl init`. */
#define ADMIN_STEP_INIT (UINT64_C(1) << 16)

/* A set of nodes has one bit for each. */
#define NODE_BIT(n) (UINT32_C(1) << (n))
#define FOR_EACH_NODE(n, set)                               \
	for (unsigned(n) = 0; (n) < SIM_SERVERS_MAX; (n)++) \
		if ((set)&NODE_BIT(n))

struct replica {
	bool is_harmed;	 /* since the checker has last found it complete */
	uint64_t scrubs; /* of its server, at the last harm */
	/* time from which the server must know all harm; UINT64_MAX: not yet */
	uint64_t known_ns;
	uint64_t unreleased_ns; /* last turn before it released its base */
	uint64_t turn_ns;	/* time of the last turn of its server */
	/* start of the server that last knew of damage in its archive, or 0 */
	uint32_t damaged_life;
};

struct node {
	struct replica replica[STREAM_GROUP + 1]; /* by group */
	bool is_on;				  /* its service is started */
	bool is_upgraded;
	bool has_lost_disk;
	bool joins;	  /* its settings have `join` instead of `bootstrap` */
	uint64_t left_id; /* of its last removed replica */
	/* ends of its current faults */
	uint64_t down_until, cut_until, full_until;
};

/* The last restore or recovery of group 1. */
struct renewal {
	bool is_unchecked;
	uint64_t above; /* revision that the new cluster must exceed */
	uint64_t begun_ns, ended_ns; /* of the programs; 0: never */
};

struct admin {
	struct world world; /* first, because it is the owner of the groups */
	struct task *task;  /* of the administrator */
	struct node node[SIM_SERVERS_MAX];
	struct items *items;
	/* The nodes that shall be members, and that shall have a replica of the
	 * stream group. */
	uint32_t wanted, wanted_replicas;
	uint32_t used, lost; /* were ever set up; must never start again */
	uint32_t intact;
	bool is_calm;	    /* no new faults; those that can end have ended */
	bool is_quiet;	    /* the client does not write */
	bool is_renewed;    /* the cluster was recovered or restored */
	bool is_done;	    /* the administrator has made the last check */
	uint64_t backup_ns; /* start of the last good backup; 0: none */
	uint64_t commit[STREAM_GROUP + 1]; /* highest commit index, by group */
	uint64_t rev; /* highest revision of any server of group 1 */
	struct renewal renewal;
};

void admin_run(
    const struct swarm_options *, unsigned verbose, struct run_result *);

#define admin_fail(a, ...) world_fail(&(a)->world, __VA_ARGS__)
#define admin_log(a, ...) world_log(&(a)->world, __VA_ARGS__)

static inline struct server *
admin_server(const struct admin *a, uint32_t group, unsigned node)
{
	return a->world.group[group]->server[node];
}

static inline bool
admin_uses_init(const struct admin *a)
{
	return (a->world.conf.admin_steps & ADMIN_STEP_INIT) != 0;
}

/* Return true if the tasks must return. */
static inline bool
admin_is_over(const struct admin *a)
{
	return a->is_done || a->world.is_over || world_has_failed(&a->world);
}

#endif
