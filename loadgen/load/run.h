/*
 * run.h - the engine of `loadgen run`: many clients on a few connections, in
 * one thread.
 *
 * A client can have several operations in flight ("open").  Each open operation
 * uses one of the client's slots.  In a closed loop, a slot sends its next
 * request after each response.  In an open loop, operation k is due k / rate
 * seconds after the start, even if earlier operations are not complete.  If no
 * slot is free at that time, the operation waits.  The latency is measured from
 * the due time, so it includes this wait.
 *
 * Each slot belongs to one link, which is a connection.  While the link is
 * down, the operations of its slots wait.  Their latency includes this time,
 * too.  If the load consists only of writes, the links move to the leader.
 * Otherwise, only the links of a slow server do.
 */
#ifndef LOADGEN_LOAD_RUN_H
#define LOADGEN_LOAD_RUN_H

#include "loadgen/load/find_leader.h"
#include "loadgen/load/load_results.h"
#include "loadgen/load/operations.h"
#include "loadgen/load/run_options.h"
#include "loadgen/load/shared_connection.h"
#include "loadgen/load/sick_servers.h"

/* In a closed loop, a client pauses for this time after an error. */
#define RUN_PAUSE_NS 5000000u
#define RUN_SWEEP_NS 20000000u /* interval for checking timeouts */
/* after a signal, wait up to this time for the responses to open requests */
#define RUN_FINISH_NS 1000000000u
/* With --ops or --load, wait this long, plus --timeout, for a lost cluster. */
#define RUN_RECONNECT_NS UINT64_C(60000000000)
/*
 * An open loop starts due operations in batches, at this interval.  It uses
 * batches because one system call per operation would take too much processor
 * time from the servers.
 */
#define RUN_TICK_NS 50000u

struct run_slot {
	struct op op;
	/* the latency is measured from this time: when the operation was due,
	 * or in a closed loop, when the slot became free */
	uint64_t start_ns;
	uint64_t sent_ns; /* time when the open request was sent */
	uint64_t end;	  /* end of the request in the stream, see link_end() */
	uint32_t msgid;
	/* next slot in the link's list of free slots, or in the list of paused
	 * slots */
	uint32_t next;
	uint16_t link;
	bool busy;
	bool loading;
};

#define RUN_NO_SLOT UINT32_MAX

struct run_link {
	struct link link;
	uint32_t free; /* first free slot */
	/* the server is stopping: send no new requests, and disconnect after
	 * the last response */
	bool leaving;
	bool moving; /* the same, but then connect to the leader */
};

enum run_phase { RUN_LOADING, RUN_WARMUP, RUN_MEASURE, RUN_DRAIN };

struct run {
	const struct run_options *opt;
	struct link_set set;
	struct run_link *links;
	bool seeks_leader;
	struct leader_finder finder; /* only with seeks_leader */
	bool only_writes;
	struct sick_servers servers;
	struct run_slot *slots;
	uint32_t slot_count;
	uint32_t open; /* number of requests without a response */
	uint32_t open_writes;
	uint32_t pause_first, pause_last;
	struct work work;
	struct ops ops;
	struct tally tally;
	enum run_phase phase;
	uint64_t zero_ns;	   /* time 0 of the history */
	uint64_t phase_ns;	   /* start of the current phase */
	uint64_t begin_ns, end_ns; /* start and end of the measurement */
	uint64_t last_ns;	   /* time of the last measured response */
	/* time when the last measured write ended, with any outcome */
	uint64_t writes_ns;
	uint64_t loaded; /* number of keys that --load has sent */
	uint64_t issued; /* number of measured operations */
	/* open loop: number of operations that began in this phase */
	uint64_t arrivals;
	uint64_t next_interval_ns, next_sweep_ns;
	uint64_t pumped_ns; /* open loop: when operations were last started */
	uint64_t stray;	    /* number of responses to abandoned requests */
	unsigned last_link;
	bool answered;	       /* a server has accepted a connection */
	uint64_t connected_ns; /* last time at which a link was up */
	uint64_t reconnect_ns; /* RUN_RECONNECT_NS, except in tests */
	uint64_t began_ms;     /* start of the measurement, in ms since 1970 */
	bool has_unknown;      /* a write of any phase had an unknown outcome */
	bool ends_at_error;    /* set this member after run_init(), too */
	/* Called at the start of each phase; can be NULL.  Set this member
	 * after run_init(), which clears the structure. */
	void (*phase_cb)(enum run_phase, void *ctx);
	void *phase_ctx;
	char why[128]; /* reason for the last link failure */
	/* The group does not know the method of this operation, so the run has
	 * ended early.  WIRE_OK in `refusal`: all methods were known. */
	enum work_op refused_op;
	struct wire_error refusal;
};

/*
 * Prepare a run.  `recorder` is NULL if there is no history.  Return 0 or
 * -errno.
 */
int run_init(struct run *, const struct run_options *, struct endpoint *,
    unsigned endpoint_count, struct recorder *);
void run_release(struct run *);

/*
 * Run the load until it is complete, a signal sets *stop, or a response sets
 * `refusal`.  Return 0, or -EHOSTUNREACH if no server could be reached within
 * opt->timeout_ms, or later within RUN_RECONNECT_NS.  In that case, `why`
 * contains the reason.
 */
int run_go(struct run *, const volatile int *stop);

/* Return the length of the measurement in seconds. */
double run_seconds(const struct run *);
/* Return how many operations were due in an open loop but never started. */
uint64_t run_late(const struct run *);

#endif
