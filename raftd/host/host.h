/*
 * host.h - one member of one Raft group.  The host combines the Raft core, the
 * state machine, the log, client requests and peer messages.  It has no
 * sockets, clock or threads of its own.
 *
 * The host is deterministic.  The caller passes the time with each call.  The
 * host uses the disk through struct disk and storage jobs, and the network
 * through struct host_env.  raftd/server/host_env.c implements these interfaces
 * for a real server, and the simulator has its own implementation.  A server
 * with several groups runs one process for each group, and each process has one
 * host (raftd/server/children/start_groups.h).
 *
 * A turn is one iteration of the event loop.  The process first passes all
 * input to the host (host_client_request, host_peer_message, host_stored ...).
 * The host only queues this input.  Then the process calls host_turn() once.
 * This function steps the core, submits one batch to storage, sends messages,
 * applies committed entries and answers requests.
 *
 * Threads: only the event thread uses the host.
 *
 * Limits: see the HOST_* constants below and struct host_options.
 */
#ifndef RAFTD_HOST_HOST_H
#define RAFTD_HOST_HOST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/records/replica_set.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/host/base/blob.h"
#include "raftd/host/base/host_options.h"
#include "raftd/host/log/job.h"
#include "raftd/host/requests/reply.h"
#include "raftd/host/requests/span.h"
#include "raftwal/directory/identity.h"
#include "raftwal/directory/judge_replica.h"
#include "raftwal/file/disk.h"
#include "raftwal/repair/rebuild_segment.h"

#define HOST_REQUESTS_MAX 65536 /* open requests */
#define HOST_RESTART_MAX 512	/* size of the list of changed settings */
/* maximum number of open long polls; HOST_REQUESTS_MAX does not include them */
#define HOST_POLLS_MAX 65536
/* maximum size of all commands that are not in the log yet */
#define HOST_REQUEST_BYTES_MAX (64u << 20)
/*
 * Maximum number of bytes that are queued for one peer.  Above this limit, the
 * host sends no entries and no results of reads to the peer.  One message may
 * exceed the limit.
 */
#define HOST_BACKLOG_MAX (8u << 20)

/* Monotonic time in ns and wall-clock time in ms, read once per turn. */
struct host_time {
	uint64_t mono_ns;
	uint64_t wall_ms;
};

enum host_log_level { HOST_ERROR, HOST_WARN, HOST_INFO, HOST_DEBUG };

struct fixed_tables;
struct fsm_entries;
struct fsm_ops;

/* The bytes that a server has exchanged with its clients and its peers. */
struct host_traffic {
	uint64_t sent, received;
};

struct shared_reads;

/*
 * Functions that the process or the simulator provides.  None of them calls the
 * host.
 */
