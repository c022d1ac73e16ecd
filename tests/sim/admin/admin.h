/*
 * admin.h - the profile "admin": an administrator follows the manual, while
 * files are damaged, disks fill and servers crash.
 *
 * The cluster is a world (gateways/world.h) with group 1, a stream group and
 * two key-value groups.  The administrator runs raftctl, raftsnap and raftwal,
 * and trusts them.  A run fails if it breaks one of these rules:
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
 *    nothing without a majority, and `init` refuses them.  A group that
 *    has acknowledged a write is never founded again.
 * 7. A group has one history, and answers nothing after its removal.
 * 8. No server has a replica of another cluster.
 * 9. In a healthy cluster, each group has its wanted replicas.
 * 10. Once the faults end, each wish is finished, and leaves nothing behind.
 * 11. A copy of a replica makes no other replica refuse writes, and is refused
 *    only if it does not fit.  Nor does a cleaning, which ends if it has room.
 * 12. A group that needs no recovery, according to the plan, commits a write.
 * 13. So does each group without the servers that `health --can-stop` allows,
 *    if it ran on one of them, also while cables are cut.
 * 14. With rebuild-after, replicas return to a zone, and then stop moving.
 * 15. `raftctl tail` prints each record, or reports it as lost.
 * 16. No member, and no replica that a move is adding, leaves as stray.
 *
 * To keep the condition of rule 1 true, one replica of each group is always
 * intact: the checker has found it complete, and nothing has harmed it since.
 * Only SOLO_GROUP can be lost, and is then created again.
 *
 *	admin.c			the start and end of a run
 *	admin_knobs.c		the properties that the seed determines
 *	machines/		processes and connections, around the real
 *				code of raftd/server/children
 *	nodes.c			machines, their volumes and their cables
 *	volumes.c		their disk space, and rule 11
 *	groups.c		the members of the groups
 *	harm.c			the faults
 *	items.c			the client, what was acknowledged, and rule 7
 *	check_replicas.c	the rules 1 and 2, by reading the disks
 *	check_groups.c		the rules 7 to 10 and 16, from the hosts
 *	administrator.c		the daily work, and the treatment of problems
 *	members.c		changes of servers
 *	wishes.c		changes of replicas
 *	outages.c		stops of servers and zones, rules 13 and 14
 *	empty_disks.c		lost disks without witnesses, and late volumes
 *	strangers.c		old copies of directories, and a second cluster
 *	founding.c		`raftctl init`, young groups, and rule 6
 *	backups.c		backups and restores, and rule 3
 *	recovery.c		the recovery after a lost majority, rules 4, 12
 *	revisions.c		a client with odd requests, and rule 5
 *	readers.c		retention that overtakes a reader, and rule 15
 *	removal.c		the creation and the removal of groups
 *	programs.c		the programs, with a simulated clock
 *	sockets.c		their connections to the servers
 *	directories.c		copies of disks in real directories
 */
#ifndef TESTS_SIM_ADMIN_ADMIN_H
#define TESTS_SIM_ADMIN_ADMIN_H

#include "tests/sim/gateways/tasks.h"
#include "tests/sim/sim_server.h"

/* The roles of the groups.  Only the first two are also their numbers. */
enum {
	KEY_GROUP = 1,
	STREAM_GROUP,
	DATA_GROUP, /* keys */
	SOLO_GROUP, /* keys, with one replica at first */
	GROUP_ROLES
};
#define FOR_EACH_GROUP(g, a)                                    \
	for (uint32_t(g) = KEY_GROUP; (g) < GROUP_ROLES; (g)++) \
		if ((a)->group[g].number != 0)
/*
 * A slot is a struct sim of the world.  It has all processes with one group
 * number, of any cluster.  Slot 1 is group 1.
 */
#define FOR_EACH_SLOT(slot, a) \
	for (unsigned(slot) = 1; (slot) <= (a)->world.groups; (slot)++)

#define PEER_ADDRESS "peer%u:1" /* with node.address */

/* Found the cluster with `raftctl init`; a bit of conf.admin_steps. */
#define ADMIN_STEP_INIT (UINT64_C(1) << 32)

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

/* The file system of a node.  volumes.c explains the fields. */
struct volume {
	struct admin *admin;
	unsigned node;
	bool is_tight, is_cleaning;
	uint64_t left, needed, squeezed;
	uint32_t copies, finished; /* slots */
	uint64_t taken[WORLD_GROUPS_MAX + 1];
};

