/*
 * state.h - the snapshots that are being taken, sent and received.
 */
#ifndef RAFTD_HOST_SNAPSHOTS_STATE_H
#define RAFTD_HOST_SNAPSHOTS_STATE_H

#include "raftd/host/base/base.h"
#include "raftd/host/records/state.h"
#include "raftd/host/snapshots/snapshot_window.h"

/* A snapshot that is being sent to a peer. */
struct snap_send {
	uint64_t peer; /* ID of the peer; 0: unused */
	struct snap_held held;
	uint64_t next;	/* next offset to read */
	uint64_t acked; /* the peer has the snapshot up to this offset */
	bool is_known;	/* the peer has reported how much it has */
	bool reading;	/* a disk read is in progress */
	uint64_t heard_ns, offered_ns;
	uint64_t sent; /* number of bytes sent */
	struct snap_window window;
	uint64_t trip_start_ns; /* of the heartbeat that is being measured */
};

/* A snapshot that is being received from the leader. */
struct snap_receive {
	bool active;
	bool preparing; /* a job handles the offer of another snapshot */
	bool finishing; /* the file is complete, see snapshot_load_received() */
	uint64_t peer;
	uint64_t index, term;
	uint8_t id[SNAP_ID_LEN];
	/* ID of the last snapshot that was offered.  A part of another snapshot
	 * is reported at most once per offered snapshot. */
	uint8_t reported[SNAP_ID_LEN];
	uint64_t total;
	uint64_t have, written;
	unsigned jobs;
	char path[SNAP_PATH_LEN];
	uint64_t retry_ns; /* no new attempt before this time */
};

struct snapshots {
	/* State of the snapshot that is being taken: */
	bool running, done;
	int result;
	struct snap_sum sum; /* of the file, if `result` is 0 */
	struct snap_meta meta;
	struct mp_buf config; /* encoded configuration for `meta` */
	uint64_t index, term, started_ns, ended_ns;
	uint64_t written_bytes; /* of the state, before compression */
	/* longest time for which this snapshot blocked the event thread */
	uint64_t stall_ns;
	/* applied bytes and wal_growth() when the last snapshot began */
	uint64_t bytes_at, disk_at;
	/* these and applied_state.index_at for the snapshot before */
	uint64_t bytes_before, disk_before, index_before;
	bool requested, cut_requested;
	uint64_t retry_ns;
	unsigned failures;
	bool begun; /* the first turn since the start is over */
	/* Memory that the store used when a snapshot began: `used` for the
	 * newest complete snapshot, `used_begun` for the latest attempt. */
	uint64_t used, used_begun;
	unsigned drop_jobs;   /* open jobs that delete or move one file */
	unsigned retire_jobs; /* those of kind JOB_SNAP_RETIRE */
	uint64_t stray_ns;    /* end of the pause after a failed deletion */
	/* Open jobs for damaged or lost files.  No snapshot begins meanwhile,
	 * because it could get the name of such a file. */
	unsigned repair_jobs;
	bool is_finding_lost; /* one of them is a JOB_SNAP_FIND_LOST */
	/* transfers */
	struct snap_send send[SNAP_SENDS_MAX];
	struct snap_receive receive;
	/* token bucket of the rate limit, in millionths of a byte */
	uint64_t tokens, tokens_ns;
	uint64_t sent_bytes, received_bytes;
};

#endif
