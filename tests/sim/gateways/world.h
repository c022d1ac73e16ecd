/*
 * world.h - simulate a cluster with several groups and its gateway processes.
 *
 * Each group is a struct sim with its own disks, network, faults and checks of
 * Raft.  Server n of each group runs on node n.  Each node also runs the real
 * code of raftd-kafka and raftd-gateway.  All of them share one clock.
 *
 *	world.c		the main loop, and the start and end of a run
 *	world_knobs.c	the properties that the seed determines
 *	world_faults.c	faults of nodes and processes, and the operator
 *	links.c		connections that delay messages
 *	raftd_service.c	raftd's end of a connection
 *	node_rules.c	the access rules in the processes of a node
 *	raftd_client.c	the other end: a model of the client library
 *	processes.c	the process_env of the gateway processes
 *	tasks.c		clients as sequential code
 *	task_socket.c	their connections to the gateway processes
 *	stranger.c	a client that tries to disturb others without a right
 *	kafka/		Kafka clients, and the checks of their results
 *	rights/		clients whose rights change, and the checks of them
 *	watches/	streams of etcd's Watch, in the profile "watches"
 *	calls/		bursts of calls with deadlines, in the profile "calls"
 *	rules/		stored access rules, in the profile "rules"
 *	jobs/		job queues and their workers, in the profile "jobs"
 *
 * A run has faults for conf.duration_ms.  Then the faults end, and all tasks
 * must return within a time limit.
 */
#ifndef TESTS_SIM_GATEWAYS_WORLD_H
#define TESTS_SIM_GATEWAYS_WORLD_H

#include <sys/queue.h>

#include "raftctl/lib/client/deadline.h"
#include "tests/sim/run_seeds.h"
#include "tests/sim/sim.h"

#define WORLD_GROUPS_MAX 16

struct conn;
struct process;
struct upstream_call;

enum service { SERVICE_KAFKA, SERVICE_GATEWAY, SERVICE_COUNT };

/* A callback at a simulated time.  Stop it before its memory is freed. */
struct alarm {
	struct deadline deadline;
	struct world *world;
	/* The callback waits until this time; NULL: it never waits. */
	const uint64_t *stalled_until;
	void (*cb)(void *ctx);
	void *ctx;
};

/* A kind of clients, with its checks.  world.c has the list. */
struct workload {
	void *(*start)(struct world *); /* start tasks; return the state */
	void (*free)(void *state);	/* called after all tasks have ended */
	/* If not NULL, called for each committed entry of group 1, in order. */
	void (*committed)(
	    void *state, struct fsm_command *, struct mp_span payload);
	/* If not NULL, called before a process reads a message of a client. */
	void (*read)(void *state, const struct conn *, struct mp_span);
	/* If not NULL, called when a process begins a call to raftd. */
	void (*called)(
	    void *state, struct process *, const struct upstream_call *);
	/* If not NULL, called after each turn with a node's stored rules. */
	void (*enforced)(void *state, unsigned node, uint64_t version);
};
#define WORLD_WORKLOADS_MAX 8

struct world {
	const struct swarm_options *options;
	struct swarm conf;
	uint64_t now;
	struct prng prng;
	unsigned groups, nodes;
	struct sim *group[WORLD_GROUPS_MAX + 1]; /* by number, from 1 */
	struct deadlines alarms;
	LIST_HEAD(, link) links;
	struct raftd_conn **raftd_conn; /* by number; NULL: closed */
	size_t raftd_conn_count, raftd_conn_cap;
	struct node_rules *rules[SIM_SERVERS_MAX];
	struct sim_process *process[SIM_SERVERS_MAX][SERVICE_COUNT];
	LIST_HEAD(, task) tasks;
	unsigned task_count; /* all that were ever started */
	void *workload[WORLD_WORKLOADS_MAX];
	/* the stream groups are registered, so the processes may start */
	bool is_registered;
	bool is_ending; /* the faults have ended; clients finish their work */
	bool is_over;	/* after a failure: tasks return at once */
	uint64_t requests; /* of all clients */
	uint32_t fault_steps;
	/* What raftd_client.c has seen of Kafka's consumer group. */
	struct {
		uint64_t highest; /* that a coordinator has tried to store */
		uint64_t
		    emptied; /* `highest` when the group was last deleted */
		/* `emptied` when a coordinator last failed to read the floor */
		uint64_t forgotten;
		bool *is_refused; /* by generation: a write of it was refused */
		size_t refused_cap;
	} generations;
};

void world_run(
    const struct swarm_options *, unsigned verbose, struct run_result *);

/*
 * The steps of world_run(), for a profile with other servers and tasks.  The
 * caller sets `options`, and gives an owner whose `ctx` is the world.
 */
void world_open(struct world *, struct sim_owner, unsigned verbose);
/* Add a group none of whose servers runs.  Return its index. */
unsigned world_add_group(struct world *);
void world_run_next_event(struct world *);
bool world_has_failed(const struct world *);
/* Set the result, and end the tasks. */
void world_end(struct world *, struct run_result *);
void world_close(struct world *);

/* Pass these events to the workloads. */
void world_note_read(struct world *, const struct conn *, struct mp_span);
void world_note_call(
    struct world *, struct process *, const struct upstream_call *);
void world_note_rules(struct world *, unsigned node, uint64_t version);

/* Report a violation and end the run, or print an event in a verbose run. */
#define world_fail(w, ...) sim_fail((w)->group[1], __VA_ARGS__)
#define world_log(w, ...) sim_log((w)->group[1], __VA_ARGS__)

void alarm_init(struct alarm *, struct world *, const uint64_t *stalled_until,
    void (*cb)(void *), void *ctx);
void alarm_set(struct alarm *, uint64_t at);
void alarm_stop(struct alarm *);

#endif
