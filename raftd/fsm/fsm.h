/*
 * fsm.h - the interface between a replicated state machine and its host.
 *
 * The host is the part of raftd that replicates the log (raftd/host).  The host
 * applies the entries of the log to the state machine.
 *
 * A state machine is deterministic.  The same entries in the same order produce
 * the same state, results and digest on every server.  Therefore a state
 * machine uses no clock, no I/O and no random numbers.  Its time is the largest
 * time stamp of all applied entries.  The state does not depend on memory
 * addresses or on the order of queries.
 *
 * Memory comes from malloc and slab.h.  If memory runs out, apply() returns
 * WIRE_BUG and raftd stops, because a replica must not skip an entry.
 *
 * apply() returns a result for every committed command, even if the bytes of
 * the command are invalid.  The result is the same on all servers.
 *
 * Ownership: a span that is passed to a function points to memory that the
 * caller owns.  The function does not keep the pointer after it returns.
 */
#ifndef RAFTD_FSM_FSM_H
#define RAFTD_FSM_FSM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/fsm/key_set.h"
#include "raftd/fsm/report.h"

struct fixed_tables;
struct fsm; /* defined by the implementation */

struct fsm_command {
	uint64_t index;
	uint64_t term;
	uint64_t stamp;	       /* replicated time in ms, set by the leader */
	struct mp_span method; /* content of the MessagePack string */
	struct mp_span params; /* MessagePack array, not decoded */
	struct mp_span guard;  /* raftctl/lib/wire/guard.h; can be empty */
	bool may_pause;	       /* see fsm_key_ops.is_paused */
};

/* 128-bit digest of the whole state.  Equal states have equal digests. */
struct fsm_digest {
	uint64_t hi, lo;
};

/* Rules for applying entries.  They are part of the state (feature_level.h). */
struct fsm_rules {
	uint32_t level;
	uint32_t value_max; /* longest value that an append may produce */
	/* the cluster was restored and has not started, see
	 * restored_cluster.h */
	bool unstarted;
	/* In group 1: lets version 1.16 raise the level of stream groups.  This
	 * version only maintains it. */
	bool streams_upgraded;
};

/* Changes that a client wants to receive. */
struct fsm_watch {
	struct key_set keys;
	bool prev;
	bool needs_prev;   /* end the watch if a previous record is unknown */
	bool state, stale; /* options of `watch`, see raftrpc(5) */
	/* only changes after this revision; UINT64_MAX: only new changes */
	uint64_t since;
	uint64_t progress_ms; /* interval of progress events, or 0 */
};

/* A change in the history. */
struct fsm_event {
	uint64_t rev;
	struct mp_span key;
};

struct fsm_method;

/* A term and the index of its first entry. */
struct fsm_term {
	uint64_t first, term;
};

#define FSM_PLACE_NUMBERS 3

/*
 * A query that reads the log.  The host reads the entries from `index` to
 * `last`.  The host can skip ahead if it knows which entry contains a later
 * offset: it sets `index` to that entry and `next` to that offset.  The state
 * machine can also raise `index`, and then ignores the entries before it.
 */
struct fsm_scan {
	uint64_t index, last; /* entries to read; none if index is 0 */
	/* there is no result yet: wait up to wait_ms for more records */
	bool waits;
	uint64_t wait_ms;
	uint64_t key;  /* identifies the partition */
	uint64_t from; /* first offset to read */
	/* offset of the first record in entry `index` or a later entry */
	uint64_t next;
	/* scan_take() offers long data of its entry to this function, unless it
	 * is NULL.  After true, the data belongs at the current end of
	 * `entries`, but the caller sends it from the entry. */
	bool (*share_cb)(struct mp_span data, void *ctx);
	/* Like share_cb, which comes second.  After true, the reply has the
	 * numbers of `place` instead of the data. */
	bool (*place_cb)(
	    struct mp_span data, uint64_t place[FSM_PLACE_NUMBERS], void *ctx);
	void *share_ctx;
	uint64_t shared; /* the option of that name, or 0 */
	/* the following members are private to the state machine */
	unsigned method;
	struct mp_span topic; /* borrowed from the params */
	uint64_t partition, born, found, time, bytes_max;
	uint64_t segment; /* in a scan of copies: index of the next segment */
	uint32_t count, objects; /* entries of the reply, and their objects */
	bool done;
	bool is_search;		/* by time */
	bool reads_uncommitted; /* ignore transactions */
	bool is_late;		/* the records were removed during the scan */
};

