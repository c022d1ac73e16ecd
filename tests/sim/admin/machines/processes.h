/*
 * processes.h - the processes of a server, in place of start_groups.c,
 * group_process.c and the event loop.
 *
 * The real local_groups.c and replica_files.c decide which process runs.  Each
 * directory of a group is a disk of its own.
 */
#ifndef TESTS_SIM_ADMIN_MACHINES_PROCESSES_H
#define TESTS_SIM_ADMIN_MACHINES_PROCESSES_H

#include "raftd/server/children/local_groups.h"
#include "tests/sim/admin/machines/dials.h"

/* The process of one group on one node. */
struct process {
	struct admin *admin;
	struct server *server;
	struct dialer dialer;
	/* The other fields are not used in group 1. */
	bool has_directory;
	bool is_running; /* as far as the first process knows */
	bool is_halted;	 /* it has last exited because of its data */
	bool restarts, is_group_removed, is_unneeded; /* as in raftd */
	int status;
	struct group_setup setup;
	struct replica_start start;
	struct group_notice notice;
	STAILQ_HEAD(, message) channel;
	struct alarm delivery, exit, timer;
};

struct machine {
	struct admin *admin;
	unsigned node;
	struct local_groups *groups; /* NULL while group 1 is down */
};

struct machines {
	struct machine machine[SIM_SERVERS_MAX];
	struct process *process[WORLD_GROUPS_MAX + 1]; /* by slot and node */
	LIST_HEAD(, route) routes;
};

static inline struct process *
process_at(const struct admin *a, unsigned slot, unsigned node)
{
	return &a->machines->process[slot][node];
}

static inline struct process *
process_of(const struct server *s)
{
	const struct admin *a = s->sim->owner.ctx;

	return process_at(a, admin_slot_of(a, s), s->number);
}

void processes_start(struct admin *);
/* Call the first function before the world's links are freed. */
void processes_end(struct admin *);
void processes_release(struct admin *);

/* for struct sim_owner */
void processes_change_env_cb(void *admin, struct host_env *);
void processes_started_cb(void *admin, struct server *);
void processes_down_cb(void *admin, const struct server *);
/* Set the options that the process of a group gets from the first one. */
void process_configure(const struct process *, struct host_options *);
/* Do what raftd does after each turn of its host. */
void process_end_turn(struct process *);
/* Deliver the messages that precede a connection on the channel. */
void process_read_channel(struct process *);

/* Return the slot of a group number, or 0 if there is none. */
unsigned processes_find_slot(const struct admin *, uint32_t number);
/* Return the slot of a group number, which is valid while it is in use. */
unsigned processes_get_slot(struct admin *, uint32_t number);
/* Send SIGTERM to a server. */
void processes_stop(struct admin *, unsigned node);
/* Delete the directory of a process that does not run. */
void process_remove_directory(struct process *);

#endif
