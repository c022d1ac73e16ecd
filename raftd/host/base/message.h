/*
 * message.h - encode and decode the messages between servers.
 *
 * Each message is a MessagePack-RPC notification on the link of raftrpc(5).
 * Its parameters are positional, and the first one is the group:
 *
 *	[2, "raft", [group, type, term, field ..., sum]]
 *	[2, "append", [group, term, prev_index, prev_term, commit, round, sum,
 *	    records]]
 *	[2, "forward", [group, nonce, id, call, sum]]
 *	[2, "answer", [group, nonce, id, status, text, result, sum]]
 *	[2, "removed", [group, sum]]
 *	[2, "space", [group, full, sum]]
 *
 * `sum` is a checksum (message_checksum.h) that covers the header of the
 * parameter array and all parameters before `sum`.  Except for `records`, the
 * parameters after `sum` are used only for timings, traces and hints.  A server
 * that does not know these parameters ignores them:
 *
 *	"raft", the answer to an append		[took_ns, sync_ns]
 *	"forward"				true: return the times, too;
 *						then a traceparent
 *	"answer"				a value of time_report.h
 *	"space"					the room for copies
 *	"erase"					the spare room
 *
 * `records` is a MessagePack bin with consecutive, complete, sealed records
 * (raftwal/log/record.h).  These are the same bytes that the leader wrote to
 * its own log.  The receiver reads the terms and configurations from these
 * records.  The handshake of the link identifies the sender and the receiver.
 *
 * The functions that decode a message also check it.  A decoded message has
 * contiguous indexes, terms that do not decrease, valid checksums, and counts
 * within the core's limits.
 */
#ifndef RAFTD_HOST_BASE_MESSAGE_H
#define RAFTD_HOST_BASE_MESSAGE_H

#include <stdint.h>

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/traceparent.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/core/raft.h"
#include "raftd/fsm/fsm.h"
#include "raftd/host/host.h"

/*
 * Data of a member in a configuration, in addition to its ID, vote and address.
 */
struct member_info {
	char name[64]; /* "": the ID is shown */
	char zone[32];
	/* the caught-up voter with the highest priority should lead */
	uint64_t priority;
	/* a learner that gets a vote once it has caught up */
	bool promote;
	bool leaving; /* removed at the end of the joint configuration */
};

/*
 * A configuration lists the IDs of removed members, because they must never be
 * used again.  This is the maximum length of that list.  An ID up to
 * removed_floor also counts as removed, unless a current member has that ID.
 */
#define CONFIG_REMOVED_MAX 64

/*
 * The payload of a configuration entry, raftwal(5): {"joint", "members":
 * [{"id", "voter", "address", ...}, ...], ...}. Here address[i] and info[i]
 * belong to config.member[i]. The encoder omits an optional key if its value is
 * empty, 0 or false.  The decoder uses these values as defaults for missing
 * keys.
 */
struct config_entry {
	struct raft_config config;
	char address[RAFT_MEMBERS_MAX][HOST_ADDR_MAX];
	struct member_info info[RAFT_MEMBERS_MAX];
	uint64_t removed[CONFIG_REMOVED_MAX]; /* IDs, ascending */
	uint32_t removed_count;
	uint64_t removed_floor;
};
void config_put(struct mp_buf *, const struct config_entry *);
/*
 * Decode a configuration.  Return 0, or -EPROTO if the configuration is
 * invalid.
 */
int config_read(struct mp_span payload, struct config_entry *);

/*
 * Append a whole frame.  For RAFT_APPEND, use message_put_append() instead.
 * For RAFT_SNAPSHOT, use chunk_put().
 */
void message_put(struct mp_buf *, uint32_t group, const struct raft_msg *);
/*
 * Time that a follower needed to store the entries of an "append" message.
 * took_ns is the time until the entries were durable.  sync_ns is the part of
 * took_ns that was spent writing and syncing.
 */
struct message_times {
	uint64_t took_ns, sync_ns;
};
/*
 * Append a whole frame with a RAFT_APPEND_REPLY.  Include the message_times
 * unless that argument is NULL.
 */
void message_put_reply(struct mp_buf *, uint32_t group, const struct raft_msg *,
    const struct message_times *);
/*
 * Decode the durations that follow the checksum of a reply.  Return zeros if
 * the reply has no durations.
 */
struct message_times message_read_times(struct mp_span times);
/*
 * Append the frame of a RAFT_APPEND without its records.  The caller sends
 * records_len bytes of records after it.
 */
void message_put_append(struct mp_buf *, uint32_t group,
    const struct raft_msg *, size_t records_len);

/*
 * Decode a message of type "raft" or "append".  The caller must pass the sender
 * (`from`) and the receiver (`to`), which it knows from the link.  For an
 * "append" message, *records is set to the records in the frame.  For other
 * messages, *records is set to the bytes after the checksum.  Return -EPROTO if
 * the message is invalid: the caller must close the link.
 */
int message_read(const struct frame *, uint64_t from, uint64_t to,
    uint32_t *group, struct raft_msg *, struct mp_span *records);