struct fsm_need {
	/* The scan needs the partition's appends, or its pieces and copies. */
	bool is_appends;
	struct mp_span topic;
	uint64_t partition;
	uint64_t bytes; /* room left in the reply */
};

/*
 * Functions of a state machine whose records stay in the log.  The host keeps
 * the entries that the state machine still needs, and reads them to answer
 * queries.
 *
 * scan_begin() sets the entries to read.  If `over` is set, the query has
 * waited long enough and must be answered now.  scan_take() processes the
 * entries in order and appends its results to `entries`.  The host calls
 * scan_take() until it returns false or the entry `last` was processed.
 * scan_end() then packs the reply, which ends with the unchanged `entries`.  To
 * save a copy, a caller can pass an empty buffer and append them itself.
 */
struct fsm_log_ops {
	/* Called before each entry is applied.  Return 0 or -ENOMEM. */
	int (*term)(struct fsm *, uint64_t index, uint64_t term);
	/* Return the index of the first entry that the state machine still
	 * needs. */
	uint64_t (*needs)(const struct fsm *);
	/* Point the second argument to an array of the known terms, in
	 * ascending order.  Return the number of terms. */
	uint32_t (*terms)(const struct fsm *, const struct fsm_term **);
	/* Return the share of the producers in fsm_ops.used. */
	uint64_t (*producer_bytes)(const struct fsm *);
	/* Return true if this method reads the log. */
	bool (*scans)(struct mp_span method);
	enum wire_status (*scan_begin)(const struct fsm *,
	    struct mp_span method, struct mp_span params, bool over,
	    struct fsm_scan *, struct wire_error *);
	/* Advance s->index over entries that have no records for the scan, and
	 * return which entries the scan needs next. */
	struct fsm_need (*scan_seek)(const struct fsm *, struct fsm_scan *s,
	    const struct mp_buf *entries);
	bool (*scan_take)(const struct fsm *, struct fsm_scan *,
	    const struct fsm_command *, struct mp_buf *entries);
	enum wire_status (*scan_end)(const struct fsm *,
	    const struct fsm_scan *, const struct mp_buf *entries,
	    struct mp_buf *reply, struct wire_error *);
};

struct collection; /* defined by the implementation */

/* The segments that need an entry before some index. */
struct fsm_survey {
	uint64_t bytes;
	size_t segments;
	bool needs_seal; /* one of them can still grow */
};

/*
 * Functions that copy the oldest records to the end of the log.  A collection
 * wants all segments that need an entry before some index.  The host reads the
 * log once, in order, and passes each entry to take().  None of these functions
 * changes the state.
 */
struct fsm_copy_ops {
	struct fsm_survey (*survey)(const struct fsm *, uint64_t before);
	uint64_t (*record_bytes)(const struct fsm *); /* of all records */
	/* Return the size of all entries except for copies and records. */
	uint64_t (*dead_bytes)(const struct fsm *);
	/* Return the size of the pieces of all unfinished compactions. */
	uint64_t (*run_bytes)(const struct fsm *);
	/* Return true if a partition has lost its first records. */
	bool (*has_removed)(const struct fsm *);
	/* Return true if a method can remove records without such a trace. */
	bool (*removes)(struct mp_span method);
	/* Return the index of the last copy that this process has applied. */
	uint64_t (*last_copy)(const struct fsm *);
	/* Write the command that keeps segments from growing. */
	void (*put_seal)(struct mp_buf *, uint64_t before);
	/* Return NULL if out of memory.  With has_room, the collection can take
	 * up to 16 MiB more than the survey has counted. */
	struct collection *(*begin)(
	    const struct fsm *, uint64_t before, bool has_room);
	void (*end)(struct collection *); /* accepts NULL */
	/* Let the copies overwrite trimmed records, for a cleaning.  In the
	 * segments that begin up to `erased`, overwrite aborted ones, too. */
	void (*blank)(struct collection *, uint64_t erased);
	/* Raise *from to the next wanted entry, and set *to to the last one.
	 * Return false if no entry is wanted any more. */
	bool (*range)(struct collection *, uint64_t *from, uint64_t *to);
	void (*take)(struct collection *, const struct fsm *,
	    const struct fsm_command *);
	/* Return true if take() got all entries of the wanted segments. */
	bool (*is_complete)(
	    const struct collection *, const struct fsm *, uint64_t before);
	/* Write the next copy.  Return 1, 0 if none is left, or -errno. */
	int (*put_copy)(
	    struct collection *, const struct fsm *, struct mp_buf *);
	/* Let put_copy() build its last copy again, from the current state. */
	void (*take_back)(struct collection *);
};