struct host_env {
	void *ctx;
	/* Return the state machine for the directory with this identity. */
	const struct fsm_ops *(*choose_machine)(const struct identity *);
	/* Take ownership of a job and run it.  host_stored() returns the job to
	 * the host. */
	void (*job_submit)(void *ctx, struct job *);
	/* Queue a message (whole frames) for a peer.  Drop it if there is no
	 * link. */
	void (*peer_send)(
	    void *ctx, uint64_t peer, const struct piece *, unsigned count);
	/*
	 * Return the number of bytes that are queued for a peer and not yet
	 * passed to the kernel.  Return SIZE_MAX if there is no link.
	 */
	size_t (*peer_backlog)(void *ctx, uint64_t peer);
	/*
	 * Return the bytes for a peer that the kernel has not sent yet.  This
	 * costs a system call.  May be NULL.
	 */
	size_t (*peer_unsent)(void *ctx, uint64_t peer);
	/*
	 * Connect to these servers, and close all incoming and outgoing links
	 * with other servers.  Called after the start, and when the members
	 * have changed.  The list can also contain a server that is being
	 * added, and servers that connected before this server knew them as
	 * members.
	 */
	void (*peers_changed)(
	    void *ctx, const struct host_member *, unsigned count);
	/* Close the links to all peers after this turn, discard what they have
	 * not delivered yet, and connect again. */
	void (*peers_reset)(void *ctx);
	/*
	 * Note a request with HOST_LOGGED before it begins.  Unless the result
	 * is NULL, the host passes it to change_end exactly once, even for a
	 * notification or after the client has gone.  The two spans are empty
	 * unless the status is WIRE_OK.
	 */
	void *(*change_begin)(void *ctx, uint64_t client, const struct frame *);
	void (*change_end)(void *change, enum wire_status,
	    struct mp_span params, struct mp_span result);
	/* Send an answer or an event.  Drop it if the client has
	 * disconnected. */
	void (*client_send)(
	    void *ctx, uint64_t client, const struct host_reply *);
	/*
	 * Return the number of bytes that are queued for a client, or for all
	 * clients if `client` is 0.  If this callback is NULL, no client is
	 * treated as slow.
	 */
	size_t (*client_backlog)(void *ctx, uint64_t client);
	/*
	 * Return a number that identifies the user of a client.  Each user gets
	 * a share of the server-wide limits.  If this callback is NULL, each
	 * client counts as a separate user.  Return 0 if the client has left.
	 */
	uint64_t (*client_user)(void *ctx, uint64_t client);
	/*
	 * Report the time that a step of a client's read has taken, and the
	 * entries that a client's command has added or removed.  These
	 * functions can be NULL.
	 */
	void (*client_has_read)(void *ctx, uint64_t client, uint64_t ns);
	void (*client_has_added)(
	    void *ctx, uint64_t client, const struct fsm_entries *);
	/* Read the monotonic clock now, instead of using the time at which the
	 * turn started. */
	uint64_t (*clock)(void *ctx);
	/* Return the traffic of all groups up to now.  This is NULL except in
	 * group 1, which judges the server, see judge_server.h. */
	struct host_traffic (*traffic)(void *ctx);
	/* Log one event, such as "event=leader term=7".  `fields` does not
	 * include the timestamp or the log level. */
	void (*log)(void *ctx, enum host_log_level, const char *fields);
	/* Report spans of one traced request.  The array is valid during the
	 * call.  If this function is NULL, this server reports no spans. */
	void (*spans)(void *ctx, const struct span *, unsigned count);
	/*
	 * Begin to write a snapshot with this header.  The process can then get
	 * the content from host_snapshot_read().  The header is valid until
	 * host_snapshot_done() reports the result.  Return 0 or -errno.  If
	 * this callback is NULL, no snapshots are taken.
	 */
	int (*snapshot_start)(void *ctx, const struct snap_meta *);
	/* Check the old entries `from`..`to` soon, because the host could not
	 * read some of them.  host_scrubbed() reports the result.  If this
	 * function is NULL, only the periodic scrub checks entries. */
	void (*check_entries)(void *ctx, uint64_t from, uint64_t to);
	/* Check all snapshots soon, because one may be damaged.  This
	 * function can be NULL, like check_entries. */
	void (*check_snapshots)(void *ctx);
	/* Stop with this exit status after a fatal error, for example if the
	 * log can no longer be trusted. */
	void (*fatal)(void *ctx, int status, const char *cause);
	/* Append HOST_LINK_KEYS keys and values to the status.  They describe
	 * the connections with other servers.  This function can be NULL. */
	void (*put_links)(void *ctx, struct mp_buf *);
	/* Add the fixed tables outside the host.  This can be NULL. */
	void (*add_tables)(void *ctx, struct fixed_tables *);
	/* Append the three keys that only group 1 has in the result of the
	 * method "directories".  In other groups, this function is NULL. */
	void (*put_directories)(void *ctx, struct mp_buf *);
	/* Return the feature level of group 1 on this server, which limits the
	 * level of this group.  In group 1, this function is NULL. */
	uint32_t (*first_group_level)(void *ctx);
	/* Pass a changed record to host_handle_report() of group 1 on this
	 * server, or drop it.  Only a host that gets notices calls this. */
	void (*report_replicas)(void *ctx, const struct replica_set *);
	/*
	 * Return 1 if two peer addresses resolve to a common socket address,
	 * else 0.  Return -EAGAIN until a lookup has ended.  If this function
	 * is NULL, only equal strings match.
	 */
	int (*match_addresses)(void *ctx, const char *, const char *);
	struct shared_reads *shared_reads; /* NULL: none */
};
#define HOST_LINK_KEYS 3

