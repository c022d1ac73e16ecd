/*
 * progress.h - the leader's view of one peer.
 *
 *	PROBE		next is a guess; the leader sends one append at a time
 *			until the follower accepts one
 *	REPLICATE	the leader sends appends without waiting for replies,
 *			up to the limits for entries in flight
 *	SNAPSHOTTING	the log no longer has the entries that the peer needs
 *
 * Invariants: match < next; the last indexes of the appends in flight are in
 * (match, next) and ascend; flight_bytes is the size of all appends in flight;
 * appends can be in flight only in REPLICATE.
 */
#ifndef RAFTD_CORE_PROGRESS_H
#define RAFTD_CORE_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/core/raft.h"

/*
 * The leader repeats an unanswered probe with each heartbeat.  After this many
 * bytes it omits the entries, because their copies would congest a slow link.
 */
#define PROGRESS_PROBE_BYTES_MAX (64u << 10)

struct progress_flight {
	uint64_t last; /* index of the last entry in the append */
	uint64_t bytes;
};

struct progress {
	uint64_t id;
	uint64_t match, next;
	uint64_t flight_bytes;
	uint64_t probe_bytes; /* if `waiting`: size of the unanswered probes */
	uint32_t flight_head, flight_count;
	enum raft_progress_state state;
	bool has_heard;
	bool waiting; /* PROBE: an append was sent at append_at */
	/* REPLICATE: send an empty append to learn which entries the peer
	 * has */
	bool poke;
	/* time of the last message from the peer in this term */
	struct raft_time heard;
	/* time of the last such message that arrived without a doubt */
	struct raft_time counted;
	/* when the leader last sent a message that needs a reply */
	struct raft_time sent;
	/* when the leader last sent an append that needs a reply */
	struct raft_time append_at;
	uint64_t commit_sent; /* highest commit index sent */
	/* length of the peer's last promise, see raft_lease(); 0: no promise */
	uint64_t promise_ns;
	struct raft_time promised_at; /* start of that promise */
	/* doubt ID that the peer reports (see forgotten_votes.c), or 0 */
	uint64_t doubt;
	/* last index of the leader's log when `doubt` first arrived */
	uint64_t doubt_since;
	/* read round that began when the last doubt ID first arrived */
	uint64_t doubt_round;
	/* when a heartbeat last told the peer that its doubt may end */
	struct raft_time doubt_told;
	struct progress_flight flight[RAFT_INFLIGHT_MAX];
};

/* Initialize the progress of a peer.  The leader begins to probe at `next`. */
void progress_init(
    struct progress *, uint64_t id, uint64_t next, struct raft_time now);

/* Change the state, and clear the list of appends in flight. */
void progress_probe(struct progress *, uint64_t next);
void progress_replicate(struct progress *);
void progress_snapshot(struct progress *);

/* Record that the leader sent an append with entries up to index `last`. */
void progress_sent(struct progress *, uint64_t last, uint64_t bytes);
bool progress_full(const struct progress *, uint64_t bytes_max);
/* Return true if further probes must be empty until the peer replies. */
bool progress_probes_full(const struct progress *);

/*
 * Record that the peer has all entries up to `match`.  Return false if the
 * reply is outdated.
 */
bool progress_acked(struct progress *, uint64_t match);
/*
 * Record that the peer refused an append whose entries follow prev_index.  The
 * next probe starts at `next`, which the leader derived from the hint in the
 * reply.  Return false if the reply is outdated.
 */
bool progress_refused(struct progress *, uint64_t prev_index, uint64_t next);

const char *progress_check(const struct progress *);

#endif
