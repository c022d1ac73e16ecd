/*
 * state.h - the input and the timers of the turn.
 */
#ifndef RAFTD_HOST_STATE_H
#define RAFTD_HOST_STATE_H

#include <stddef.h>
#include <stdint.h>

#include "raftd/core/raft.h"
#include "raftd/host/base/blob.h"

/*
 * A message from a peer, or an event of its link.  Messages and events stay in
 * arrival order, so the core never gets a message from a link that it considers
 * closed.
 */
struct peer_event {
	uint64_t peer;
	struct blob *blob; /* the message; NULL: an event of the link */
	uint32_t offset, len;
	enum raft_event_type event;
};

struct turn_state {
	struct peer_event *inbox;
	size_t inbox_count, inbox_cap;
	/* time of the next check for requests that timed out */
	uint64_t sweep_ns;
	/* Before its restart, this server may have promised a leader not to
	 * vote for another server.  This field is the time at which that
	 * promise expires.  It is set only if the election timeout was longer
	 * before the restart, and is 0 after the promise has expired. */
	uint64_t promise_until;
	/* peers may forward requests to this server until then; see
	 * host_drained() */
	uint64_t forwards_until;
};

#endif
