/*
 * state.h - the buffers around the Raft core, and the entries on their way to
 * the peers.
 */
#ifndef RAFTD_HOST_REPLICATE_STATE_H
#define RAFTD_HOST_REPLICATE_STATE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "raftd/core/raft.h"
#include "raftd/host/base/blob.h"
#include "raftd/host/replicate/commit_notice.h"

/* A message that is held until a write is durable. */
struct held_message {
	STAILQ_ENTRY(held_message) link;
	uint64_t seq; /* number of the write that the message waits for */
	uint64_t peer;
	size_t len;
	uint8_t data[];
};
STAILQ_HEAD(held_queue, held_message);

/* Old entries that are read from disk for a peer that lags far behind. */
struct catchup {
	uint64_t peer;	   /* ID of the peer; 0: unused */
	bool reading;	   /* a job is reading the entries */
	uint64_t retry_ns; /* after an error: earliest time of the retry */
	uint64_t from, last;
	struct blob *blob; /* whole records, or NULL */
};

/*
 * The state of host_current_rev().  That function samples the leader's commit
 * index once, soon after the first call.
 */
struct current_rev {
	bool is_wanted;	  /* host_current_rev() was called */
	uint64_t read_id; /* ID of the request to the leader; 0: not sent yet */
	uint64_t index;	  /* commit index from the leader; 0: no answer yet */
	uint64_t rev;	  /* revision at that index; UINT64_MAX: not applied */
};

struct replicate_state {
	/* core_events.c */
	struct raft_run *runs;
	uint64_t deadline_ns;	 /* time of the next tick that the core needs */
	struct raft_output *out; /* reused for each event */
	struct raft_msg *msg;	 /* reused for each message */
	/* sender of the message that is being processed; 0: no message */
	uint64_t message_from;
	struct held_queue held;
	unsigned held_count;
	uint64_t read_id; /* last ID of a read that was passed to the core */
	struct current_rev current_rev;
	/* Commit index at which the doubt may end, as reported by the core; 0:
	 * the doubt may not end yet. */
	uint64_t cleared;
	/* Peers for which the core has requested a snapshot in this turn. */
	uint64_t needs_snapshot[RAFT_MEMBERS_MAX];
	unsigned needs_snapshot_count;

	/* send_entries.c */
	struct catchup catchup[RAFT_MEMBERS_MAX];
	unsigned catchups; /* used elements of catchup */
	struct notice notice;

	/* tick.c */
	/* earliest time to record the wall clock again */
	uint64_t clock_note_ns;
	/* the last entry in which this server recorded the wall clock */
	uint64_t clock_note_index, clock_note_term;
	/* index of the last tick, an entry that only advances replicated
	 * time */
	uint64_t tick_index;
	uint64_t tick_retry_ns;
	uint64_t linked_ns; /* clock.steady_ns at the last new link */
};

#endif
