/*
 * snapshots.h - the snapshots of one group.  The server takes snapshots and
 * keeps two of them.  To "cut" the log means to delete the entries that a
 * snapshot contains.  The server loads a snapshot at startup, and sends a
 * snapshot to any peer that needs deleted entries.  This header is private to
 * raftd/host.
 *
 *	snapshots.c		take, keep and install; cut the log; requests
 *	snapshot_boot.c		start from a snapshot
 *	snapshot_send.c		send to peers, and receive
 *	snapshot_download.c	send to clients
 *	cut_when_full.c		cut the log when the disk is full
 *
 * Usually, a cut deletes only the entries that the older of the two snapshots
 * contains.  Slow followers then still get their entries from the log, and the
 * server can start even if the newest snapshot is damaged.  On request, a cut
 * deletes all entries that the newest snapshot contains.
 */
#ifndef RAFTD_HOST_SNAPSHOTS_SNAPSHOTS_H
#define RAFTD_HOST_SNAPSHOTS_SNAPSHOTS_H

#include "raftd/host/host_internal.h"
#include "raftd/host/snapshots/snapshot_chunk.h"
#include "raftwal/snapshot/snapshot.h"

#define SNAP_KEEP 2 /* snapshots to keep */
/* maximum number of kept snapshots, including those being sent */
#define SNAP_HELD_MAX 16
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
	/* longest time for which this snapshot blocked the event thread */
	uint64_t stall_ns;
	/* applied bytes and last applied index when the last snapshot began */
	uint64_t bytes_at, index_at;
	/* the same values for the snapshot before the last one */
	uint64_t bytes_before, index_before;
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
	struct snap_send send[SNAP_SENDS_MAX];
	struct snap_receive receive;
	/* token bucket of the rate limit, in millionths of a byte */
	uint64_t tokens, tokens_ns;
	uint64_t sent_bytes, received_bytes;
};

/* ---- snapshots.c -------------------------------------------------------- */

void snapshot_turn(struct host *);
/* Return the deadline (mono_ns) for the next call of snapshot_turn(). */
uint64_t snapshot_deadline(const struct host *);
void snapshot_request(struct host *, struct request *);
void snapshot_answer(struct host *, struct mp_buf *);
/* Append a map with the state of the snapshots, for the status. */
void snapshot_put_state(struct host *, struct mp_buf *);
/*
 * Delete the log entries that the newest snapshot contains.  If that snapshot
 * lacks applied entries, take a new one first.
 */
void snapshot_take_and_cut(struct host *);
/* Move a damaged snapshot to quarantine/, and take a new one. */
void snapshot_replace_damaged(struct host *, const char *path);
/*
 * Add a file to the list of kept snapshots, which is sorted newest first.  If
 * there are too many, delete the oldest one.
 */
void snapshot_add(struct host *, const struct snap_held *);
/*
 * Return true if a failed snapshot is being retried.  Other writes should not
 * use up free space during the retry, because a full disk may have caused the
 * failure.
 */
bool snapshot_retry_runs(const struct host *);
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
/*
 * Make room for another attempt to write or receive a snapshot.  Delete
 * obsolete snapshots, and shrink the archive by `bytes`.
 */
void snapshot_make_room(struct host *, uint64_t bytes);
/* Handle a completed job that archived a file or deleted part of a file. */
void snapshot_drop_done(struct host *, const struct job *);
/*
 * The state that is loaded from a snapshot.  To fill in this struct, pass
 * snapshot_read_state() to snap_load_once(), with the struct as ctx.
 */
struct snap_state {
	const struct fsm_ops *ops;
	struct fsm *fsm;
	struct config_entry config;
	struct snap_meta meta;
};
int snapshot_read_state(void *ctx, struct snap_reader *);
/*
 * Allocate a snap_state with an empty state machine.  Return NULL if out of
 * memory.
 */
struct snap_state *snapshot_state_new(const struct host *);
void snapshot_state_free(void *into); /* also frees the state, if any */
/* Install a loaded state.  Return false if this server does not need it. */
bool snapshot_install(struct host *, struct snap_state *);

/* Move a file to quarantine/, instead of deleting it. */
void snapshot_quarantine(struct host *, const struct snap_file *);

/* ---- snapshot_boot.c ---------------------------------------------------- */

/* Load the newest valid snapshot.  Call this before the log is read. */
int snapshot_boot_load(struct host *, struct errtext *);
/*
 * Check whether the log continues where the loaded snapshot ends.  Call this
 * after reading the log.  If the check fails, set *reset to true: the core then
 * starts with an empty log and the snapshot's configuration.  In struct
 * raft_boot, always set `first` and `prev_term`, and set `damaged` if a
 * snapshot is missing.
 */
int snapshot_boot_match(struct host *, const struct config_at *,
    const struct raft_run *, uint32_t runs, bool *reset, struct raft_boot *,
    struct errtext *);

/* ---- snapshot_send.c ---------------------------------------------------- */

void snapshot_send_turn(struct host *);
void snapshot_send_start(struct host *, uint64_t peer);
void snapshot_receive_chunk(struct host *, const struct chunk *, uint64_t peer,
    struct blob *, bool wanted);
void snapshot_send_ack(struct host *, const struct chunk_ack *, uint64_t peer);
void snapshot_job_done(struct host *, struct job *);
bool snapshot_send_uses(const struct host *, uint64_t index);
/*
 * Append the key "snapshot" with the progress of the transfer to this peer.
 * The value is nil if there is no transfer.
 */
void snapshot_send_put(const struct host *, struct mp_buf *, uint64_t peer);
/*
 * Append the key "receiving" with the progress of the transfer from the leader.
 * The value is nil if there is no transfer.
 */
void snapshot_receive_put(const struct host *, struct mp_buf *);

/* ---- cut_when_full.c ---------------------------------------------------- */

/*
 * Return a job of kind JOB_RETRY, or NULL if out of memory.  If deleting the
 * oldest entries could free space, the job contains the records that set the
 * log's new first index.
 */
struct job *cut_when_full(struct host *);

/* ---- snapshot_download.c ------------------------------------------------ */

void snapshot_download_request(struct host *, struct request *);
void snapshot_download_done(struct host *, struct job *);
/*
 * Decode the options of the methods `snapshot` and `compact`.  Return false if
 * the options are invalid.
 */
bool snapshot_download_options(struct mp_span params, bool *newest);
/* Append the key "hash" with the hash of the newest snapshot. */
void snapshot_download_put_hash(struct host *, struct mp_buf *);
/* Return true if a client has read the snapshot recently. */
bool snapshot_download_uses(const struct host *, const struct snap_held *);

#endif