struct host;

/*
 * Open the data directory: identity, log and state machine.  In an empty
 * directory, first write an identity and the bootstrap configuration.  This
 * function does blocking disk I/O, so call it only at startup.
 *
 * Return 0 on success.  Return -EBADMSG if the data is damaged, -EINVAL if the
 * options do not match the directory, or -errno after a disk error.  On
 * failure, the errtext contains the details.
 */
int host_open(const struct host_options *, struct disk *,
    const struct host_env *, struct host_time, struct host **,
    struct errtext *);
void host_close(struct host *);

/*
 * Find the members whose address in the bootstrap list differs from the one in
 * the configuration.  Return how many were found.
 */
unsigned host_find_moved(
    const struct host *, struct host_move[HOST_MEMBERS_MAX]);
/*
 * Return true if the address of this server differs from the one in the
 * configuration.
 */
bool host_has_moved(const struct host *);
/*
 * Return true if this server has only its first log entry, and the bootstrap
 * list has changed since the first start.  Describe one difference in `text`.
 */
#define HOST_DIFFERENCE_MAX (2 * HOST_ADDR_MAX + 64)
bool host_first_list_differs(
    const struct host *, char text[HOST_DIFFERENCE_MAX]);
struct wal *host_wal(struct host *); /* log, for job_run() */
const struct identity *host_identity(const struct host *);

/* ---- input: queues only ------------------------------------------------ */

/*
 * host_client_request() accepts a request or notification from a client.  The
 * caller must have checked the frame with a frame reader.  The caller also
 * chooses the ID of the client, which is neither 0 nor HOST_OWN_CLIENT.
 * `flags` is a set of enum host_request_flags.
 *
 * Every request gets exactly one answer through client_send, unless
 * host_client_gone() is called first.
 */
#define HOST_OWN_CLIENT (UINT64_MAX - 1)
enum host_request_flags {
	HOST_ERRORS_AS_MAP = 1, /* encode errors as maps */
	HOST_EXPLAIN = 2,	/* answers show where the time went */
	HOST_SERVER = 4,	/* sent by a process of this server */
	HOST_GATEWAY = 8,	/* sent by a gateway in the name of a client */
	HOST_LIMITED = 16,	/* the client may not read all keys */
	HOST_AT_LEADER = 32,	/* a follower forwards this read */
	HOST_FOREIGN = 64,	/* the client does not use our library */
	HOST_LOGGED = 128,	/* call host_env.change_begin */
	HOST_HAS_RULES = 256,	/* access rules apply to the client */
};
void host_client_request(
    struct host *, uint64_t client, const struct frame *, unsigned flags);
/* Do the same for a request of a sampled trace. */
void host_client_traced(struct host *, uint64_t client, const struct frame *,
    unsigned flags, const struct trace_context *);
/*
 * Report the end of a client's input.  Its requests continue, but no command
 * waits for work any longer.  Its long polls end if it cannot read their
 * answers; `may_read` is false if the socket shows that.
 */
void host_client_ended(struct host *, uint64_t client, bool may_read);
void host_client_gone(struct host *, uint64_t client);
/*
 * End the open reads, long polls and watches for which allows() returns false,
 * with WIRE_DENIED.  Do the same for commands that wait for work.  Call this
 * when the rights of clients have changed.
 */
typedef bool host_review_cb(
    uint64_t client, struct mp_span method, struct mp_span params, void *ctx);