/*
 * Class of senders that may submit a command.  The class depends on how the
 * command changes the cluster's internal records
 * (raftctl/lib/records/registry.h).  Higher enum values are more restrictive.
 */
enum fsm_writer {
	/* any client: the command changes none of these records, or changes
	 * them in the same way as 'raftctl group' */
	FSM_WRITER_CLIENT,
	FSM_WRITER_GATEWAY, /* also a gateway, in the name of a client */
	/* only processes of a server, such as raftd-kafka */
	FSM_WRITER_SERVER,
	FSM_WRITER_NONE, /* no sender: the change would damage the records */
};

struct fsm_txn_size {
	uint32_t list_len; /* elements of the longest list */
	uint32_t ops;	   /* operations in all lists */
};

/* Properties of a request that decide whether the host accepts it. */
struct fsm_traits {
	uint32_t level; /* feature level that the command needs, or 0 */
	bool grows;    /* the command can enlarge the store, see state_size.h */
	bool is_fence; /* it tells a stream group who may commit positions */
	enum fsm_writer writer;
	bool names_auth; /* the request names REGISTRY_AUTH */
	struct fsm_txn_size txn;
	uint64_t wait_ms; /* the command waits for work, see fsm_supply_ops */
};

/* The fixed tables whose growth is charged to clients. */
enum fsm_table {
	FSM_LEASES,
	FSM_LOCK_PLACES,
	FSM_READERS,
	FSM_PARTITIONS,
	FSM_REQUEST_IDS,
	FSM_TABLES
};

/* The entries of these tables, or a change of their numbers. */
struct fsm_entries {
	int32_t count[FSM_TABLES];
};

/* The work that is available to a command, such as the jobs of its queue. */
struct fsm_supply {
	uint64_t count; /* number of such commands that would find work */
	bool is_urgent; /* this command has a result even without work */
	bool is_empty;	/* no work is in progress or delayed, either */
	bool is_over;	/* is_empty, and this command does not wait then */
	/* this command has a limit, so another one can have a higher count */
	bool is_limited;
};

/*
 * The recent changes, for long polls: methods of the kind FSM_WATCH, and scans
 * that wait.
 */
struct fsm_history_ops {
	/*
	 * Pack the changes that match `params` and are newer than revision
	 * *since.  If *since is UINT64_MAX, begin at the revision in `params`.
	 * Set *since to the revision up to which changes were scanned.
	 *
	 * If no change matches and `now` is set, pack an empty reply.  If no
	 * change matches and `now` is not set, return WIRE_ABSENT, or
	 * WIRE_NOT_APPLIED if the scan limit was reached.
	 */
	enum wire_status (*poll)(const struct fsm *, struct mp_span params,
	    uint64_t *since, bool now, struct mp_buf *reply,
	    struct wire_error *err);
	/* Return the number of the first change after revision `rev`, which
	 * must be at least a floor(). */
	size_t (*since)(const struct fsm *, uint64_t rev);
	/* Read change number `i`, or return false after the last change. */
	bool (*event)(const struct fsm *, size_t i, struct fsm_event *);
	uint64_t (*floor)(const struct fsm *);
};

