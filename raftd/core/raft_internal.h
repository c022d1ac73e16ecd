/*
 * raft_internal.h - internal state of the core: struct raft and the functions
 * that its files share.  Only for raftd/core and its tests.
 *
 *	raft.c			start, event dispatch, role changes
 *	election.c		timers, pre-votes, votes
 *	replicate.c		appends, acknowledgements, heartbeats, commit
 *	snapshot.c		snapshots instead of entries
 *	read.c			read rounds of a leader, reads of a follower
 *	members.c		configurations and their changes
 *	transfer.c		leadership transfer
 *	forgotten_votes.c	servers that may have forgotten their promises
 *	check.c			invariants, hash
 *	trail, quorum, progress: pure helpers
 */
#ifndef RAFTD_CORE_RAFT_INTERNAL_H
#define RAFTD_CORE_RAFT_INTERNAL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftd/core/progress.h"
#include "raftd/core/quorum.h"
#include "raftd/core/raft.h"
#include "raftd/core/trail.h"

/*
 * Largest valid index, term or size in messages and events.  With this limit,
 * sums of such values cannot overflow.
 */
#define RAFT_NUMBER_MAX (UINT64_C(1) << 62)
/*
 * Longest period or timeout, in ns.  With this limit, the difference of two
 * times fits in a signed number.
 */
#define RAFT_PERIOD_MAX (UINT64_C(1) << 50)
/*
 * Number of buckets that count the bytes of uncommitted proposals.  If all
 * buckets are in use, the bytes of each new proposal are added to the newest
 * bucket.
 */
#define RAFT_PENDING_MAX 256

/*
 * The leader keeps the start times of this many recent read rounds.  Replies to
 * older rounds arrive too late to be useful for a lease.
 */
#define RAFT_ROUNDS_KEPT 16

struct pending {
	uint64_t last; /* index of the last entry */
	uint64_t bytes;
};

/*
 * A set of reads that share one read round.  It contains the leader's local
 * reads and the read requests of followers.
 */
struct read_set {
	bool has_local;
	uint64_t local; /* the set contains all local reads up to this ID */
	uint32_t count;
	struct {
		uint64_t from, nonce, id;
	} ask[RAFT_MEMBERS_MAX];
};

struct raft {
	struct raft_options opt;
	uint64_t random;
	struct raft_time now;
	struct raft_output *out; /* output of the current step; else NULL */
	struct raft_msg spill;	 /* buffer for discarded messages */

	enum raft_role role;
	uint64_t leader; /* RAFT_NONE: unknown */
	struct raft_hard hard;
	struct raft_hard saved; /* last durable value of `hard` */
	bool damaged;
	/* not 0: this server may have forgotten its votes */
	uint64_t doubt;

	struct trail trail;
	uint64_t durable; /* the log is durable up to this index */
	/* Term in which the end of the log was last replaced.  A disk write
	 * that began in an earlier term may contain the replaced entries, so it
	 * does not prove that the current entries are durable. */
	uint64_t rewrite_term;
	uint64_t commit, applied;

	/* Configurations, oldest first.  The first one is committed, and the
	 * last one is in force. */
	struct raft_config config[1 + RAFT_CONFIGS_MAX];
	uint64_t config_index[1 + RAFT_CONFIGS_MAX];
	uint32_t config_count;
	/* this server's position in the configuration in force; -1: not a
	 * member */
	int self;
	const char *change_refusal;

	/* Elections. */
	struct raft_time election_at; /* deadline, not used by a leader */
	/* (pre-)candidate: time to repeat the vote requests */
	struct raft_time retry_at;
	struct raft_time leader_heard;
	/* time at which the promises from before this server's restart expire,
	 * see election_promise() */
	struct raft_time promised_until;
	/* bit masks of the members that granted or refused their vote */
	uint32_t yes, no;
	bool transfer; /* the leader requested this candidacy */
	/* ID of the leader whose connection closed.  This server no longer
	 * follows that leader, and tries to campaign early. */
	uint64_t lost;
	struct raft_time lost_at;
	uint32_t lost_tries;
	/* The wait for the result of an election doubles this many times, see
	 * election_new_term(). */
	uint32_t backoff;
	/* the current term has had no known leader since term_at */
	bool undecided;
	struct raft_time term_at;
	bool was_late; /* a vote or a write was late in this term */
	/* time since which `hard` has waited for the disk */
	struct raft_time unsaved_at;
	uint64_t save_ns; /* duration of the last write of `hard` */

	/* Follower: state that concerns only the leader of the current term. */
	/* up to this index, the log equals the leader's log */
	uint64_t verified;
	uint64_t acked;	     /* highest index acknowledged to the leader */
	uint64_t told;	     /* highest commit index from the leader */
	uint64_t round_seen; /* highest read round received */
	/* Durable entries have waited since `since` for a commit index above
	 * `commit`.  This server has deposed `deposed` leaders because of them,
	 * see is_leader_stuck(). */
	struct {
		struct raft_time since;
		uint64_t commit;
		uint32_t deposed;
	} stuck;
	struct {
		bool busy, more;
		uint64_t id; /* ID of the pending RAFT_READ_INDEX request */
		/* highest ID of the reads that wait for the next request */
		uint64_t more_id;
		struct raft_time at;
	} ask;