void host_review_reads(struct host *, host_review_cb *allows, void *ctx);
/*
 * Reasons to stop reading from clients.  Reading resumes when host_pause()
 * returns 0.
 */
enum host_pause {
	PAUSE_REQUESTS = 1, /* too many waiting requests or bytes */
	PAUSE_STORE = 2,    /* storage is overloaded */
};
unsigned host_pause(const struct host *);
/* Return true if requests are open, and none has succeeded for a while. */
bool host_is_stalled(const struct host *);
/*
 * Return true if any request, or one of this client, waits for its turn.  See
 * dispatch/overload.h.
 */
bool host_has_queue(const struct host *);
bool host_client_waits(const struct host *, uint64_t client);
/*
 * Return true if the queue is full, and the client has more than its share of
 * it.  `len` bytes of its next request have arrived.
 */
bool host_client_must_yield(const struct host *, uint64_t client, size_t len);
uint32_t host_client_watches(const struct host *, uint64_t client);
/* Refuse the reads of a client that wait for their turn. */
void host_client_gave_up(struct host *, uint64_t client);
/* Return how long a write currently takes after it has got its turn. */
uint64_t host_write_ns(const struct host *);

/*
 * A hello is the first message of a peer.  host_hello_check() returns NULL if
 * a link with the peer is allowed.  Otherwise it returns the reason as a static
 * string, which the caller logs and sends to the peer.  A refused hello changes
 * nothing, with one exception: it may prove that this server has lost data
 * (data_loss.c).
 *
 * A server that was started to join a cluster gets the cluster ID from the
 * first hello that it accepts.  That hello comes from the member that is adding
 * this server.  The server saves the ID before it responds.
 */
struct host_hello {
	uint64_t protocol_min, protocol_max;
	uint8_t cluster[IDENTITY_ID_LEN];
	uint8_t uuid[IDENTITY_ID_LEN];
	uint32_t group;
	/* these two only for groups other than 1 */
	struct host_cluster server_cluster;
	uint64_t server;
	uint64_t id, to; /* IDs of the sender and of the expected receiver */
	uint64_t boot;	 /* boot counter */
	uint64_t nonce;	 /* random number that the sender chose at startup */
	/* data_loss.c uses the next fields to detect lost or outdated data
	 * directories. */
	uint64_t heard; /* nonce in the receiver's last hello; 0: no hello */
	uint64_t life;
	/* Index and quorum size of the newest committed configuration that the
	 * sender knows; 0: unknown. */
	uint64_t config, quorum;
	/* the sender's record about the receiver */
	struct peer_record known;
	/* the sender may have lost data, so it follows but does not vote */
	bool untrusted;
	/* the sender began with an empty directory, and is not trusted yet */
	bool joining;
	/* The sender is trying an alternative address of member `to`, so the
	 * receiver may be a different server.  A server that has not joined a
	 * cluster yet must refuse a hello with this flag. */
	bool seeks;
	uint64_t priority;
	uint64_t store_max; /* limit of the sender's store, or 0 */
	bool store_is_default;
	/* if store_is_default: the sender's identity.store_room */
	uint64_t store_room;
	/* Highest feature level that the sender accepts, and the highest level
	 * that it knows. */
	uint64_t level, level_known;
	char address[HOST_ADDR_MAX];
	/* addresses for clients, separated by commas */
	char client[4 * HOST_ADDR_MAX];
	char gateway[HOST_ADDR_MAX]; /* address for HTTP and etcd, or "" */
	char kafka[HOST_ADDR_MAX];   /* address for Kafka, or "" */
	char kafka_listeners[HOST_LISTENERS_MAX];
	char http[HOST_ADDR_MAX];  /* address for metrics and health, or "" */
	char name[HOST_TITLE_MAX]; /* name of the server, or "" */
	char ip[48]; /* IP address from which the sender connects, or "" */
};
void host_hello_fill(const struct host *, uint64_t to, struct host_hello *);
/* This result of host_hello_check() is no refusal: the peer must try again. */
extern const char host_hello_undecided[];
const char *host_hello_check(
    struct host *, const struct host_hello *, struct host_time);
