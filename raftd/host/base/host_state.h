/*
 * host_state.h - the state of a server: its group, and what it knows about the
 * other servers.
 */
#ifndef RAFTD_HOST_BASE_HOST_STATE_H
#define RAFTD_HOST_BASE_HOST_STATE_H

#include "raftd/core/raft.h"
#include "raftd/fsm/fsm.h"
#include "raftd/host/base/host_counters.h"
#include "raftd/host/base/message.h"
#include "raftd/host/base/recent_entries.h"
#include "raftd/host/dispatch/gather.h"
#include "raftd/host/group/member_change.h"
#include "raftd/host/host.h"
#include "raftd/host/replicate/commit_notice.h"
#include "raftd/host/requests/long_polls.h"
#include "raftd/host/requests/request.h"
#include "raftd/host/requests/request_times.h"

/* maximum number of uncommitted configurations, plus the committed one */
#define GROUP_CONFIGS_MAX 64
/* number of membership changes that are remembered */
#define GROUP_CHANGES_KEPT 64
/*
 * The digest of the state is saved every HASH_MARK_EVERY entries, in one
 * element of host.mark[].  Element i holds the digest taken at the latest index
 * that is an odd multiple of HASH_MARK_EVERY * 2^i.
 */
#define HASH_MARK_EVERY 64u
#define HASH_MARKS 40
/*
 * Error text for refusing the hello message of a removed server.  The text must
 * not change, because servers of other releases recognize the error by its
 * text.
 */
#define HELLO_REMOVED "removed from the cluster"
/*
 * Error text for refusing a server with a different cluster ID.  The cluster ID
 * depends on everything that this text lists.
 */
#define HELLO_FOREIGN                                                         \
	"another cluster: created or restored with different members, name, " \
	"snapshot, --start or --advance"

/*
 * Another server.  The log contains `id` and `known` (RECORD_PEER), so they
 * survive a restart.
 */
struct peer {
	uint64_t id;
	/* record about this peer, see data_loss.c */
	struct host_peer_record known;
	/* The fields below are not saved in the log. */
	/* nonce in the peer's last hello message; 0: none received yet */
	uint64_t nonce;
	/* the peer reported in its hello message that it may have lost data */
	bool untrusted;
	/* highest feature level that the peer accepts, see raise_level.c */
	uint32_t level;
	char client[4 * HOST_ADDR_MAX];
	char gateway[HOST_ADDR_MAX]; /* address for HTTP and etcd, or "" */
	char kafka[HOST_ADDR_MAX];   /* address for Kafka, or "" */
	char http[HOST_ADDR_MAX];    /* address for metrics and health, or "" */
	char name[HOST_TITLE_MAX];   /* name of the server, or "" */
	char address[HOST_ADDR_MAX]; /* address in the peer's last hello */
	char link_error[200];	     /* last error of the link to the peer */
	uint64_t priority;
	/* limit of the peer's store, or 0; see store_limit.c */
	uint64_t store_max;
	bool store_is_default;
	/* The link to a removed peer stays open until this time, so that
	 * outstanding answers can still be sent. */
	uint64_t linger_until;
	/* the peer's disk counts as full until this time */
	uint64_t full_until;
	/* See replica_report.h: the last report from the peer, the last report
	 * to the peer, and the time of the next one. */
	struct replica_lack lack, reported;
	uint64_t report_ns;
	bool reads_reports;
	/* duration of the peer's last write that it reported; 0: unknown */
	uint64_t write_ns;
	bool link_up;	/* link from this server to the peer */
	bool linked_in; /* link from the peer to this server */
	uint64_t heard_ns;
	/* Round trips of heartbeats.  A peer answers each heartbeat
	 * immediately, and in order. */
	uint64_t rtt_ns; /* last round trip; 0: unknown */
	/* when the measured heartbeat was sent; 0: none is being measured */
	uint64_t rtt_start_ns;
	uint32_t unanswered; /* heartbeats without an answer */
	/* unanswered heartbeats up to and including the measured one */
	uint32_t rtt_unanswered;
};

#define FSYNC_SAMPLES 256
#define PEER_RECORD_LEN (48 + IDENTITY_ID_LEN)

struct hash_mark {
	uint64_t index, rev; /* index 0: unused */
	struct fsm_digest digest;
};

struct config_at {
	uint64_t index;
	uint64_t stamp; /* time of the proposal; 0: unknown */
	struct config_entry e;
};