/* Functions for the method `watch`, which sends the history to clients. */
struct fsm_watch_ops {
	enum wire_status (*args)(
	    struct mp_span params, struct fsm_watch *, struct wire_error *err);
	/* Pack change number `i` of the history. */
	void (*put_event)(
	    const struct fsm *, size_t i, bool prev, struct mp_buf *);
	/*
	 * Return the oldest revision after which a watch can get all changes.
	 * It can be one less than fsm_history_ops.floor().
	 */
	uint64_t (*floor)(const struct fsm *, bool needs_prev);
	/*
	 * Set *rev to the revision after which a watch begins.  This is
	 * normally want->since.  It can be a later revision if no matching
	 * change lies between the two revisions.  If the watch could miss
	 * changes because they are no longer in the history, return false and
	 * set *rev to the oldest possible revision.
	 */
	bool (*resume)(
	    const struct fsm *, const struct fsm_watch *want, uint64_t *rev);
	/*
	 * Raise *rev to the last revision before the next change of these keys,
	 * or to the current revision.  *rev must be at least the floor of the
	 * history.  Return false if this would read more than `scans` records.
	 */
	bool (*skip)(const struct fsm *, const struct key_set *, uint32_t scans,
	    uint64_t *rev);
	/*
	 * Return the total weight of all changes so far.  A change is
	 * guaranteed to stay in the history as long as the total weight of all
	 * later changes is less than FSM_HISTORY_WEIGHT.  The history is
	 * trimmed only before an entry is applied, so that the changes of the
	 * last entry are complete.
	 */
	uint64_t (*weight)(const struct fsm *);
	/* Set how much history to keep for reads and watches: the changes of
	 * the last ms_max milliseconds, but no more than bytes_max bytes. */
	void (*keep)(struct fsm *, uint64_t bytes_max, uint64_t ms_max);
	/* Keep the changes from this revision on, whatever these limits say.
	 * 0 ends that. */
	void (*hold)(struct fsm *, uint64_t rev);
	/* Remove some changes that are too old at the replicated time `now`.
	 * Return true if there may be more. */
	bool (*expire)(struct fsm *, uint64_t now);
	uint64_t (*bytes)(const struct fsm *); /* memory of the history */
};

#define FSM_WAIT_SUBJECTS 2

/*
 * Functions for methods of the kind FSM_WAIT.  A request waits for a "subject",
 * such as a lock.  Only a change with this subject can end the wait.  Subjects
 * are hashes, so a collision causes an unnecessary check.
 */
struct fsm_wait_ops {
	/* Answer in the same way as fsm_history_ops.poll. */
	enum wire_status (*answer)(const struct fsm *, struct mp_span params,
	    bool now, struct mp_buf *reply, struct wire_error *err);
	/* Answer now, and omit the rows that do not fit into a message. */
	enum wire_status (*shorten)(const struct fsm *, struct mp_span params,
	    struct mp_buf *reply, struct wire_error *err);
	/* Return the subject of a request that has just got WIRE_ABSENT. */
	uint64_t (*subject)(const struct fsm *, struct mp_span params);
	/* Return the number of the last change. */
	uint64_t (*changes)(const struct fsm *);
	/* Return the FSM_WAIT_SUBJECTS subjects of a change, or NULL if they
	 * are unknown. */
	const uint64_t *(*changed)(const struct fsm *, uint64_t number);
};

/* A queue of work.  The spans are valid until the next entry is applied. */
struct fsm_queue {
	struct mp_span prefix, name;
	uint64_t waiting, running, delayed, failed;
	/* replicated time since which the next job waits, or 0 */
	uint64_t since;
};

/* Functions for commands that wait for work, see fsm_traits.wait_ms. */
struct fsm_supply_ops {
	/*
	 * Return the work for a command.  Commands with the same first
	 * parameter share their supply.  If `nothing` is not NULL, pack the
	 * command's result for "no work" into it.
	 */
	struct fsm_supply (*find)(
	    const struct fsm *, struct mp_span params, struct mp_buf *nothing);
	/* Return a counter that grows when a supply grows or becomes empty. */
	uint64_t (*changes)(const struct fsm *);
	/* Replace a queue by the next one, or return false.  Begin with a
	 * struct that is filled with zeroes. */
	bool (*next_queue)(const struct fsm *, struct fsm_queue *);
};

/* Functions for requests with a guard, see raftctl/lib/wire/guard.h. */
struct fsm_guard_ops {
	/* Check a guard against the current state.  Return WIRE_OK also if a
	 * session has the result of this command. */
	enum wire_status (*check)(
	    struct fsm *, const struct fsm_command *, struct wire_error *);
	/* Return the revision of REGISTRY_AUTH, or 0. */
	uint64_t (*auth_rev)(const struct fsm *);
};

#define FSM_PREFETCH_MAX 16

/* A value that a put with `append` has produced. */
struct fsm_grown {
	uint64_t rev, len;
};

/* Trimmed or aborted records that are stored together with live ones. */
struct fsm_trimmed {
	/* last entry that may contain some that a copy would remove, or 0 */
	uint64_t last;
	uint64_t last_aborted; /* the same for aborted records */
	/* last copy that has carried some along, from any trim; or 0 */
	uint64_t last_carried;
	/* Number of partitions where no copy removes them, because they share a
	 * batch with live records.  The first of them, and the offset after its
	 * batch.  The span is valid until the next entry is applied. */
	uint64_t split_count;
	struct mp_span topic;
	uint64_t partition, split_end;
};