/*
 * Return true if the hello of another group comes from a server of this
 * cluster, which may therefore create a replica here.  The host serves group 1.
 */
bool host_hello_is_from_cluster(const struct host *, const struct host_hello *);
/* Return the reason that belongs to a result of host_hello_check(). */
enum wire_reason host_hello_reason(const char *why);
/*
 * Append the message "removed" to `b` if `why` says that the peer was removed
 * from the cluster.  Call this when the peer has answered this server's hello
 * message and host_hello_check() has refused the answer.  `why` is the result
 * of that check.
 *
 * Without this message, the peer would treat this server's hello as an
 * invitation to join.  If no other server reported the removal to the peer, the
 * peer would keep running, and no new replica of the group could start on its
 * machine.
 */
void host_hello_put_removed(
    const struct host *, const char *why, struct mp_buf *b);
void host_hello_put(struct mp_buf *, const struct host_hello *);
int host_hello_read(struct mp_span params, struct host_hello *);
/* Read the optional key "server_cluster" of a map.  Return 0 or -EPROTO. */
int host_cluster_read(const struct mp_map *, struct host_cluster *);

/*
 * Report that the peer's handshake was accepted, so the link from the peer to
 * this server is up.
 */
void host_peer_linked(struct host *, uint64_t peer, struct host_time);
/*
 * host_link_up() reports that the link from this server to a peer is up, so
 * that messages can be sent.  host_link_down() reports that the link is down.
 */
void host_link_up(struct host *, uint64_t peer);
void host_link_down(struct host *, uint64_t peer);
/*
 * Report why the link to a peer could not be established.  If the peer has
 * refused this server, `is_refused` is true and the reason is the peer's.
 */
void host_link_failed(struct host *, uint64_t peer, bool is_refused,
    enum wire_reason, const char *cause);
/* Report that the link from a peer to this server has closed. */
void host_peer_gone(struct host *, uint64_t peer, struct host_time);
/*
 * Accept a message from a linked peer.  Return 0, or -EPROTO if the caller must
 * close the link.
 */
int host_peer_message(struct host *, uint64_t peer, const struct frame *);

void host_stored(struct host *, struct job *);

/* ---- the turn ---------------------------------------------------------- */

/*
 * If the only input may belong to one read, handle it, and return true.  The
 * caller can then send the output before host_turn(), which must follow.  The
 * periodic work of that turn overlaps the read's next trip over the network.
 */
bool host_advance_lone_read(struct host *, struct host_time);
/* Run a turn.  Return the time (mono_ns) by which the next turn must run. */
uint64_t host_turn(struct host *, struct host_time);
/* Report that the answers of this turn have been sent. */
void host_answers_sent(struct host *);
/*
 * Log where the time of a slow request went, see time_report.h.  `sender` has
 * further fields for the line.
 */
struct request_times;
void host_log_slow(
    struct host *, const struct request_times *, const char *sender);
void host_set_slow(struct host *, uint64_t slow_ns);
/* Change host_options.store_max, and report it to the other members. */
void host_set_store_max(struct host *, uint64_t bytes);
/*
 * Set how many bytes of output a client may leave unread.  Reads with a longer
 * result are refused.
 */
void host_set_client_output(struct host *, uint64_t max);
/* Set the memory limit for old revisions. */
void host_set_history(struct host *, uint64_t bytes);
/* Return true if there is input that a turn would process. */
bool host_busy(const struct host *);

/*
 * Begin to stop: refuse new requests with STOPPING, and hand over leadership.
 */
void host_stop(struct host *);
/* Return true if this server was removed from its cluster and can exit. */
bool host_removed(const struct host *);
/*
 * Return true if the caller must close this host and open it again.  This
 * happens if the local log has entries that the cluster does not have.  Opening
 * the host again moves the log to quarantine/.  It also happens after the host
 * has founded a cluster.
 */