/*
 * Encode and decode "space".  `full` means that the sender has no room in its
 * log.
 */
void space_put(struct mp_buf *, uint32_t group, bool full);
int space_read(const struct frame *, uint32_t *group, bool *full);
/* Do the same with the sender's room for copies.  -ENOENT: it has sent none. */
void space_put_room(struct mp_buf *, uint32_t group, bool full, uint64_t room);
int space_read_room(const struct frame *, uint64_t *room);

/* The data that a replica of a stream group lacks, see retain_log.h. */
struct replica_lack {
	bool records; /* its state refers to entries that it cannot read */
	/* 0 if it has a usable base.  Otherwise it has one again as soon as all
	 * records before this index have been copied forward. */
	uint64_t copy_before;
};

/* Encode and decode "lack". */
void lack_put(struct mp_buf *, uint32_t group, const struct replica_lack *);
int lack_read(const struct frame *, uint32_t *group, struct replica_lack *);

/* Encode and decode "life", which reports the sender's new life number. */
void life_put(struct mp_buf *, uint32_t group, uint64_t life);
int life_read(const struct frame *, uint32_t *group, uint64_t *life);

/* Encode and decode "vouch": the joining process with this nonce may vote. */
void vouch_put(struct mp_buf *, uint32_t group, uint64_t nonce);
int vouch_read(const struct frame *, uint32_t *group, uint64_t *nonce);

/* Encode and decode "erase", see struct erase. */
void erase_put(struct mp_buf *, uint32_t group, uint64_t base);
int erase_read(const struct frame *, uint32_t *group, uint64_t *base);
/* Do the same with the sender's spare room.  -ENOENT: it has sent none. */
void erase_put_spare(
    struct mp_buf *, uint32_t group, uint64_t base, uint64_t spare);
int erase_read_spare(const struct frame *, uint64_t *spare);

/* probe_read() limits durations to a minute, so that products fit. */
#define PROBE_NS_MAX UINT64_C(60000000000)

/* See link_probes.h. */
struct probe {
	uint64_t sent_ns; /* by the sender's clock; the echo returns it */
	uint64_t slow_ns; /* round trip to the receiver; 0: it is not slow */
	/* The sender's round trip to the leader and a majority, without the
	 * receiver; 0: unknown. */
	uint64_t quorum_ns;
	bool is_resting; /* see limping_leader.h */
	/* The rest is for judge_server.h. */
	uint64_t sent_per_s, received_per_s; /* bytes of the whole server */
	uint64_t tried_ns; /* the delay that its recent trial has ended */
	/* The delay of a busy cluster, and the time for which that holds. */
	uint64_t busy_ns, busy_ms;
};

/* Encode and decode "probe" and "echo". */
void probe_put(struct mp_buf *, uint32_t group, const struct probe *);
int probe_read(const struct frame *, uint32_t *group, struct probe *);
void echo_put(struct mp_buf *, uint32_t group, uint64_t sent_ns);
int echo_read(const struct frame *, uint32_t *group, uint64_t *sent_ns);

/* The working links of the sender, see link_reports.h. */
struct link_list {
	struct {
		uint64_t id;
		uint64_t age_ns; /* since that peer has last responded */
	} link[HOST_MEMBERS_MAX];
	unsigned count;
};

/* Encode and decode "links". */
void link_list_put(struct mp_buf *, uint32_t group, const struct link_list *);
int link_list_read(const struct frame *, uint32_t *group, struct link_list *);

/* Encode and decode "store": the sender's limit, as in its hello message. */
void store_max_put(
    struct mp_buf *, uint32_t group, uint64_t max, bool is_default);
int store_max_read(
    const struct frame *, uint32_t *group, uint64_t *max, bool *is_default);

/*
 * Encode and decode "removed", which says that the receiver is no longer a
 * member.  removed_put() appends a whole frame.
 */
void removed_put(struct mp_buf *, uint32_t group);
int removed_read(const struct frame *, uint32_t *group);

struct forward {
	uint32_t group;
	/* `nonce` is the random number that the sender chose at startup, and
	 * `id` is the sender's ID for the request.  The nonce keeps a late
	 * answer from matching a request made after a restart. */
	uint64_t nonce, id;
	struct mp_span call;
	bool explains; /* the answer should contain the times */
	struct trace_context trace;
};
/* Append a whole frame. */
void forward_put(struct mp_buf *, const struct forward *);
int forward_read(const struct frame *, struct forward *);

struct answer {
	uint32_t group;
	uint64_t nonce, id; /* copied from the forwarded request */
	enum wire_status status;
	struct mp_span text; /* the message, if not WIRE_OK */
	/* encoded value if WIRE_OK, else the text of wire_reason_id() */
	struct mp_span result;
	struct mp_span spent; /* encoded value of time_report.h, or empty */
	/* The entries that the command has added.  Only statistics use them, so
	 * the checksum omits them, like `spent`. */
	bool has_added;
	struct fsm_entries added;
};
void answer_put(struct mp_buf *, const struct answer *);
int answer_read(const struct frame *, struct answer *);

#endif