struct node {
	struct replica replica[WORLD_GROUPS_MAX + 1]; /* by slot */
	uint64_t id;
	unsigned address;
	unsigned cluster; /* as in admin.cluster, or NEIGHBOUR */
	/* The setting `bootstrap`: the IDs from 1 on, at these addresses. */
	unsigned first_address, first_count;
	bool is_on; /* its service is started */
	bool is_upgraded;
	bool has_lost_disk;
	bool joins;   /* its settings have `join` instead of `bootstrap` */
	uint32_t cut; /* nodes that it cannot reach */
	/* ends of its current faults */
	uint64_t down_until, cut_until, full_until, on_until;
};
#define NEIGHBOUR 0

struct group {
	const char *name;
	uint32_t number; /* 0: it does not exist */
	unsigned slot;
	uint32_t removed; /* number of its last removed predecessor, or 0 */
	unsigned wanted;  /* it wants at least this many replicas */
	uint32_t intact;  /* nodes */
	uint64_t commit;  /* highest commit index */
	/* It may have lost its majority, and will be created again. */
	bool is_doomed;
	bool is_unchecked; /* it may also have lost acknowledged writes */
	/* The last acknowledged revision, or offset + 1 of each topic, or 0.
	 * `epoch` changes whenever they may go back. */
	uint64_t position[2];
	unsigned epoch;
};

/* `raftctl replace` */
struct replacement {
	uint64_t old_id, new_id; /* IDs of servers; 0: there is none */
	unsigned node;
	bool is_stated; /* the servers have the wish */
};

/* The result of the last command about replicas. */
struct wish {
	uint32_t groups;   /* one bit for each role; 0: it is unknown */
	unsigned from, to; /* addresses, or 0 */
	uint64_t made_ns;
};

struct backup {
	uint64_t begun_ns, ended_ns; /* 0: there is none */
	struct group group[GROUP_ROLES];
	bool has_drained;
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
	struct volume volume[SIM_SERVERS_MAX];
	bool has_old_room; /* a cleaning knew the disks before they shrank */
	struct group group[GROUP_ROLES];
	struct machines *machines;
	struct histories *histories;
	struct items *items;
	unsigned cluster; /* increases with each restore */
	unsigned size;	  /* number of voters that the cluster shall have */
	uint64_t last_id;
	unsigned last_address, free_address; /* the latter was used, or is 0 */
	/* Sets of nodes.  The first three do not overlap. */
	uint32_t used;	     /* machines of the cluster */
	uint32_t former;     /* given up, but can start again with its data */
	uint32_t neighbours; /* machines of the second cluster */
	uint32_t wanted;     /* shall be members */
	uint32_t learners;   /* shall be members without a vote */
	uint32_t leaving;    /* may be about to give up replicas */
	uint32_t drained;
	uint64_t loss_ns; /* when a machine or a disk was last lost */
	struct replacement replacement;
	struct wish wish;
	bool is_changing; /* members may have changed since then */
	bool is_calm;	  /* no new faults; those that can end have ended */
	bool is_quiet;	  /* the client does not write */
	bool is_renewed;  /* the cluster was recovered or restored */
	bool is_done;	  /* the administrator has made the last check */
	struct backup backup;
	uint64_t rev; /* highest revision of any server of group 1 */
	struct renewal renewal;
};

void admin_run(
    const struct swarm_options *, unsigned verbose, struct run_result *);

#define admin_fail(a, ...) world_fail(&(a)->world, __VA_ARGS__)
#define admin_log(a, ...) world_log(&(a)->world, __VA_ARGS__)

static inline struct server *
admin_slot_server(const struct admin *a, unsigned slot, unsigned node)
{
	return a->world.group[slot]->server[node];
}

/* The next two functions take the role of a group that exists. */
static inline struct server *
admin_server(const struct admin *a, uint32_t group, unsigned node)
{
	return admin_slot_server(a, a->group[group].slot, node);
}

static inline struct replica *
admin_replica(struct admin *a, uint32_t group, unsigned node)
{
	return &a->node[node].replica[a->group[group].slot];
}

static inline unsigned
admin_slot_of(const struct admin *a, const struct server *s)
{
	unsigned slot = 1;

	while (a->world.group[slot] != s->sim)
		slot++;
	return slot;
}

static inline unsigned
nodes_count(uint32_t set)
{
	return (unsigned)__builtin_popcount(set);
}

/* Return true in one of `n` cases. */
static inline bool
admin_one_in(struct admin *a, uint64_t n)
{
	return prng_below(&a->task->prng, n) == 0;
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