/*
 * A change of members.  The server includes the times of these changes in its
 * status, so that clients can limit the rate of changes.
 */
struct changed_at {
	uint64_t index, stamp;
};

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

struct copier;	  /* copy_forward.h */
struct snapshots; /* snapshots.h */
struct watchers;  /* watchers.h */

/* The change of members that this server carries out as leader. */
struct change_state {
	struct request *request; /* NULL: no client waits for the change */
	struct change change;
	bool linking;	   /* ADD: the link to the new server is not up yet */
	uint64_t until_ns; /* deadline for the link to the new server */
	/* time of the last attempt to transfer leadership for this change */
	uint64_t handover_ns;
	uint64_t index; /* index of the last proposed configuration, or 0 */
	uint64_t term;
};

struct transfer_state {
	struct request *request; /* NULL: no client waits for the transfer */
	/* requested new leader; RAFT_NONE: any server */
	uint64_t to;
	uint64_t term; /* term of the request */
	/* time of the last check for a member with a higher priority */
	uint64_t preferred_ns;
};

/*
 * The entry that this leader has written to raise the feature level, if any.
 */
struct level_raise {
	uint64_t index, term;
	uint32_t level;
	/* level in the last "event=level" log message */
	uint32_t logged;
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

/*
 * Number of writes whose start time is recorded.  Storage never has more writes
 * in progress than this.
 */
#define PRESSURE_WRITES_MAX (4 * JOB_JOBS_MAX)

/* State of disk_pressure.c. */
struct disk_pressure {
	/* writes that failed because the disk was full, in order */
	struct job_queue parked;
	unsigned parked_count;
	unsigned writes_out;
	uint64_t oldest; /* sequence number of the oldest unfinished write */
	uint64_t begun_ns[PRESSURE_WRITES_MAX];
	uint64_t write_ns; /* duration of the last finished write */
	bool is_short;	   /* the log cannot grow */
	uint64_t last;	   /* last entry on disk when is_short was set */
	uint64_t room;	   /* if is_short: bytes left for entries */
	bool retrying;	   /* a job is checking for free space */
	bool is_stalled;
	bool is_low; /* the disk is nearly full, see health.c */
	/* attempts to transfer leadership since is_short was set */
	unsigned handovers;
	uint64_t check_ns;  /* time of the next check for space */
	uint64_t report_ns; /* time of the next report to the peers */
	/* earliest time of the next transfer of leadership */
	uint64_t handover_ns;
};

/* State of repair_online.c. */
struct online_repair {
	uint64_t segment; /* last segment that may be damaged, or 0 */
	bool rolling;	  /* a job is starting a new segment */
	bool rolled;
	/* the new snapshot must contain the entries up to this index */
	uint64_t snapshot_min;
	/* the damaged segments contain the entries after this index */
	uint64_t from;
	/* If damage was found in the log at startup: index of the first entry
	 * of the log.  Otherwise 0. */
	uint64_t planned_from;
	uint64_t next_ns;
	/* number of scrubs, and of the problems that they found */
	uint64_t scrubs, problems;
	/* The archive has damaged records that still need to be fetched from
	 * another member. */
	bool archive_damaged;
	uint64_t last_unreadable; /* the damage affects no later entry */
	bool suspects_archive;	  /* the first turn must request a check */
};

/* State of retain_log.c: does this replica have all that it must keep? */
struct retained {
	struct replica_lack lack;
	/* The replica lacks data although it has caught up. */
	bool is_damaged;
	/* The state needs no entry before this index.  The value is updated
	 * only if something seems to be missing, and not before next_ns. */
	uint64_t needs, next_ns;
};

/* State of fetch_entries.c.  Each scan (SCANS_MAX), the scrub and the copier
 * can have one fetch. */
#define FETCHES_MAX 34
struct fetch {
	uint32_t number; /* number of the fetch; 0: unused */
	uint64_t from, to;
	/* member that was asked, and the deadline for its answer */
	uint64_t peer, until_ns;
	host_entries_cb done;
	void *ctx;
	uint64_t id;
};

struct host {
	/* ---- options and environment ---- */
	struct host_options opt;
	struct host_env env;
	struct disk *disk;
	struct identity identity;
	uint64_t nonce; /* random number chosen at startup */
	uint32_t group_id;
	const struct fsm_ops *ops;