	/* Leader. */
	uint64_t term_start; /* index of the no-op */
	struct raft_time beat_at;
	uint64_t pending_bytes;
	uint32_t pending_head, pending_count;
	struct pending pending[RAFT_PENDING_MAX];
	struct {
		uint64_t to; /* RAFT_NONE: no transfer */
		struct raft_time until;
		bool told;
	} handover;
	uint64_t round_seq; /* number of the last read round */
	struct {
		uint64_t round;
		struct raft_time at;
	} began[RAFT_ROUNDS_KEPT];
	bool lease_barred; /* a server was invited to take over in this term */
	bool round_open;
	uint64_t round_index;
	uint32_t round_yes;
	uint32_t round_quick; /* who confirmed the last round quickly */
	/* voters that the open round asks only at round_widen_at */
	uint32_t round_spared;
	struct raft_time round_widen_at;
	struct read_set reads_now, reads_next;
	/* value for the next raft_output.snapshot_to */
	uint64_t snapshot_to;
	uint64_t snapshot_named; /* last peer that snapshot_name_next() chose */
	/* Progress of each member, in the order of the configuration in
	 * force. */
	struct progress progress[RAFT_MEMBERS_MAX];
};

/* ---- time -------------------------------------------------------------- */

/* Times can wrap around, so compare only their differences. */
static inline bool
time_reached(struct raft_time now, struct raft_time at)
{
	return (int64_t)(now.ns - at.ns) >= 0;
}

static inline struct raft_time
time_after(struct raft_time at, uint64_t ns)
{
	return (struct raft_time){at.ns + ns};
}

static inline bool
time_within(struct raft_time now, struct raft_time since, struct raft_time len)
{
	return (int64_t)(now.ns - since.ns) < (int64_t)len.ns;
}

static inline struct raft_time
time_first(struct raft_time a, struct raft_time b)
{
	return (int64_t)(a.ns - b.ns) < 0 ? a : b;
}

/* ---- raft.c ------------------------------------------------------------ */

uint64_t raft_random(struct raft *, uint64_t below);
/*
 * Return a message to fill in.  If the output is full, the message is
 * discarded, as if the network had lost it.
 */
struct raft_msg *raft_send(struct raft *, enum raft_msg_type, uint64_t to);
/*
 * Follow `leader` (RAFT_NONE: unknown) in `term`, which must not be below the
 * current term.
 */
void raft_follow(struct raft *, uint64_t term, uint64_t leader);
/* Add entries first..last to the output, so that the host writes them. */
void raft_persist(struct raft *, uint64_t first, uint64_t last);

/* ---- members.c --------------------------------------------------------- */

static inline const struct raft_config *
config_now(const struct raft *r)
{
	return &r->config[r->config_count - 1];
}

static inline uint64_t
config_now_index(const struct raft *r)
{
	return r->config_index[r->config_count - 1];
}

/* Return the position of a member in the configuration, or -1. */
int members_find(const struct raft_config *, uint64_t id);
bool members_valid(const struct raft_config *);
bool members_is_voter(const struct raft_config *, uint64_t id);
/* Put a new configuration into force.  `index` is the index of its entry. */
void members_push(struct raft *, const struct raft_config *, uint64_t index);
void members_truncate(struct raft *, uint64_t last);
/* Discard the configurations that the new commit index makes obsolete. */
void members_commit(struct raft *);
/*
 * Return true if this server is a voter in any configuration that may still be
 * in use.
 */
bool members_may_lead(const struct raft *);
void members_change(struct raft *, const struct raft_config *);

static inline struct progress *
members_progress(struct raft *r, uint64_t id)
{
	int at = members_find(config_now(r), id);

	return at < 0 ? NULL : &r->progress[at];
}

/* ---- election.c -------------------------------------------------------- */

/* call this at startup, and when this server is no longer in doubt */
void election_start(struct raft *);
void election_reset(struct raft *); /* start a full random timeout */
/* call this when the term has increased */
void election_new_term(struct raft *);
/* call this when a newer hard state has become durable */
void election_hard_saved(struct raft *);
/* call this for each granted vote, even for an earlier term */
void election_vote_arrived(struct raft *, uint64_t term);
/* call this when a message from the leader has arrived */
void election_heard(struct raft *);
void election_tick(struct raft *);
void election_campaign(struct raft *, bool transfer);
void election_persisted(struct raft *);
void election_peer_down(struct raft *, uint64_t peer);
void election_peer_up(struct raft *, uint64_t peer);
void election_prevote(struct raft *, const struct raft_msg *);
void election_prevote_reply(struct raft *, const struct raft_msg *);
void election_vote(struct raft *, const struct raft_msg *);
void election_vote_reply(struct raft *, const struct raft_msg *);
struct raft_time election_deadline(const struct raft *);
/*
 * Return the duration of a promise, or 0 if this server makes no promises.
 * After each message from the leader, the server promises not to vote for
 * another candidate during that time.
 */
