/*
 * sim.h - the simulated world: servers with disks and clocks, the network
 * between them, clients, the nemesis, and the checker.
 *
 * A simulation has one thread and one heap of events.  The code under test is
 * all of raftd except its sockets (raftd/host).  It runs on the simulator's
 * implementations of struct disk_ops and struct host_env.  An event passes
 * input to a server and runs turns.  After each turn, the checker compares the
 * server with everything that happened before.
 *
 * struct sim owns all objects.  Each file changes only its own part:
 * sim_network.c the links, sim_server.c the servers, kv_clients.c clients and
 * operations, stream_clients.c operations on streams, check_storage.c the
 * copies of the logs and the model, sim_faults.c the faults, operator.c the
 * changes of members.
 */
#ifndef TESTS_SIM_SIM_H
#define TESTS_SIM_SIM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/fsm/fsm.h"
#include "raftd/host/host.h"
#include "tests/sim/alloc.h"
#include "tests/sim/events.h"
#include "tests/sim/marks.h"
#include "tests/sim/prng.h"
#include "tests/sim/simdisk.h"
#include "tests/sim/swarm.h"

#define SIM_US UINT64_C(1000)
#define SIM_MS UINT64_C(1000000)
#define SIM_S UINT64_C(1000000000)

enum event_type {
	EV_TURN,	   /* target: server, a: token */
	EV_TIMER,	   /* target: server, a: token; b: life */
	EV_STORE,	   /* the current batch is complete; b: life */
	EV_STORED,	   /* the host receives its results; b: life */
	EV_STORE_IDLE,	   /* no storage jobs for a while; b: life */
	EV_RESUME,	   /* end of a pause; a: planned end */
	EV_SNAPSHOT,	   /* next step of a snapshot; b: life */
	EV_SCRUB,	   /* scrub; a: 1 for a part, b: life */
	EV_START,	   /* start a server; a: token */
	EV_DELIVER,	   /* a: link */
	EV_DATAGRAM,	   /* a: slot of the message */
	EV_LINK_DIAL,	   /* a: link */
	EV_LINK_BROKEN,	   /* timeout or close; a: link, b: generation */
	EV_LINK_NOTICE,	   /* target: end to notify; a: link, b: generation */
	EV_CLIENT,	   /* target: client that starts an operation */
	EV_CLIENT_REQUEST, /* a request arrives; a: slot of the message */
	EV_CLIENT_REPLY,   /* a: slot of the message */
	EV_CLIENT_TIMEOUT, /* target: client whose operation may time out */
	EV_OPERATOR,	   /* next change of members */
	EV_LEASE,	   /* target: client or server, a: action */
	EV_LOCK,	   /* target: client; b: token */
	EV_WATCH,	   /* target: watcher */
	EV_NEMESIS,	   /* next step of the nemesis */
	EV_PLANNED,	   /* target: action */
	EV_UNDO,  /* end of a fault; target: enum undo, a: its argument */
	EV_PHASE, /* a: enum phase */
};

enum phase {
	PHASE_FAULTS,
	PHASE_LIVENESS,	 /* quorum healed; wait for a leader */
	PHASE_RESPONSES, /* wait for responses to all operations */
	PHASE_CONVERGE,	 /* wait until the members have the same state */
	PHASE_REPAIR,	 /* wait until disks with bit rot are repaired */
	PHASE_DONE,
	PHASE_QUIET, /* see quiet_days.h */
};

struct server;
struct net;
struct clients;
struct stream_clients;
struct checker;
struct nemesis;
struct lease_holders;
struct contenders;
struct watches;
struct operator;
struct greedy;
struct planned_faults;
struct quiet;

/*
 * A simulation of several groups (gateways/world.h) has one struct sim for each
 * group.  Such a group has no clients, model or phases of its own.
 */
