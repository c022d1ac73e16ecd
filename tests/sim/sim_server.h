/*
 * sim_server.h - a simulated server: raftd's host code with a simulated disk
 * and clock.
 *
 * Storage: waiting jobs are processed in batches, up to a size that the seed
 * determines.  A batch takes some time.  At the end of this time job_run()
 * executes all of it, and the host receives the results a little later.  This
 * is realistic, because only the disk knows when exactly a job did something.
 * After a crash in between, the current jobs run on a disk that freezes at a
 * random operation.  The disk may then lose any part of the unsynced data.
 *
 * Clocks: monotonic = base + time x (1 + drift) + jumps.  The clock continues
 * while a server is paused.  Wall clocks can have any value.
 *
 * Life: a number that increases with each start.  Events of an earlier life are
 * ignored.
 */
#ifndef TESTS_SIM_SIM_SERVER_H
#define TESTS_SIM_SIM_SERVER_H

#include "raftd/core/raft.h"
#include "tests/sim/floor.h"
#include "tests/sim/sim.h"

#define SERVER_BATCH_MAX JOB_JOBS_MAX
#define SERVER_AHEAD_MAX 8
#define SERVER_SCANS_MAX 64
#define SERVER_JOBS_MAX 16384 /* with more, backpressure fails */

enum server_state {
	SERVER_DOWN,
	SERVER_UP,
	SERVER_HALTED, /* correctly refuses to start with this disk */
	SERVER_GONE,   /* never starts again */
};

struct server {
	struct sim *sim;
	unsigned number;
	uint64_t id;
	enum server_state state;
	uint32_t life;
	struct simdisk *disk;
	struct host *host;
	struct prng store_prng, crash_prng, clock_prng;
	uint32_t level; /* feature level after its last turn */
	struct floor_state floor;
	struct host_traffic traffic;
	/* turns: */
	bool turn_queued;
	uint64_t turn_token;
	uint64_t timer_at, timer_queued, timer_token;
	uint64_t start_token;
	uint64_t slow_steps;   /* of this turn, see run_turn(); 0: not slow */
	uint64_t paused_until; /* 0: not paused */
	uint64_t paused_clock_ns; /* time for the next turn; 0: now */
	struct event *deferred;	  /* events during a pause */
	size_t deferred_count, deferred_cap;
	bool stopping;
	bool has_stopped;  /* its last run has ended in an orderly way */
	bool has_children; /* it stops only after these processes */
	bool removed;	   /* knows that it was removed from the cluster */
	bool leaving;	   /* does not start again after it stops */
	uint64_t stop_by;  /* killed if it has not stopped by then */
	/* storage: */
	struct job_queue waiting, unordered; /* unordered: do not use the log */
	struct job *batch[SERVER_BATCH_MAX]; /* current jobs */
	struct job_queue done;		     /* results in transit */
	unsigned batch_count, open_jobs;
	uint64_t batch_token;
	bool has_done_job; /* a job was returned after the last turn */
	bool idle_queued;
	uint64_t idle_since;	   /* end of the last batch */
	uint64_t scrub_wait;	   /* time between two scrubs */
	uint64_t scrubs;	   /* number of complete scrubs */
	uint64_t rot_from, rot_to; /* entries to check soon, or 0 */
	/* archived segments that the last scrub could not repair, or 0 */
	uint64_t unrepaired_first, unrepaired_last;
	uint64_t stalled_until;
	uint64_t writing_since; /* start of the current write, or 0 */
	/* hard states that were written ahead, see cut_when_full.c */
	struct raft_hard ahead[SERVER_AHEAD_MAX];
	unsigned ahead_count;
	/* last entry that a scan has read, by the slot of its request */
	uint64_t scanned[SERVER_SCANS_MAX];
	/* clock: */
	uint64_t clock_base, clock_synced_at;
	int64_t drift_ppm;
	uint64_t wall_ms;
	/* effects of disk faults: */
	bool may_damage;	  /* its disk; only for a minority */
	bool damaged;		  /* log may lack durable entries */
	bool repairable;	  /* damage is bit rot that scrubs find */
	char rotted_snapshot[96]; /* last snapshot with bit rot, or "" */
	bool rot_remains;	  /* bit rot remains in replaced log records */
	bool replaced;		  /* disk replaced by an old or an empty one */
	bool quarantined;	  /* replaced; its vote does not count yet */
	bool unchecked;		  /* leads alone with an old disk */
	int fatal;		  /* exit status after a fatal error, or 0 */
	unsigned recovery_crash;  /* next start dies at this disk change + 1 */
	unsigned midwrite;	  /* next job kills it: 1; 2 with power loss */
	uint64_t starts, fatal_count;
	/* current snapshot: */
	const struct snap_meta *saving; /* set while the state is being read */
	struct mp_buf saved;		/* state read up to now */
	int saving_result;
	struct snap_sum saving_sum;
};

void server_init(struct sim *, unsigned number);
void server_free(struct server *);

void server_event(struct sim *, const struct event *);
/* Run a turn soon, because input has arrived. */
void server_wake(struct server *);
struct host_time server_time(const struct server *);

/*
 * Start the server now.  If this fails, it remains down and the reason is
 * logged.
 */
void server_start(struct server *);
void server_start_in(struct server *, uint64_t delay);
/*
 * Kill the server.  With power, its machine loses power.  With midwrite, the
 * current storage jobs are interrupted.
 */
void server_crash(struct server *, bool power, bool midwrite);
void server_pause(struct server *, uint64_t length);
void server_resume(struct server *);
/*
 * If the server is paused, save the event until the pause ends and return true.
 */
bool server_defer(struct server *, const struct event *);
/* End a stall of the disk. */
void server_end_stall(struct server *);
void server_clock_jump(struct server *, uint64_t ns);
void server_clock_drift(struct server *, int64_t ppm);
/*
 * Stop in an orderly way: transfer leadership, complete the open requests,
 * close.
 */
void server_stop(struct server *);

/* Send a host's reply to its client: host_env.client_send. */
void server_send_reply(
    void *server, uint64_t client, const struct host_reply *);
/*
 * Read a disk as a start of this server would, which can change the disk.
 * Return the result of host_open(), and set the status after success.
 */
int server_try_disk(const struct server *, struct simdisk *,
    struct raft_status *, struct errtext *);

/* Return true if the checks of check_storage.h apply to this server. */
static inline bool
server_is_checked(const struct server *s)
{
	return !s->unchecked && s->sim->owner.check_turn == NULL;
}

bool server_is_up(const struct server *);
bool server_status(const struct server *, struct raft_status *);
struct server *server_by_id(struct sim *, uint64_t id);
/* Return the leader with the highest term, or NULL. */
struct server *server_leader(struct sim *);
/*
 * Return true if the server has written this hard state ahead of writes that
 * waited for space.
 */
bool server_wrote_ahead(const struct server *, struct raft_hard);
/* Return true if storage jobs are waiting or running. */
bool server_has_jobs(const struct server *);

/* Return true if the server, as last started, allows the last level. */
bool server_is_upgraded(const struct server *);
/* Return the feature level of group 1, which limits the simulated group. */
uint32_t server_first_group_level(const struct server *);

#endif