/* The progress of the compactions that an erasure needs. */
struct fsm_compaction {
	bool has_compacted, has_aborted; /* some partition has such records */
	uint64_t progress;		 /* changes while the runs advance */
	/* "cleaner", "transaction" or "lag", for one unfinished partition; or
	 * NULL.  The span is valid until the next entry is applied. */
	const char *waits;
	struct mp_span topic;
	uint64_t partition, lag_ms;
};

/* Functions of a state machine that stores keys. */
struct fsm_key_ops {
	/* Prefetch the keys of at most FSM_PREFETCH_MAX commands that will be
	 * applied next.  A payload is a method followed by its parameters, and
	 * may be invalid. */
	void (*prefetch)(
	    const struct fsm *, const struct mp_span *payloads, unsigned count);
	/* Check the size of a transaction against the limit for one of its
	 * lists.  0 means the default limit. */
	enum wire_status (*check_txn)(
	    struct fsm_txn_size, uint32_t list_max, struct wire_error *);
	/*
	 * Return true if an entry is partly applied.  If a long command has
	 * may_pause, apply() does one step and returns WIRE_NOT_APPLIED.  The
	 * caller repeats the call until it gets the result.  Meanwhile, rev(),
	 * digest() and the history do not show the entry.  The caller must not
	 * run queries or begin an image, but can continue to read one.
	 */
	bool (*is_paused)(const struct fsm *);
	/* Return true if a client has activated the alarm NOSPACE. */
	bool (*has_alarm)(const struct fsm *);
	/* Return the revision of REGISTRY_BLOCKS, or 0.  Unless `value` is
	 * NULL, set it to the list, which is valid until the next entry. */
	uint64_t (*blocks)(struct fsm *, struct mp_span *value);
	/* Do the same for REGISTRY_ACCESS. */
	uint64_t (*access)(struct fsm *, struct mp_span *value);
	/* Return true if a session stores a reply with keys or values, and a
	 * tick removes it once the session is old enough. */
	bool (*has_expiring_replies)(const struct fsm *);
	/* Return the longest result of an append since the state was loaded. */
	struct fsm_grown (*longest_grown)(const struct fsm *);
	/*
	 * Set a limit on how many records and changes may be scanned for
	 * queries and watches.  The limit applies to the total of all queries
	 * and watches, until the next call of allow().  Before the first call
	 * there is no limit.  A query that reaches the limit returns
	 * WIRE_NOT_APPLIED, and resumes when the host calls query() again.
	 */
	void (*allow)(struct fsm *, uint64_t scans);
	/* Set the replicated time as of which queries report remaining times
	 * and ages, until the next entry is applied. */
	void (*set_query_time)(struct fsm *, uint64_t now);
	/* Call `visit` with the name of each key and each lock that belongs to
	 * a client's lease, until `visit` returns false.  Return the number of
	 * calls, -ENOENT if the lease has ended, or -EAGAIN if no applied entry
	 * has issued this lease ID yet.  `visit` can be NULL. */
	int (*visit_client_lease)(const struct fsm *, uint64_t lease,
	    bool (*visit)(void *ctx, struct mp_span name), void *ctx);
	/* Return how many more leases lease.grant can create.  Set *reserve to
	 * the size of the last part of its room, which keys cannot use. */
	uint32_t (*grants_left)(const struct fsm *, uint32_t *reserve);
};

/*
 * A state machine.  plain.h implements these functions for a machine that only
 * has commands and queries.
 */
