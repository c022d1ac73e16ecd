/*
 * snapshot_state.h - the state of the snapshots of one group.  The functions in
 * snapshots/snapshots.h manage this state; the log needs it, too.
 */
#ifndef RAFTD_HOST_SNAPSHOTS_STATE_H
#define RAFTD_HOST_SNAPSHOTS_STATE_H

#include <assert.h>

#include "raftd/host/base/base.h"
#include "raftwal/snapshot/snapshot.h"

#define SNAP_KEEP 2 /* snapshots to keep */
/* maximum number of kept snapshots, including those being sent */
#define SNAP_HELD_MAX 16
static_assert(SCRUB_SNAPSHOTS_MAX >= SNAP_HELD_MAX,
    "the scrub must check every snapshot");
/* snapshots to keep in a stream group, see retain_log.h */
#define SNAP_RETAINED_MAX 12
#define SNAP_SENDS_MAX 2 /* peers that get a snapshot at the same time */
/* Keep a snapshot for this long after a client has read a piece of it. */
#define SNAP_READ_KEEP_NS UINT64_C(30000000000)

struct snap_held {
	struct snap_file file;
	struct snap_sum sum;
	/* time when a client last read a piece of this snapshot */
	uint64_t read_ns;
	/* taken before "raftwal recover" changed the cluster ID, so peers
	 * reject it */
	bool is_former;
};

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
};

/* A snapshot that is being received from the leader. */
struct snap_receive {
	bool active;
	bool finishing; /* the snapshot is being verified and loaded */
	uint64_t peer;
	uint64_t index, term;
	uint8_t id[SNAP_ID_LEN];
	/* ID of the last snapshot that was offered.  report_other_part() uses
	 * it to report at most once per offered snapshot. */
	uint8_t reported[SNAP_ID_LEN];
	uint64_t total;
	uint64_t have, written;
	unsigned jobs;
	char path[SNAP_PATH_LEN];
	uint64_t retry_ns; /* no new attempt before this time */
};

/* The deletion of old log segments after a cut, one segment after the other. */
struct compaction {
	bool wanted;
	/* sequence number of the write that must complete before deletion */
	uint64_t seq;
	uint64_t asked_ns;     /* when the last deletion began */
	uint64_t left;	       /* segments still to delete */
	uint64_t cut_ns;       /* time of the last cut */
	uint64_t cut_every_ns; /* time between the last two cuts */
};

struct snapshots {
	struct snap_held held[SNAP_HELD_MAX]; /* newest first */
	unsigned count;
	/* State of the snapshot that is being taken: */
	bool running, done;
	/* while this snapshot was being written, a snapshot from the leader
	 * replaced the state */
	bool superseded;
	int result;
	struct snap_meta meta;
	struct mp_buf config; /* encoded configuration for `meta` */
	uint64_t index, term, started_ns, ended_ns;
	uint64_t written_bytes; /* of the state, before compression */
	/* longest time for which this snapshot blocked the event thread */
	uint64_t stall_ns;
	/* applied bytes, wal_growth() and last applied index when the last
	 * snapshot began */
	uint64_t bytes_at, disk_at, index_at;
	/* the same values for the snapshot before the last one */
	uint64_t bytes_before, disk_before, index_before;
	bool requested, cut_requested;
	uint64_t retry_ns;
	unsigned failures;
	/* cutting the log */
	bool begun; /* the first turn since the start is over */
	struct compaction compact;
	/* Memory that the store used when a snapshot began: `used` for the
	 * newest complete snapshot, `used_begun` for the latest attempt. */
	uint64_t used, used_begun;
	/* first index of the log when cut_when_full() last copied a START
	 * record */
	uint64_t copied_cut;
	/* free disk space and size of the log, from host_set_space() */
	uint64_t free_bytes, log_bytes; /* log_bytes 0: not known yet */
	/* smallest size of the log since the last snapshot */
	uint64_t log_least;
	/* size limit for the log while a snapshot is being written */
	uint64_t log_most;
	/* when retain_log.c last looked for a new base index of the log */
	uint64_t base_check_ns;
	/* transfers */
	uint64_t backup_until_ns; /* see serve_backup.h */
	struct snap_send send[SNAP_SENDS_MAX];
	struct snap_receive receive;
	/* token bucket of the rate limit, in millionths of a byte */
	uint64_t tokens, tokens_ns;
	uint64_t sent_bytes, received_bytes;
};

/*
 * Return true if the log must not grow, because the snapshot that is being
 * written needs the remaining disk space.
 */
static inline bool
snapshot_blocks_log(const struct host *h)
{
	const struct snapshots *s = h->snap;

	return s->running && s->log_bytes > s->log_most;
}

/* Return true if a snapshot is being sent to a peer. */
static inline bool
snapshot_is_sending(const struct host *h)
{
	for (unsigned i = 0; i < SNAP_SENDS_MAX; i++)
		if (h->snap->send[i].peer != 0)
			return true;
	return false;
}

#endif
