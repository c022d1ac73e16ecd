/*
 * state.h - the open requests, long polls and watches.
 */
#ifndef RAFTD_HOST_REQUESTS_STATE_H
#define RAFTD_HOST_REQUESTS_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/shares/fair_queue.h"
#include "raftd/host/requests/long_polls.h"
#include "raftd/host/requests/request.h"
#include "raftd/host/requests/request_times.h"
#include "raftd/host/requests/table_shares.h"
#include "raftd/host/requests/write_window.h"

struct fsm_entries;
struct watchers; /* watchers.h */

struct requests_state {
	struct request_pool pool;
	struct request_queue queue[REQUEST_STATE_COUNT];
	unsigned queued[REQUEST_STATE_COUNT];
	/* see overload.h */
	struct fair_queue writes, reads;
	struct write_window window;
	/* see parked_commands.h */
	struct request_queue released;
	unsigned released_count;
	bool has_ended_release; /* since the last check of parked commands */
	/* bytes of commands that have begun, and are not in the log yet */
	size_t request_bytes;
	/* index of the last proposal that may change REGISTRY_AUTH */
	uint64_t auth_index;
	struct mp_buf reply;	 /* result of a request, reused */
	uint64_t leader_seen_ns; /* last time when a leader was reachable */
	/* why watches and long polls must end, or NULL; see disk_pressure.h */
	const char *blockage;
	uint64_t done_ns; /* end of the last step of the turn */
	/* While a command is answered: the entries that it has added, or NULL
	 * if no number has changed. */
	const struct fsm_entries *added;
	struct explain explain;
	uint64_t span_count; /* span IDs that request_trace.c has generated */
	struct table_shares shares;
	struct polls *polls;
	struct watchers *watchers;
	/* the last request of HOST_OWN_CLIENT that wants an answer */
	struct {
		bool is_open;
		struct wire_error error;
	} own;
};

#endif