struct fsm_ops {
	const char *name; /* in the status */
	const char *noun; /* in errors, such as "a stream group" */
	/* Return the row of method i, or NULL after the last method.  Clients
	 * can call only these methods. */
	const struct fsm_method *(*method)(size_t i);
	/* Return NULL if out of memory. */
	struct fsm *(*new)(uint32_t group);
	void (*free)(struct fsm *);
	/* Check whether the log may contain this command.  Return WIRE_OK, or
	 * the reason for the refusal.  This function reads only the bytes of
	 * the command, never the state. */
	enum wire_status (*admit)(
	    const struct fsm_command *, struct wire_error *);
	/*
	 * Check a request of any kind when it arrives, and return its traits.
	 * If the request is valid, report what it touches; the report can be
	 * NULL.  This check is stricter than admit(), which must accept all
	 * commands that earlier versions wrote to the log.  This function reads
	 * only the bytes of the request, never the state.
	 */
	enum wire_status (*accept)(const struct fsm_command *,
	    struct fsm_traits *, const struct fsm_report *,
	    struct wire_error *);
	/*
	 * Apply a command.  After WIRE_OK, `reply` contains the result as one
	 * MessagePack value.  After any other status, `reply` is unchanged and
	 * *err has the reason.  The host passes NULL as `reply` if no client of
	 * this server waits for the result.  `err` can also be NULL.
	 */
	enum wire_status (*apply)(struct fsm *, const struct fsm_command *,
	    struct mp_buf *reply, struct wire_error *err);
	/* Apply an entry without a command (no-op or configuration): advance
	 * the time and process expired deadlines.  Return WIRE_OK or
	 * WIRE_BUG. */
	enum wire_status (*advance)(
	    struct fsm *, uint64_t index, uint64_t stamp);
	/* Execute a read.  Results and errors are returned as by apply(). */
	enum wire_status (*query)(struct fsm *, struct mp_span method,
	    struct mp_span params, struct mp_buf *reply,
	    struct wire_error *err);
	struct fsm_rules (*rules)(const struct fsm *);
	/*
	 * Return the size of the store in bytes.  The host compares it with the
	 * limit for the store, see state_size.h.
	 */
	uint64_t (*used)(const struct fsm *);
	/* Return how many new request IDs can be stored.  Return UINT32_MAX if
	 * `id` is already stored. */
	uint32_t (*ids_left)(const struct fsm *, struct mp_span id);
	struct fsm_digest (*digest)(const struct fsm *);
	uint64_t (*rev)(const struct fsm *);  /* current revision */
	uint64_t (*time)(const struct fsm *); /* replicated, ms */
	/*
	 * An image is the serialized state at one point in time.  image()
	 * starts an image of the current state; the host can continue to apply
	 * entries while it reads the image.  image() returns -EBUSY if another
	 * image is being read.  image_read() appends about `want` bytes.  It
	 * returns 1 if there is more, 0 at the end, or -errno.
	 */
	int (*image)(struct fsm *);
	int (*image_read)(struct fsm *, struct mp_buf *, size_t want);
	void (*image_end)(struct fsm *);
	/* Read a whole image into an empty machine.  Return 0 or -errno. */
	int (*load)(
	    struct fsm *, int (*read)(void *ctx, void *, size_t), void *ctx);

	/* The remaining members are optional, and can be NULL. */
	/* A lower level in place of FSM_LEVEL_FLOOR, for a machine that the
	 * levels up to that one do not change. */
	uint32_t level_floor;
	/* For tools: return the last index, and write a whole image. */
	uint64_t (*applied)(const struct fsm *);
	int (*save)(struct fsm *, int (*write)(void *ctx, const void *, size_t),
	    void *ctx);
	/* Return the replicated time at which the next deadline expires, or
	 * UINT64_MAX.  The leader must append an entry at that time, because
	 * only an entry advances the time of the state machine. */
	uint64_t (*due)(const struct fsm *);
	/* Return an index after which no entry contains the data that was
	 * deleted since the state was loaded.  Return 0 if there is none. */
	uint64_t (*last_deleted)(const struct fsm *);
	/* Describe what remains of the trims up to an entry. */
	struct fsm_trimmed (*trimmed)(const struct fsm *, uint64_t index);
	/* Until a replicated time, ask for the compaction of all records that
	 * existed at the first call with this index, unless it is 0.  This
	 * changes no replicated state.  The function can be NULL. */
	struct fsm_compaction (*urge_compaction)(
	    struct fsm *, uint64_t index, uint64_t until_ms);
	/* Add a row for each table that clients can fill, except for the
	 * request IDs, see raftctl/lib/wire/fixed_tables.h. */
	void (*add_tables)(const struct fsm *, struct fixed_tables *);
	/* Set the counts of this machine's tables, in constant time.  This
	 * function can be NULL. */
	void (*count_entries)(const struct fsm *, struct fsm_entries *);
	const struct fsm_history_ops *history;
	const struct fsm_watch_ops *watch; /* needs `history` */
	const struct fsm_wait_ops *waits;
	const struct fsm_supply_ops *supply;
	const struct fsm_guard_ops *guards;
	const struct fsm_key_ops *keys;
	const struct fsm_log_ops *log; /* needs `history` and `copy` */
	const struct fsm_copy_ops *copy;
};