	/* ---- state of the process ---- */
	bool stopping;
	bool broken;  /* host_fail() was called */
	bool removed; /* this server was removed from the cluster */
	char restart_for[HOST_RESTART_MAX]; /* see host_set_restart_for() */
	const char *warning;		    /* see host_set_warning() */
	struct host_certificates certificates;
	struct host_counters counters;

	/* ---- time ---- */
	struct host_time now; /* start of the turn */
	uint64_t done_ns;     /* end of the last step of the turn */
	/* arrival of the first input since the last turn; 0: no input */
	uint64_t input_ns;
	uint64_t started_ns;
	/* time of the next check for requests that timed out */
	uint64_t sweep_ns;
	/* Time since the start of the server.  Jumps of the clock do not count,
	 * see lease_clock.c. */
	uint64_t steady_ns;
	uint64_t stamp; /* replicated time of the last entry in the log */
	/* value of steady_ns when the last entry was created here or
	 * received */
	uint64_t stamp_ns;
	/* Difference between the wall clock and the stamp, in ms, modulo 2^64.
	 * The value comes from the last applied entry that recorded the
	 * wall-clock time. */
	uint64_t clock_offset;
	/* earliest time to record the wall clock again */
	uint64_t clock_note_ns;
	/* the last entry in which this server recorded the wall clock */
	uint64_t clock_note_index, clock_note_term;
	/* index of the last tick, an entry that only advances replicated
	 * time */
	uint64_t tick_index;
	uint64_t tick_retry_ns;

	/* ---- the Raft core ---- */
	struct raft *raft;
	struct raft_run *runs;
	/* copy of the core's status, see core_refresh_status() */
	struct raft_status st;
	bool dirty; /* the core has changed since `st` was copied */
	struct raft_hard hard;
	uint64_t deadline_ns;	 /* time of the next tick that the core needs */
	struct raft_output *out; /* reused for each event */
	struct raft_msg *msg;	 /* reused for each message */
	/* sender of the message that is being processed; 0: no message */
	uint64_t message_from;
	/* Before its restart, this server may have promised a leader not to
	 * vote for another server.  This field is the time at which that
	 * promise expires.  It is set only if the election timeout was longer
	 * before the restart, and is 0 after the promise has expired. */
	uint64_t promise_until;

	/* ---- the log ---- */
	struct wal *wal;
	struct recent_entries recent;
	uint64_t log_last, log_last_term; /* last entry passed to storage */
	uint64_t commit;
	uint64_t commit_logged; /* last commit index written to the log */
	/* Time at which the commit index is written on its own, unless another
	 * write includes it first; 0: not set. */
	uint64_t commit_ns;
	bool damaged; /* the log is marked as damaged */
	/* The snapshot that precedes the log on disk is missing.  The server
	 * keeps the log until a leader sends a replacement, see
	 * snapshot_boot.c. */
	bool keeps_log;
	/* If keeps_log is set: the last index of the kept log, or 0 if that log
	 * is marked as damaged. */
	uint64_t kept_last;
	struct online_repair repair;
	struct fetch fetch[FETCHES_MAX];
	unsigned fetch_count;	/* used elements of `fetch` */
	uint32_t fetches_total; /* number of fetches since the start */

	/* ---- archived log ---- */
	/* Old segments and snapshots.  After the start, only storage uses this
	 * struct. */
	struct archive archive;
	struct wal_keeper keeper;
	bool archives; /* the archive could be opened */
	/* Only in stream groups, otherwise NULL: see retain_log.h and
	 * log_scans.h. */
	struct stream_log *stream_log;
	struct index_writer *index_writer;
	struct scans *scans;
	struct copier *copier;
	/* Only in stream groups: wal/ contains the entries after this index. */
	uint64_t log_from;
	struct retained retained;

	/* ---- storage jobs ---- */
	/* job that collects the records for the next write, or NULL */
	struct job *next_write;
	struct job_queue stored; /* completed jobs that are not processed yet */
	struct job_queue idle;	 /* unused jobs, to be used again */
	uint64_t job_seq;	 /* number of the last submitted write */
	uint64_t stored_seq;	 /* number of the last completed write */
	unsigned jobs_out;	 /* jobs in storage */
	size_t bytes_out;	 /* bytes in unfinished storage jobs */
	struct disk_pressure pressure;
	struct sync_sample {
		uint64_t at_ns, took_ns;
	} sync[FSYNC_SAMPLES]; /* ring buffer */
	uint64_t sync_count;
	struct blob *arena;   /* memory for records */
	struct blob *scratch; /* memory for queries and received messages */