uint64_t election_promise(const struct raft *);

/* ---- replicate.c ------------------------------------------------------- */

void replicate_lead(struct raft *); /* become leader, append the no-op */
void replicate_tick(struct raft *);
void replicate_propose(struct raft *, uint32_t count, uint64_t bytes);
void replicate_persisted(struct raft *);
void replicate_commit(struct raft *);
void replicate_peer_down(struct raft *, uint64_t peer);
void replicate_peer_up(struct raft *, uint64_t peer);
void replicate_append(struct raft *, const struct raft_msg *);
void replicate_append_reply(struct raft *, const struct raft_msg *);
void replicate_heartbeat(struct raft *, const struct raft_msg *);
void replicate_heartbeat_reply(struct raft *, const struct raft_msg *);
void replicate_beat(struct raft *, struct progress *);
/*
 * Return a bit mask of this server and all members that sent a message within
 * the last election timeout.  Messages from a member in doubt do not count.
 * Bit i is member i of the configuration.
 */
uint32_t replicate_heard(const struct raft *);
/*
 * Return true if this server is the leader and has committed an entry of its
 * own term (paper 5.4.2, diss. 6.4).
 */
static inline bool
replicate_ready(const struct raft *r)
{
	return r->role == RAFT_LEADER && r->commit >= r->term_start;
}

/* ---- snapshot.c -------------------------------------------------------- */

/*
 * Leader: choose the next peer that needs a snapshot, and report it in
 * raft_output.snapshot_to.
 */
void snapshot_name_next(struct raft *);
void snapshot_piece(struct raft *, const struct raft_msg *);
void snapshot_reply(struct raft *, const struct raft_msg *);
void snapshot_saved(struct raft *, uint64_t index);
void snapshot_received(struct raft *, const struct raft_event *);

/* ---- read.c ------------------------------------------------------------ */

void read_event(struct raft *, uint64_t id);
void read_tick(struct raft *);
/* start a round if reads are waiting and no round is in progress */
void read_begin(struct raft *);
void read_acked(struct raft *, int member, uint64_t round, uint64_t promise_ns);
void read_renew(struct raft *); /* start a round if the lease needs one */
/* repeat the round after a change of members */
void read_recount(struct raft *);
uint64_t read_mark(struct raft *); /* start a round and return its number */
void read_fail_leading(struct raft *);
void read_fail_following(struct raft *);
void read_index(struct raft *, const struct raft_msg *);
void read_index_reply(struct raft *, const struct raft_msg *);

/* ---- forgotten_votes.c -------------------------------------------------- */

/*
 * Return false if server `id` is known to be "in doubt", which means that it
 * may have forgotten its votes.  The replies of a server in doubt do not count
 * towards a quorum.  Only a leader knows whether other servers are in doubt.
 */
bool trust_is(const struct raft *, uint64_t id);
/* Set the ID of this server's own doubt.  0: the doubt has ended. */
void trust_doubt(struct raft *, uint64_t doubt);
/* Check if a heartbeat from the leader ends this server's doubt. */
void trust_cleared(struct raft *, const struct raft_msg *);
/*
 * Leader: record the doubt that a peer reports in its reply to a read round.
 * Return false if the reply is older than the peer's current doubt and must be
 * ignored.
 */
bool trust_heard(
    struct raft *, struct progress *, uint64_t doubt, uint64_t round);
/*
 * Leader: return true if the doubt of a peer may end, according to rule 3 in
 * forgotten_votes.c.
 */
bool trust_redeemed(const struct raft *, const struct progress *);
void trust_tick(struct raft *);
/*
 * Get the last acknowledged index of each member, or 0 if the member is in
 * doubt.
 */
void trust_matches(const struct raft *, uint64_t match[RAFT_MEMBERS_MAX]);

/* ---- transfer.c -------------------------------------------------------- */

void transfer_event(struct raft *, uint64_t to);
void transfer_tick(struct raft *);
void transfer_acked(struct raft *, const struct progress *);
/*
 * Return the voter that has acknowledged the highest index.  Consider only
 * other voters that were heard from recently.  RAFT_NONE: there is no such
 * voter.
 */
uint64_t transfer_best(const struct raft *);
/* Stop leading and invite the voter from transfer_best() to take over. */
void transfer_step_down(struct raft *);
/*
 * Stop leading because the quorum is lost.  Send RAFT_TIMEOUT_NOW to a voter
 * that has been silent recently.
 */
void transfer_resign(struct raft *);
void transfer_timeout_now(struct raft *, const struct raft_msg *);

#endif