bool host_needs_restart(const struct host *);
/* Return a constant text about what an empty server waits for, or NULL. */
const char *host_waits_for(const struct host *);
/*
 * Return the time (mono_ns) at which an unused replica should exit.  Return
 * UINT64_MAX if this server is a member or may still become one.  A replica is
 * unused if it was started to join the group, has no data, and was never added,
 * has lost contact with all members, or is out of date.  So is a replica whose
 * addition was lost.  The default group has no unused replicas.
 */
uint64_t host_unused_exit_ns(const struct host *);
/*
 * Record which changed settings need a restart.  `names` is a comma-separated
 * list.  The status reports these names.
 */
void host_set_restart_for(struct host *, const char *names);
/* Show a borrowed text as a warning in the status.  NULL: no warning. */
void host_set_warning(struct host *, const char *text);
/* One of this server's certificates.  The times are in ms since 1970. */
struct host_certificate {
	uint64_t start_ms, renew_ms;
	uint64_t end_ms;   /* 0: there is no certificate */
	char defect[128];  /* a sentence on why it is refused anyway, or "" */
	bool ends_with_ca; /* end_ms is the expiry of a CA */
};
/* The certificates, for health, status and metrics. */
struct host_certificates {
	struct host_certificate client, peer;
	bool has_clients; /* a listener uses the certificate for clients */
	/* The last reload has refused the files that a restart would use. */
	bool has_refused_files;
};
void host_set_certificates(struct host *, const struct host_certificates *);
/*
 * Return true if all requests and writes that were accepted before host_stop()
 * are complete.  A removed server also waits until an election timeout has
 * passed since the last request that a peer forwarded before the removal.
 */
bool host_drained(const struct host *);

/* ---- the groups of a server, see placement/placement.h ------------------- */

/* What group 1 tells another group of the same server. */
struct group_notice {
	struct replica_set set; /* set.group is 0 if the group is unknown */
	bool is_reported;	/* see plan_is_reported() */
	struct host_member server[HOST_MEMBERS_MAX];
	char zone[HOST_MEMBERS_MAX][REPLICA_ZONE_MAX];
	unsigned servers;
	uint32_t linked;   /* a bit for each server that group 1 can reach */
	unsigned capacity; /* see plan_capacity() */
	bool is_current;   /* group 1 is up to date, and can store records */
	bool is_trusted;   /* see host_is_trusted() */
	bool lacks_room;   /* the copy of the first move does not fit */
	/* The replica is from a directory in which group 1 has lost data. */
	bool is_suspect;
	/* Since its start, the server has not read the current registry. */
	bool is_tentative;
	/* Servers that lose the group's files may still found it again. */
	bool is_young;
	bool is_on_trial, is_sick; /* see judge_server.h */
	uint64_t reserve;	   /* see room_get_reserve() */
	/* For cleanings, see records/erase_records.h: the numbers of additional
	 * groups and of stream groups, this group's position among the latter,
	 * and the room of each server that is down. */
	unsigned groups, stream_groups, position;
	bool knows_room[HOST_MEMBERS_MAX];
	uint64_t room[HOST_MEMBERS_MAX];
};

struct plan;
/* Return the plan of group 1, which is valid until the next turn. */
const struct plan *host_plan(struct host *);
/* Return false until a server that began empty or old has caught up. */
bool host_is_trusted(const struct host *);
/*
 * Return false if no other server can have news for this one: it is the only
 * voter, or it was removed while it ran.
 */
bool host_needs_others(const struct host *);
/* Return a number that changes whenever the notices may have changed. */
uint64_t host_notice_version(const struct host *);
/* Fill a notice, except for `is_suspect`, `is_tentative` and `is_young`. */
void host_fill_notice(const struct host *, const struct plan *, uint32_t group,
    struct group_notice *);
/* Report in the status that the registry lacks a group of this server. */
void host_set_unlisted(struct host *, bool has_unlisted);
void host_handle_report(struct host *, const struct replica_set *);
/* Pass a notice of group 1 to the replica of another group. */
void host_handle_notice(struct host *, const struct group_notice *);

