/*
 * cluster.h - simulated servers with real consensus cores, for scenarios and
 * unit tests.
 *
 * The network delivers, loses, repeats and reorders messages one by one.  The
 * disks complete writes one by one.  Each server has its own clock, and can
 * take snapshots.
 *
 * After each step, the cluster checks these guarantees:
 *   - the invariants of each core (raft_check)
 *   - election safety, leader completeness and state machine safety
 *   - an entry is committed only if it is on the disks of a majority
 *   - votes and acknowledgements are sent only after their disk write
 *   - a read request sees all entries that were committed before the request
 *
 * The field `broken` describes the first violation.
 */
#ifndef RAFTD_STEP_CLUSTER_H
#define RAFTD_STEP_CLUSTER_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "raftd/core/raft.h"

/* maximum number of servers; their IDs start at 1 */
#define CLUSTER_NODES_MAX 9
#define CLUSTER_LOG_MAX 2048
#define CLUSTER_NET_MAX 4096
#define CLUSTER_BATCHES_MAX 512
#define CLUSTER_TERMS_MAX 1024
#define CLUSTER_CONFIGS_MAX 256
/* maximum number of reads; their IDs start at 0 */
#define CLUSTER_READS_MAX 256
#define CLUSTER_ENTRY_BYTES 100

struct cluster_entry {
	uint64_t term;
	uint64_t tag; /* unique for each entry */
	/* index into cluster.config; 0: not a configuration entry */
	unsigned config;
};

struct cluster_msg {
	struct raft_msg m;
	/* entries of an APPEND or SNAPSHOT message; in a SNAPSHOT message,
	 * entry[i] has log index i */
	struct cluster_entry *entry;
};

struct cluster_batch {
	struct raft_hard hard;
	/* last index of the snapshot that replaces the log, or 0 */
	uint64_t snapshot;
	uint64_t first, last; /* no entries if last < first */
	uint64_t report_index, report_term;
	struct cluster_entry *entry;
	/* messages to send when the write is durable */
	struct cluster_msg *wait;
	unsigned wait_count;
	bool durable;
};

struct cluster_disk {
	struct raft_hard hard;
	uint64_t last;
	struct cluster_entry entry[CLUSTER_LOG_MAX + 1];
	uint64_t snapshot; /* last index in the snapshot, or 0 */
	/* content of the snapshot */
	struct cluster_entry state[CLUSTER_LOG_MAX + 1];
};

struct cluster_node {
	struct raft *raft;
	struct raft_run *runs;
	uint32_t runs_cap;
	struct raft_options opt;
	struct raft_time now;
	struct raft_time deadline;
	bool alive;
	bool manual; /* only cluster_persist() completes writes */
	uint64_t commit;
	/* The log in memory, like the cache of a host. */
	uint64_t last;
	struct cluster_entry entry[CLUSTER_LOG_MAX + 1];
	struct cluster_disk disk;
	/* last index of a snapshot that is being received, or 0 */
	uint64_t loading;
	struct cluster_entry load[CLUSTER_LOG_MAX + 1];
	/* doubt ID for the next start of the server, see
	 * cluster_erase_disk() */
	uint64_t doubt;
	bool cleared; /* the core reports that the server may vote again */
	struct cluster_batch batch[CLUSTER_BATCHES_MAX];
	unsigned batch_count;
	/* Both arrays are indexed by read ID.  read_floor is the lowest log
	 * index that the read may return.  read_index is the returned index
	 * plus 1.  It is 0 while the read is pending, and UINT64_MAX if the
	 * read was refused. */
	uint64_t read_floor[CLUSTER_READS_MAX];
	uint64_t read_index[CLUSTER_READS_MAX];
};

struct cluster {
	FILE *trace; /* NULL: no trace */
	unsigned count;
	struct cluster_node *node[CLUSTER_NODES_MAX + 1];
	struct cluster_msg net[CLUSTER_NET_MAX];
	unsigned net_count;
	/* delayed messages, see cluster_hold() */
	struct cluster_msg held[CLUSTER_NET_MAX];
	unsigned held_count;
	bool cut[CLUSTER_NODES_MAX + 1][CLUSTER_NODES_MAX + 1];
	uint64_t tags;
	struct raft_config config[CLUSTER_CONFIGS_MAX];
	unsigned config_count;
	uint64_t rejected; /* number of refused events */
	bool is_unsafe; /* an unsafe option is set: violations are expected */
	/* History of all servers, to check the guarantees. */
	uint64_t leader_of[CLUSTER_TERMS_MAX];
	uint64_t committed;
	struct cluster_entry commit_entry[CLUSTER_LOG_MAX + 1];
	/* for each entry, the term of the first server that committed it */
	uint64_t commit_term[CLUSTER_LOG_MAX + 1];
	char broken[256];
	struct raft_output out;
};