/*
 * Apply an entry.  `payload` contains the method and the parameters of a
 * client's request, as consecutive MessagePack values.  A guard can follow.
 * If the entry has no request, payload.p is NULL.
 * fsm_run() sets the members `method`, `params` and `guard` of the command.
 *
 * If admit() refuses the command, a leader with a newer version must have
 * accepted it, and this version does not know its effect.  fsm_run() then
 * returns WIRE_BUG, because a replica must not skip an entry.  Therefore
 * admit() must accept all commands that any earlier version accepted.
 */
enum wire_status fsm_run(const struct fsm_ops *, struct fsm *,
    struct fsm_command *, struct mp_span payload, struct mp_buf *reply,
    struct wire_error *err);

/*
 * Start of a cluster that was restored or recovered from existing data.
 */
struct fsm_start {
	uint64_t ms;	/* time since 1970; FSM_NO_START: unknown */
	bool recovered; /* by `raftwal recover`; entries may have been lost */
	uint64_t former_rev; /* of a removed group with the same name, or 0 */
};

/*
 * Parse the params of FSM_RULES.  Return WIRE_BUG if a newer release wrote
 * them.
 */
enum wire_status fsm_read_rules(struct mp_span params, struct fsm_rules *,
    struct fsm_start *, struct wire_error *err);

/*
 * Return an upper bound on how many revisions, offsets or lease IDs a cluster
 * may have issued in a period.  The period begins at the replicated time `time`
 * and ends at the wall-clock time `now`, both in ms.  A cluster that increases
 * its counters by this amount never issues a number twice.
 */
uint64_t fsm_issued_max(uint64_t time, uint64_t now);

/*
 * Read the wall-clock time that the leader stored in an entry, in ms since
 * 1970.  Return false if the entry contains no such time.
 *
 * The difference between this time and the entry's stamp is the offset of the
 * wall clock.  To get the wall-clock time of a later entry, add the offset to
 * the stamp of that entry.
 */
bool fsm_read_clock(const struct fsm_command *, uint64_t *wall_ms);

/*
 * The permission that a client must have in order to call a method, if the
 * server has access rules (raftd.access(5)).  A method that specifies no
 * permission is restricted to administrators.  The client also needs the rights
 * for everything that the request touches, see report.h.
 */
enum fsm_right {
	FSM_RIGHT_ADMIN,
	FSM_RIGHT_BACKUP,    /* take and read snapshots */
	FSM_RIGHT_ANY,	     /* any permission in the group */
	FSM_RIGHT_READ_ALL,  /* read every key */
	FSM_RIGHT_WRITE_ANY, /* write at least one key */
	FSM_RIGHT_WRITE_ALL, /* write every key */
	FSM_RIGHT_TOUCHED,   /* only the rights for what the request touches */
};

/* Kind of a method.  Only commands go through the log. */
enum fsm_method_kind {
	FSM_NO_METHOD,
	FSM_COMMAND,
	FSM_QUERY,
	FSM_WATCH,
	FSM_WAIT,
};

/*
 * Command that a leader proposes to advance the replicated time, for example
 * when a lease expires.  If the command has a parameter, the parameter is the
 * leader's wall clock.
 */
#define FSM_TICK "tick"
/*
 * Command that changes the rules: [level, value_max, time].  The time is the
 * wall clock in ms since 1970; old entries can lack it.  If there is a fourth
 * element and it is true, the cluster was recovered (raftkit-recover(5)).  A
 * fifth element can contain fsm_start.former_rev.
 */
#define FSM_RULES "rules"
#define FSM_NO_START UINT64_MAX /* the entry has no clock */
/* larger integers are not exact in all JSON parsers */
#define FSM_NUMBER_MAX (UINT64_C(1) << 53)
#define FSM_HISTORY_WEIGHT (8u * 1024 * 1024)

/*
 * A method, as described by rpc.discover.  `types` lists the types of the
 * parameters in the order of `params`, for example "bytes, bytes, {if_rev:
 * integer}".  `types` also includes the options that `help` mentions.  Types
 * are bytes, string, integer, boolean, map and array.  "|" separates
 * alternatives.
 */
struct fsm_method {
	const char *name;
	enum fsm_method_kind kind;
	enum fsm_right right;
	const char *params; /* "key, value, {options}" */
	const char *types;
	const char *help;
};

#endif