/* A measurement of the disk, in bytes.  `used` is this replica's part. */
struct host_disk {
	uint64_t size, free, used;
	uint64_t largest; /* in group 1: the largest log of another group */
	/* Another disk is mounted for a group's archive, and has no segment. */
	bool has_empty_archive;
};
/* Report the last measurement before a turn, see placement/disk_room.c. */
void host_set_disk(struct host *, struct host_disk);
/* Return the longest useful time between measurements, or UINT64_MAX. */
uint64_t host_measure_ns(const struct host *);

/* ---- snapshots --------------------------------------------------------- */

/*
 * Append the next part of the snapshot to the buffer until the buffer has
 * `want` bytes.  The content is the state at the start of the snapshot.  Call
 * this function only between turns.  Return 1 if there is more, 0 at the end,
 * or -errno.
 */
int host_snapshot_read(struct host *, struct mp_buf *, size_t want);
/*
 * Report that the snapshot was written (`error` is 0), or that it failed
 * (`error` is -errno).  The arguments are the results of snap_save_checked().
 * The host processes the report in its next turn.
 */
void host_snapshot_done(struct host *, int error, const struct snap_sum *);

/*
 * Report the free disk space and the size of the log on disk.  The host uses
 * these values to take a snapshot while the disk still has room for one.
 */
void host_set_space(struct host *, uint64_t free_bytes, uint64_t log_bytes);
/*
 * Report whether the last second had no measurement.  Cleanings wait for one,
 * but not for a file system that reports no size at all.
 */
void host_set_unmeasured(struct host *, bool is_unmeasured);
/*
 * Return how many bytes of the archive are deleted when space is needed.  They
 * count as free space, and the other bytes count as log.
 */
uint64_t host_spare_archive(const struct host *, uint64_t archive_bytes);
/*
 * Report the free space of an archive on another disk, and the size of the log
 * that has yet to move there.  Return false if that disk may fill up, because
 * the archive then deletes its oldest files.
 */
bool host_set_archive_space(
    struct host *, uint64_t free_bytes, uint64_t wal_bytes);
/* Report the free and total disk space, to warn of a nearly full disk. */
void host_check_space(struct host *, uint64_t free_bytes, uint64_t disk_bytes);

/* ---- damage on disk ----------------------------------------------------- */

/* Results of a scrub, which reads the whole data directory. */
#define SCRUB_SNAPSHOTS_MAX 16 /* all that a server can have */

/*
 * Results for the archived segments of a stream group.  These segments are kept
 * because they contain the group's records.
 */
struct scrub_old {
	unsigned mended; /* repaired segments */
	/* Number of segments that could not be repaired.  They are in the range
	 * [segment..last_segment], and `why` is the reason for one of them. */
	unsigned left;
	uint64_t segment, last_segment;
	/* their last entry that cannot be read; UINT64_MAX: unknown */
	uint64_t last_unreadable;
	/* their first entry that no other member could supply, or 0 */
	uint64_t first_lost;
	char why[256];
	struct wal_problem problem; /* the first problem */
};

struct scrub_result {
	int error;	/* 0, or -errno if reading stopped early */
	uint64_t bytes; /* bytes that were read */
	uint64_t ms;
	bool log_damaged, identity_damaged;
	struct wal_problem problem; /* the first problem in the log */
	unsigned snapshots;
	char snapshot[SCRUB_SNAPSHOTS_MAX][SNAP_PATH_LEN];
	struct scrub_old old;
	/* only some segments of `old`, or only the snapshots were checked */
	bool is_part, is_snapshots_only;
};

void host_scrubbed(struct host *, const struct scrub_result *);
/* Treat the archive as damaged until a check reports its result. */
void host_recall_damage(struct host *);

/*
 * Prepare the rebuild of a segment: fill in the commit index and the terms of
 * the committed entries.  Return 0 or -errno.  The caller must free the table
 * of terms.
 */