struct sim_owner {
	void *ctx;
	/* Send a message to a connection of the kind CONN_OWNER. */
	void (*send)(
	    void *ctx, uint64_t conn, const struct piece *, unsigned count);
	/* If not NULL, return the unread bytes of such a connection. */
	size_t (*backlog)(void *ctx, uint64_t conn);
	void (*server_down)(void *ctx, const struct server *);
	/* Report the next committed entry; payload.p is NULL for no command. */
	void (*committed)(void *ctx, uint32_t group, struct fsm_command *,
	    struct mp_span payload);
	const struct sim *first; /* group 1; NULL in group 1 itself */
	/* If not NULL, called to change the options before each start. */
	void (*configure)(
	    void *ctx, const struct server *, struct host_options *);
	/*
	 * If not NULL, called after each turn in place of check_storage.h,
	 * whose copies of the logs cannot follow a recovery or a restore.
	 */
	void (*check_turn)(void *ctx, struct server *);
	/* If not NULL, called after each turn and its checks. */
	void (*after_turn)(void *ctx, struct server *);
	/*
	 * An owner that starts processes and dials by itself sets the next
	 * three functions.  It replaces functions of the host, and learns of
	 * each attempt to start, and of each link that a dialing server has
	 * lost.
	 */
	void (*change_env)(void *ctx, struct host_env *);
	void (*started)(void *ctx, struct server *);
	void (*link_down)(void *ctx, struct server *);
};

struct sim {
	struct sim_owner owner; /* zero if the group runs alone */
	uint32_t group;
	struct swarm_options options;
	struct swarm conf;
	struct events events;
	uint64_t now; /* nanoseconds since the start of the run */
	enum phase phase;
	uint64_t progress;     /* applied entries at the last progress */
	uint64_t phase_until;  /* time limit of the phase */
	uint64_t live_term;    /* term of the first leader after the faults */
	uint64_t progress_ns;  /* last progress in PHASE_REPAIR */
	uint64_t scanned_ns;   /* last progress of a scan on disk */
	uint64_t busy_applied; /* see extend_for_followers() */
	uint32_t quorum;       /* must be live from PHASE_LIVENESS on */
	uint32_t to_repair;    /* must repair their disks in PHASE_REPAIR */
	unsigned server_count; /* conf.servers + conf.spares */
	bool is_copy_usual;    /* the last copy was not for a cleaning */
	struct server *server[SIM_SERVERS_MAX];
	struct net *net;
	struct clients *clients;
	struct stream_clients *streams; /* for a stream group */
	struct checker *checker;
	struct nemesis *nemesis;
	struct operator* operator;
	struct planned_faults *planned;
	struct greedy *greedy; /* NULL until PLANNED_GREEDY begins */
	struct lease_holders *leases;
	struct contenders *contenders;
	struct watches *watches;
	struct quiet *quiet;   /* in PHASE_QUIET */
	uint64_t clock_jumps;  /* on all servers */
	uint64_t floor_faults; /* of conf.floor_faults, until now */
	uint64_t trace;	       /* hash of all events */
	uint64_t event_count;
	unsigned verbose; /* 1: events, 2: also messages */
	bool failed;
	char failure[512]; /* the first failure */
};

/*
 * Run a simulation. sim_run() returns 0, or 1 after a failure, which
 * sim->failure describes.
 */
struct sim *sim_new(const struct swarm_options *, unsigned verbose);
int sim_run(struct sim *);
void sim_free(struct sim *);
/* Create one of several groups.  The owner runs it with sim_step(). */
struct sim *sim_new_group(const struct swarm_options *, const struct swarm *,
    uint32_t group, const struct sim_owner *, unsigned verbose);
/* Return true if a majority follows a leader that is ready. */
bool sim_has_ready_leader(struct sim *);
/* Run the next event.  Return false if there is none. */
bool sim_step(struct sim *);

static inline bool
sim_is_alone(const struct sim *sim)
{
	return sim->owner.ctx == NULL;
}

/* Report a violation and end the run.  Only the first one is stored. */
void sim_fail(struct sim *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Print an event if the run is verbose. */
void sim_log(struct sim *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
#define sim_log_verbose(sim, ...)                  \
	do {                                       \
		if ((sim)->verbose > 1)            \
			sim_log(sim, __VA_ARGS__); \
	} while (0)
void sim_trace(struct sim *, uint64_t word);
void sim_trace_bytes(struct sim *, const void *, size_t);
void sim_schedule(struct sim *, uint64_t delay, enum event_type,
    unsigned target, uint64_t a, uint32_t b);

#endif