struct cluster_options {
	unsigned count;
	/* Servers 1 to `voters` are voters.  Servers `voters` + 1 to `members`
	 * are learners. */
	unsigned voters;
	unsigned members;
	uint64_t seed;
	uint32_t append_entries_max;
	uint64_t inflight_bytes_max;
	uint64_t uncommitted_bytes_max;
	uint64_t start_ns;
	bool no_pre_vote, no_check_quorum;
	bool unsafe_early_vote, unsafe_no_joint; /* see struct raft_options */
	uint32_t lease_drift_ppm;		 /* 0: no leases */
};

#define MS(n) (UINT64_C(1000000) * (n))

struct cluster *cluster_new(const struct cluster_options *, FILE *trace);
void cluster_free(struct cluster *);

/* Pass an event to a server's core, and carry out the core's output. */
void cluster_step(struct cluster *, unsigned id, struct raft_event *);
void cluster_tick(struct cluster *, unsigned id, uint64_t ns);
/* Advance the clock of a server to its next timeout. */
void cluster_timeout(struct cluster *, unsigned id);
void cluster_propose(struct cluster *, unsigned id, uint32_t count);
void cluster_read(struct cluster *, unsigned id, uint64_t read);
void cluster_peer(
    struct cluster *, unsigned id, enum raft_event_type, uint64_t peer);
void cluster_doubt(struct cluster *, unsigned id, uint64_t name);
void cluster_change(struct cluster *, unsigned id, const struct raft_config *);
void cluster_crash(struct cluster *, unsigned id);
void cluster_restart(struct cluster *, unsigned id, bool damaged);
/* Truncate the log of a stopped server after `last`. */
void cluster_truncate_log(struct cluster *, unsigned id, uint64_t last);
/* Append entries to the log on the disk of a stopped server. */
void cluster_append_log(
    struct cluster *, unsigned id, uint64_t term, uint64_t count);
void cluster_set_hard(
    struct cluster *, unsigned id, uint64_t term, uint64_t vote);

/*
 * Erase the disk of a stopped server.  The server has possibly forgotten
 * entries and votes.  It therefore starts "in doubt": it follows a leader but
 * does not vote, see core/forgotten_votes.c.  `name` is the doubt ID.  Once
 * cluster_node.cleared is true, the caller can end the doubt with
 * cluster_doubt().
 */
void cluster_erase_disk(struct cluster *, unsigned id, uint64_t name);
/* Save a snapshot of all committed entries, and truncate the log. */
void cluster_save(struct cluster *, unsigned id);
/* Finish receiving a snapshot, and write it to the server's disk. */
void cluster_load(struct cluster *, unsigned id);
/*
 * Return true if the log lacks the last entry of the snapshot, or has a
 * different entry at the same index.  In these cases, the next start replaces
 * the log with the snapshot.
 */
bool cluster_replaces_log(const struct cluster_disk *);

/*
 * Complete the first `nth` outstanding writes.  Report only the last of these
 * writes to the core.
 */
void cluster_persist(struct cluster *, unsigned id, unsigned nth);

/* A filter for messages.  A field that is 0 matches any server or type. */
struct cluster_match {
	unsigned from, to;
	int type;
	/* select only the nth match, counted from 1; 0: select all */
	unsigned nth;
};
unsigned cluster_deliver(struct cluster *, const struct cluster_match *);
unsigned cluster_drop(struct cluster *, const struct cluster_match *);
unsigned cluster_repeat(struct cluster *, const struct cluster_match *);
/* Delay matching messages until cluster_release() is called. */
unsigned cluster_hold(struct cluster *, const struct cluster_match *);
void cluster_release(struct cluster *);
/*
 * Deliver all messages and complete all writes until nothing is left.  Return
 * false if a guarantee is violated, or if the servers never stop sending
 * messages.
 */
bool cluster_settle(struct cluster *);
/* Advance all clocks in steps, and call cluster_settle() after each step. */
void cluster_run(struct cluster *, uint64_t ns, uint64_t step_ns);

/*
 * Check that a leader with a lease knows all committed entries.  Call this only
 * if all clocks of the cluster run at the same speed.
 */
void cluster_check_lease(struct cluster *, unsigned id);

void cluster_cut(struct cluster *, unsigned from, unsigned to, bool cut);
/* Return the leader with the highest term, or 0. */
unsigned cluster_leader(const struct cluster *);
void cluster_get_status(
    const struct cluster *, unsigned id, struct raft_status *);
void cluster_print_msg(FILE *, const struct raft_msg *);
const char *cluster_msg_name(enum raft_msg_type);

#endif