int host_log_terms(const struct host *, struct rebuild_options *);

/*
 * host_fetch_entries() fetches the committed entries [from..to] from another
 * member, to replace damaged local entries.  The result may contain only the
 * first part of these entries.  The host verifies the term and the checksum of
 * each fetched entry.
 *
 * The callback is called once, possibly before host_fetch_entries() returns.
 * It is not called if the host is closed first.  The error -ENOENT means that
 * no reachable member has the entries.
 */
typedef void (*host_entries_cb)(
    void *ctx, uint64_t name, int error, const uint8_t *records, size_t len);
void host_fetch_entries(struct host *, uint64_t from, uint64_t to,
    host_entries_cb, void *ctx, uint64_t name);

/* ---- queries ------------------------------------------------------------ */

struct fsm_digest;
struct raft;
struct raft_status;
/* Return the state machine of the group: keys, or streams of records. */
const struct fsm_ops *host_machine(const struct host *);
/* Return the replicated time of the applied state, in ms. */
uint64_t host_replicated_ms(const struct host *);
/* Return the current replicated time, which also advances without entries. */
uint64_t host_replicated_now(const struct host *);
/*
 * Call fsm_key_ops.visit_client_lease on the applied state, and return its
 * result.  On a leader that has applied all committed entries, return -ENOENT
 * instead of -EAGAIN, because that leader knows all leases.
 */
int host_lease_holds(const struct host *, uint64_t lease,
    bool (*visit)(void *ctx, struct mp_span name), void *ctx);
/* Count the entries of the applied state, see fsm_ops.count_entries. */
void host_count_entries(const struct host *, struct fsm_entries *);
/*
 * host_applied() returns the index of the last applied entry.  host_digest()
 * returns the digest of the state after this entry.
 */
uint64_t host_applied(const struct host *);
uint32_t host_level(const struct host *); /* feature level of the state */
/* Return the lowest level at which this kind of group serves requests. */
uint32_t host_floor(const struct host *);
bool host_is_below_floor(const struct host *);
/* Return true if an entry is partly applied, see fsm_key_ops.is_paused. */
bool host_has_paused_entry(const struct host *);
struct fsm_digest host_digest(const struct host *);
/*
 * Query the state machine.  The answer comes from the applied state.  The
 * answer remains valid until host_rev() changes.
 */
enum wire_status host_query(const struct host *, const char *method,
    struct mp_span params, struct mp_buf *reply);
uint64_t host_rev(const struct host *);
/* Call fsm_key_ops.blocks.  The host must serve group 1. */
uint64_t host_blocks(const struct host *, struct mp_span *value);
/*
 * Return the revision that the cluster had shortly after the first call of this
 * function.  The revision is sampled only once.  Records with a higher revision
 * are newer than that call, even if clocks differ.  Return UINT64_MAX if no
 * leader has answered yet, or if this server has not caught up.
 */
uint64_t host_current_rev(struct host *);
/* Return true if clients should use another server, see judge_server.h. */
bool host_sheds_clients(const struct host *);
/* Return true if this server needs a slow link to reach a majority. */
bool host_is_slow(const struct host *);
/* Return true if log records are waiting for storage to accept more jobs. */
bool host_has_queued_records(const struct host *);
/*
 * Return a group's Raft core, for use with raft_check().  Return NULL if there
 * is no such group.
 */
const struct raft *host_core(const struct host *, uint32_t group);
/*
 * Check the data that the host keeps for each member.  Return NULL on success,
 * or an error text.  The tables have room only for the current members, so
 * leftover data of a removed server is an error.  Call this between turns.
 */
const char *host_check(const struct host *);
/* Describe the host as one JSON object.  SIGUSR1 makes raftd log this text. */
void host_describe(const struct host *, char *buf, size_t size);
/*
 * Append the results of the methods `status` and `members` to the two buffers.
 * The results show this server's view.
 */
void host_put_status(
    struct host *, struct mp_buf *status, struct mp_buf *members);

#endif