	/* ---- the state machine and its snapshots ---- */
	struct fsm *fsm;
	uint64_t applied;
	uint64_t applied_bytes; /* bytes of records applied since the start */
	uint64_t applied_stamp; /* latest stamp of the applied entries */
	/* index of the snapshot that was loaded at startup */
	uint64_t applied_at_boot;
	struct hash_mark mark[HASH_MARKS];
	/* The applied state contains every entry that was committed before the
	 * time fresh_ns; 0: unknown. */
	uint64_t fresh_ns;
	struct current_rev current_rev;
	struct snapshots *snap;
	/* Peers for which the core has requested a snapshot in this turn. */
	uint64_t needs_snapshot[RAFT_MEMBERS_MAX];
	unsigned needs_snapshot_count;
	bool store_warned; /* store_limit.c has logged its warning */

	/* ---- members ---- */
	/* Configurations, sorted by index.  The first one is in force at the
	 * commit index. */
	struct config_at config[GROUP_CONFIGS_MAX];
	unsigned config_count;
	struct changed_at changed[GROUP_CHANGES_KEPT]; /* oldest first */
	unsigned changed_count;
	struct change_state change;
	struct transfer_state transfer;
	struct level_raise raise;
	/* when this server became leader; 0: this server does not lead */
	uint64_t leads_ns;
	/* True if each member is at its configured address, see
	 * member_address.c.  The flag is cleared when a configuration or a
	 * hello message arrives. */
	bool addresses_current;

	/* ---- peers ---- */
	struct peer peer[HOST_MEMBERS_MAX];
	unsigned peer_count;
	bool links_stale; /* the list of servers to link with may be stale */
	/* latest linger_until of a removed server, or 0 */
	uint64_t linger_until;
	/* peers may forward requests to this server until then; see
	 * host_drained() */
	uint64_t forwards_until;
	struct peer_event *inbox;
	size_t inbox_count, inbox_cap;
	struct held_queue held;
	unsigned held_count;
	struct catchup catchup[RAFT_MEMBERS_MAX];
	unsigned catchups; /* used elements of catchup */
	struct notice notice;
	struct mp_buf wire; /* message to a peer, reused */

	/* ---- lost data: see data_loss.c ---- */
	/* A server is "in doubt" if it may have forgotten a vote or lost
	 * entries that it had acknowledged.  This ID identifies the current
	 * doubt to the core; 0: not in doubt. */
	uint64_t doubt;
	uint64_t doubts; /* doubts since the start */
	/* Commit index at which the doubt may end, as reported by the core; 0:
	 * the doubt may not end yet. */
	uint64_t cleared;
	/* The server has lost data, and its log still has entries that it wrote
	 * as the only voter. */
	bool wrote_alone;
	/* index and quorum size of the newest configuration that a peer has
	 * reported in a hello message */
	uint64_t hello_config, hello_quorum;

	/* ---- requests ---- */
	struct request_pool pool;
	struct request_queue queue[REQUEST_STATE_COUNT];
	unsigned queued[REQUEST_STATE_COUNT];
	/* see parked_commands.h */
	struct request_queue released;
	unsigned released_count;
	bool has_ended_release;	 /* since the last check of parked commands */
	uint64_t supply_changes; /* at that check */
	/* bytes of commands that are not in the log yet */
	size_t request_bytes;
	/* index of the last proposal that may change REGISTRY_AUTH */
	uint64_t auth_index;
	struct mp_buf reply; /* result of a request, reused */
	struct gather gather;
	bool is_gathering; /* the leader waits for more writes, see gather.h */
	uint64_t read_id;  /* last ID of a read that was passed to the core */
	/* ID of the leader at the last check of the forwarded requests */
	uint64_t last_leader;
	uint64_t leader_seen_ns; /* last time when a leader was reachable */
	struct explain explain;
	uint64_t span_count; /* span IDs that request_trace.c has generated */
	struct polls *polls;
	uint64_t polls_rev; /* revision up to which long polls were checked */
	uint64_t waits;	    /* fsm_ops.waits() at the last tick_check_locks() */
	struct watchers *watchers;
};

#endif
