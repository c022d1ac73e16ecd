/*
 * host_state.h - the state of a server: what all folders of the host share, and
 * one part for each folder.  The file state.h of a folder defines its part.  A
 * folder uses only its own part and those of lower folders.
 */
#ifndef RAFTD_HOST_BASE_HOST_STATE_H
#define RAFTD_HOST_BASE_HOST_STATE_H

#include "raftd/core/raft.h"
#include "raftd/fsm/fsm.h"
#include "raftd/host/base/host_counters.h"
#include "raftd/host/base/message.h"
#include "raftd/host/base/peaks.h"
#include "raftd/host/base/presence.h"
#include "raftd/host/base/recent_entries.h"
#include "raftd/host/disk/state.h"
#include "raftd/host/dispatch/state.h"
#include "raftd/host/group/state.h"
#include "raftd/host/host.h"
#include "raftd/host/log/state.h"
#include "raftd/host/members/state.h"
#include "raftd/host/placement/state.h"
#include "raftd/host/records/state.h"
#include "raftd/host/replicate/state.h"
#include "raftd/host/report/state.h"
#include "raftd/host/requests/state.h"
#include "raftd/host/state.h"

/*
 * The digest of the state is saved every HASH_MARK_EVERY entries, in one
 * element of applied_state.mark[].  Element i holds the digest taken at the
 * latest index that is an odd multiple of HASH_MARK_EVERY * 2^i.
 */
#define HASH_MARK_EVERY 64u
#define HASH_MARKS 40

/* The measurements of one link, see link_probes.h. */
struct link_times {
	/* when the oldest probe without an echo was sent; 0: there is none */
	uint64_t waiting_ns;
	struct peaks trips;
	uint64_t usual_ns;	   /* shortest round trip; 0: unknown */
	uint64_t slow_ns;	   /* round trip; 0: not slow */
	struct probe ours, theirs; /* last probes to and from the peer */
	uint64_t theirs_until_ns;
	/* See link_reports.h. */
	uint64_t echo_ns;	/* arrival of the last echo or hello */
	struct link_list links; /* the peer's last report */
	uint64_t links_ns;	/* arrival of that report */
};

/*
 * Another server.  The log contains `id` and `known` (RECORD_PEER), so they
 * survive a restart.
 */
struct peer {
	uint64_t id;
	/* record about this peer, see data_loss.c */
	struct peer_record known;
	/* The fields below are not saved in the log. */
	/* nonce in the peer's last hello message; 0: none received yet */
	uint64_t nonce;
	uint64_t server; /* in its last hello; 0: unknown */
	/* The peer reported in its hello message that it may have lost data,
	 * and has not reported a new life since. */
	bool untrusted;
	bool joining; /* as in its hello, until it is trusted */
	/* The record from the last hello that may replace `known`.  It waits
	 * here while the peer is untrusted. */
	struct peer_record offered;
	uint64_t told_life; /* in the last message "life" to the peer */
	/* in the last such message from the process with `nonce` */
	uint64_t heard_life;
	uint64_t hello_life; /* in its last hello */
	/* highest feature levels that the peer accepts and supports, see
	 * raise_level.c */
	uint32_t level, level_known;
	char client[4 * HOST_ADDR_MAX];
	char gateway[HOST_ADDR_MAX]; /* address for HTTP and etcd, or "" */
	char kafka[HOST_ADDR_MAX];   /* address for Kafka, or "" */
	char kafka_listeners[HOST_LISTENERS_MAX];
	char http[HOST_ADDR_MAX];    /* address for metrics and health, or "" */
	char name[HOST_TITLE_MAX];   /* name of the server, or "" */
	char address[HOST_ADDR_MAX]; /* address in the peer's last hello */
	char link_error[200];	     /* last error of the link to the peer */
	/* If link_error is set: the peer has refused this server, or this
	 * server has found that the peer belongs to another cluster. */
	bool is_refusing, is_foreign;
	uint64_t priority;
	/* limit of the peer's store, or 0; see store_limit.c */
	uint64_t store_max;
	bool store_is_default;
	/* The link to a removed peer stays open until this time, so that
	 * outstanding answers can still be sent. */
	uint64_t linger_until;
	/* the peer's disk counts as full until this time */
	uint64_t full_until;
	/* the peer's room for copies, and until when that is known */
	uint64_t room, room_until;
	/* See replica_report.h: the last report from the peer, the last report
	 * to the peer, and the time of the next one. */
	struct replica_lack lack, reported;
	uint64_t report_ns;
	uint64_t erase_base; /* from its last message "erase", or 0 */
	uint64_t erase_ns;   /* time of the last such message to the peer */
	/* see erase_records.h: its last report, and the time of that, or 0 */
	uint64_t spare, spare_ns;
	/* duration of the peer's last write that it reported; 0: unknown */
	uint64_t write_ns;
	bool link_up;	/* link from this server to the peer */
	bool linked_in; /* link from the peer to this server */
	uint64_t heard_ns;
	struct presence presence; /* as seen by the leader of group 1 */
	/* Round trips of heartbeats.  A peer answers each heartbeat
	 * immediately, and in order. */
	uint64_t rtt_ns; /* last round trip; 0: unknown */
	/* when the measured heartbeat was sent; 0: none is being measured */
	uint64_t rtt_start_ns;
	uint32_t unanswered; /* heartbeats without an answer */
	/* unanswered heartbeats up to and including the measured one */
	uint32_t rtt_unanswered;
	struct link_times times;
};

struct hash_mark {
	uint64_t index, rev; /* index 0: unused */
	struct fsm_digest digest;
};

/* State of lease_clock.c. */
struct replicated_clock {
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
	uint64_t offset;
};

/* What is known about the applied entries. */
struct applied_state {
	uint64_t applied_bytes; /* bytes of records applied since the start */
	uint64_t applied_stamp; /* latest stamp of the applied entries */
	/* index of the snapshot that was loaded at startup */
	uint64_t applied_at_boot;
	struct hash_mark mark[HASH_MARKS];
	uint64_t index_at; /* last applied index when the last snapshot began */
};

struct snapshots; /* raftd/host/snapshots/state.h */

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
	struct host_counters counters;
	struct host_time now; /* start of the turn */
	uint64_t started_ns;
	struct peer peer[HOST_MEMBERS_MAX];
	unsigned peer_count;
	struct mp_buf wire; /* message to a peer, reused */

	/* ---- the core, the log and the state machine ---- */
	struct raft *raft;
	/* copy of the core's status, see core_refresh_status() */
	struct raft_status st;
	bool dirty; /* the core has changed since `st` was copied */
	struct raft_hard hard;
	struct wal *wal;
	struct recent_entries recent;
	uint64_t commit;
	struct fsm *fsm;
	uint64_t applied;
	struct applied_state state;
	struct replicated_clock clock;

	/* ---- one part for each folder, lowest first ---- */
	struct group_state group;
	struct requests_state requests;
	struct log_state log;
	struct records_state records;
	struct replicate_state replicate;
	struct snapshots *snap;
	struct disk_state disk_state;
	struct members_state members;
	struct report_state report;
	struct dispatch_state dispatch;
	struct placement_state placement;
	struct turn_state turn;
};

#endif
