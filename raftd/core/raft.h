/*
 * raft.h - Raft for one group, as a state machine without I/O.
 *
 * The code that uses the core is called the host.  The host passes events to
 * the core: messages, clock ticks, proposals and completed writes.  The output
 * of each step contains the entries to write, the messages to send and the
 * commit index:
 *
 *	for (;;) {
 *		ev = next_event();	// or RAFT_EV_TICK at out.deadline
 *		raft_step(raft, &ev, &out);
 *		log_write(&out);	// RAFT_EV_PERSISTED when it is durable
 *		send(out.msg, out.msg_count);	// if msg.wait: when durable
 *		for (each peer)
 *			while (raft_append_wanted(raft, peer, now, &want, &msg))
 *				send_entries(&want, &msg); // raft_appended()
 *		apply_up_to(out.commit);	// RAFT_EV_APPLIED
 *	}
 *
 * The core has no clock, allocates no memory, writes no log messages and uses
 * no global variables.  Its random numbers come from a seed.  The same events
 * produce the same outputs, byte for byte.  `make lint` checks which symbols
 * this folder links to.
 *
 * The core does not see the content of entries.  It knows only their indexes
 * and terms, which it stores as runs: ranges of entries with the same term
 * (trail.h).  The host keeps the payloads and puts them into the messages.
 *
 * The contract: the host must follow these rules.
 *
 *   1. The host carries out the output of a step before the next step.  The
 *      host writes new entries (persist_first .. persist_last) and changed hard
 *      state to the log in the order of the steps.  The host may combine the
 *      writes of any number of steps into one batch.
 *   2. When a batch is durable, the host passes RAFT_EV_PERSISTED to the core,
 *      with the last (index, term) of the batch and the hard state of its last
 *      step.  These events may arrive late, out of order, or for entries that
 *      were replaced in the meantime.  The pair (index, term) identifies an
 *      entry and all entries before that entry.  An entry that was replaced and
 *      then written again has the same (index, term).  The core uses the term
 *      of the hard state to find out which of the two writes has completed.
 *   3. If `wait` is set in a message, the host holds the message until all log
 *      entries and hard state of this step and of all earlier steps are
 *      durable.  The host sends other messages immediately.
 *   4. The host asks the core which entries to send.  At the end of each turn
 *      of its event loop, the host calls raft_append_wanted() for each peer.
 *      It builds a message within the returned limits, and reports the size
 *      with raft_appended().  One message therefore contains the entries of a
 *      whole turn.
 *   5. `commit` never decreases.  The host may apply the entries up to
 *      `commit`, and reports the applied index with RAFT_EV_APPLIED.
 *   6. The host passes RAFT_EV_TICK to the core when `deadline` is reached, or
 *      earlier.
 *
 * raft_step() accepts any event in any state.  It drops invalid messages, even
 * if they were decoded from random bytes.
 *
 * Sources: Ongaro and Ousterhout, "In Search of an Understandable Consensus
 * Algorithm (Extended Version)", called "paper" below; Ongaro's dissertation,
 * called "diss."; Howard and Abraham, "Raft does not Guarantee Liveness in the
 * face of Network Faults" (pre-vote needs check-quorum).  Bug numbers in
 * comments refer to tests/cluster/project/bugs.txt.
 */
#ifndef RAFTD_CORE_RAFT_H
#define RAFTD_CORE_RAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The ID that means "no server".  Real IDs start at 1. */
#define RAFT_NONE 0
/*
 * Maximum number of members: voters and learners, including both halves of a
 * joint configuration.
 */
#define RAFT_MEMBERS_MAX 16
/*
 * Maximum number of messages in one output: two broadcasts and a few replies.
 */
#define RAFT_MSGS_MAX (2 * RAFT_MEMBERS_MAX + 4)
/* Maximum number of terms among the entries of one append message. */
#define RAFT_RUNS_MAX 64
/*
 * Maximum number of configuration entries in one append message.  The host
 * sends further entries in the next message.
 */
#define RAFT_APPEND_CONFIGS_MAX 2
/* Maximum number of read results in one output. */
#define RAFT_READS_MAX 64
/* Maximum number of unacknowledged appends to one peer. */
#define RAFT_INFLIGHT_MAX 256
/* Maximum number of configurations after the last committed one. */
#define RAFT_CONFIGS_MAX 4
/* Largest clock drift that can be configured, in millionths. */
#define RAFT_DRIFT_PPM_MAX 200000

/* Monotonic time in nanoseconds.  Only differences are meaningful. */
struct raft_time {
	uint64_t ns;
};

enum raft_role {
	RAFT_FOLLOWER,
	RAFT_PRECANDIDATE,
	RAFT_CANDIDATE,
	RAFT_LEADER,
};
const char *raft_role_name(enum raft_role);

/* The voter sets that a member belongs to.  A learner has neither bit. */
enum raft_voter {
	RAFT_VOTER_NEW = 1, /* voter; while joint: voter in C_new */
	RAFT_VOTER_OLD = 2, /* voter in C_old; set only while joint */
};

struct raft_member {
	uint64_t id;
	uint8_t voter; /* enum raft_voter bits */
};

/*
 * Members are sorted by ID.  `joint` is true if two sets of voters are in
 * force: those of the old and of the new configuration.
 */
struct raft_config {
	uint32_t count;
	bool joint;
	struct raft_member member[RAFT_MEMBERS_MAX];
};

/* Entries of one term, from index `first` to the start of the next run. */
struct raft_run {
	uint64_t first;
	uint64_t term;
};

struct raft_hard {
	uint64_t term;
	uint64_t vote;
};

/* ---- messages --------------------------------------------------------- */

enum raft_msg_type {
	RAFT_PREVOTE = 1,
	RAFT_PREVOTE_REPLY,
	RAFT_VOTE,
	RAFT_VOTE_REPLY,
	RAFT_APPEND,
	RAFT_APPEND_REPLY,
	RAFT_HEARTBEAT,
	RAFT_HEARTBEAT_REPLY,
	RAFT_READ_INDEX,       /* follower to leader */
	RAFT_READ_INDEX_REPLY, /* leader to follower */
	RAFT_TIMEOUT_NOW,      /* leadership transfer, diss. 3.10 */
	/* part of a snapshot; the host adds the bytes */
	RAFT_SNAPSHOT,
	RAFT_SNAPSHOT_REPLY,
	RAFT_MSG_TYPE_COUNT
};

struct raft_msg {
	enum raft_msg_type type;
	uint64_t from, to;
	uint64_t term;
	bool wait; /* see rule 3 of the contract */
	/*
	 * A server is "in doubt" if it may have forgotten its votes; see
	 * forgotten_votes.c.  Each doubt has an ID, and 0 means no doubt.  In a
	 * reply to a heartbeat or an append, an ID means that the sender is in
	 * doubt, so the leader does not count the reply.  In a heartbeat, an ID
	 * means that the receiver may now end its doubt.
	 */
	uint64_t doubt;
	union {
		struct { /* RAFT_PREVOTE, RAFT_VOTE */
			/* term of the election; equals msg.term in RAFT_VOTE */
			uint64_t term;
			uint64_t last_index, last_term;
			/* the leader asked the candidate to take over, so
			 * voters ignore the leader's lease */
			bool transfer;
		} vote;
		/* RAFT_PREVOTE_REPLY, RAFT_VOTE_REPLY */
		struct {
			uint64_t term; /* u.vote.term of the request */
			bool granted;
		} vote_reply;
		struct {
			uint64_t prev_index, prev_term;
			/* last entry; prev_index if there are no entries */
			uint64_t last;
			uint64_t commit;
			/* Number of the read round, see read.c.  An append with
			 * round 0 and no entries only carries the commit index
			 * and gets no reply. */
			uint64_t round;
			/* size of the entries, including record headers */
			uint64_t bytes;
			/* the runs cover prev_index+1..last */
			uint32_t run_count;
			struct raft_run run[RAFT_RUNS_MAX];
			/* The configuration entries of this append, sorted by
			 * index.  The receiving host reads them from the
			 * payloads. */
			uint32_t config_count;
			uint64_t config_index[RAFT_APPEND_CONFIGS_MAX];
			struct raft_config config[RAFT_APPEND_CONFIGS_MAX];
		} append;
		struct {
			bool ok;
			/* if ok: the follower's log is durable and equals the
			 * leader's log up to this index */
			uint64_t match;
			/* if not ok: prev_index of the refused append */
			uint64_t prev_index;
			/* if not ok: the follower's last entry before
			 * prev_index whose term is at most prev_term */
			uint64_t hint_index, hint_term;
			uint64_t last; /* last index in the follower's log */
			uint64_t round;
			uint64_t promise_ns; /* see raft_lease(); 0: none */
		} append_reply;
		struct {
			/* commit index, but at most the last index that the
			 * peer acknowledged */
			uint64_t commit;
			uint64_t round;
		} heartbeat;
		struct {
			uint64_t round;
			/* highest index at which the follower's log is known to
			 * match the log of the current leader */
			uint64_t last;
			uint64_t promise_ns;
		} heartbeat_reply;
		struct {
			/* raft_options.nonce of the follower that asks */
			uint64_t nonce;
			/* ID that the follower gave its request; the pair
			 * (nonce, id) is unique */
			uint64_t id;
			/* reply only: the follower must apply the log up to
			 * this index before it serves the reads */
			uint64_t index;
			/* In a request: the leader may count the request as the
			 * sender's confirmation of the leader's term.  In a
			 * reply: `index` is valid. */
			bool ok;
		} read;
		struct {
			/* last entry in the snapshot */
			uint64_t index, log_term;
		} snapshot;
		struct {
			bool ok;
			uint64_t index;
		} snapshot_reply;
	} u;
};

/* ---- events ----------------------------------------------------------- */

enum raft_event_type {
	RAFT_EV_TICK = 1,
	RAFT_EV_MESSAGE,
	RAFT_EV_PROPOSE,
	RAFT_EV_READ,
	RAFT_EV_PERSISTED,
	RAFT_EV_APPLIED,
	/*
	 * The connection to a peer closed, because the peer exited or became
	 * unreachable.  The host must also pass this event to the core whenever
	 * the boot counter of the peer changed.  Afterwards the host must not
	 * pass any message from the old connection.
	 */
	RAFT_EV_PEER_DOWN,
	RAFT_EV_PEER_UP,
	/* If u.doubt is not 0, this server is now in doubt: it may have
	 * forgotten its votes.  If u.doubt is 0, the doubt has ended.  See
	 * forgotten_votes.c. */
	RAFT_EV_DOUBT,
	/*
	 * Propose a configuration.  A change of voters takes two steps.  First,
	 * the host proposes a joint configuration, whose old half is the
	 * configuration in force.  When the joint configuration is committed,
	 * the host proposes a non-joint configuration with the voters of the
	 * new half.  A change of learners takes only one step.
	 *
	 * If the leader changes between the two steps, the host of the new
	 * leader must complete the change.  That host proposes the second step
	 * if the configuration in force is joint and committed, and
	 * raft_status.ready is set.
	 */
	RAFT_EV_CHANGE,
	/* transfer leadership to `id`; RAFT_NONE: the core chooses */
	RAFT_EV_TRANSFER,
	/* stop leading immediately (failing disk, clock jump) */
	RAFT_EV_STEP_DOWN,
	/* A snapshot of an applied index is durable.  Discard the log up to
	 * that index. */
	RAFT_EV_SNAPSHOT_SAVED,
	/* A snapshot from the leader is complete and durable, so that a restart
	 * would load it. */
	RAFT_EV_SNAPSHOT_RECEIVED,
	RAFT_EV_TYPE_COUNT
};

struct raft_event {
	enum raft_event_type type;
	struct raft_time now; /* required for every event */
	union {
		const struct raft_msg *msg; /* valid only during the step */
		struct {
			uint32_t count;
			uint64_t bytes; /* total size of the records */
		} propose;
		struct {
			/* ID of the read.  The host chooses ascending IDs.  One
			 * raft_read_done completes all reads up to its ID. */
			uint64_t id;
		} read;
		struct {
			/* last entry of the batch; both are 0 if there are no
			 * entries yet */
			uint64_t index, term;
			struct raft_hard hard;
		} persisted;
		struct {
			uint64_t index;
		} applied;
		struct {
			uint64_t id;
		} peer; /* PEER_DOWN, PEER_UP, TRANSFER */
		/* DOUBT: a new, unique doubt ID, or 0 to end the doubt */
		uint64_t doubt;
		struct raft_config config; /* CHANGE */
		struct {
			uint64_t index, term;
			/* SNAPSHOT_RECEIVED only: the configuration in force at
			 * `index` */
			uint64_t config_index;
			struct raft_config config;
		} snapshot;
	} u;
};

/* ---- output ----------------------------------------------------------- */

struct raft_read_done {
	uint64_t id;	/* the result is for all reads up to this ID */
	uint64_t index; /* serve the reads when this index is applied */
	bool ok;	/* false: result unknown, retry */
};

struct raft_output {
	bool hard_changed;
	struct raft_hard hard; /* current value, even if it did not change */
	/*
	 * Entries to write to the log; none if last < first.  For PROPOSE and
	 * CHANGE these are the new entries, with term hard.term.  For a
	 * received append, they are the entries at the end of the message that
	 * the log does not have yet.  If persist_first is not above the
	 * previous last index, the entries replace the end of the log.
	 *
	 * If `noop` is set, persist_first equals persist_last, and the host
	 * writes one empty entry.  The core requests such an entry at the start
	 * of a term, and to end the doubt of a server (forgotten_votes.c).
	 */
	uint64_t persist_first, persist_last;
	bool noop;
	/* PROPOSE, CHANGE, READ, TRANSFER: the event was refused and nothing
	 * was appended.  For CHANGE see raft_change_refusal(). */
	bool rejected;
	uint64_t commit;
	uint32_t msg_count;
	struct raft_msg msg[RAFT_MSGS_MAX];
	uint32_t read_count;
	struct raft_read_done read[RAFT_READS_MAX];
	/* peer that needs a snapshot, because the log no longer has the entries
	 * that the peer lacks; RAFT_NONE: no peer */
	uint64_t snapshot_to;
	/* after RAFT_SNAPSHOT: the host must store the bytes of the message */
	bool snapshot_wanted;
	/* SNAPSHOT_RECEIVED: the log now begins after the snapshot.  The host
	 * must load the snapshot into the state machine. */
	bool snapshot_installed;
	/* If not 0, the host may end this server's doubt.  The value is a
	 * committed index, and this server has all entries up to that index. */
	uint64_t cleared;
	bool leader_changed;	   /* the role, leader or term changed */
	struct raft_time deadline; /* the next TICK is due at this time */
};

/* ---- state machine ---------------------------------------------------- */

struct raft_options {
	uint64_t id;
	/* boot counter; keeps read round numbers increasing across restarts */
	uint64_t boot;
	/* Number that is unique to this start of the server.  It identifies the
	 * server's read requests.  The boot counter is not enough: a server
	 * that starts with an old copy of its directory uses the same boot
	 * counter again. */
	uint64_t nonce;
	uint64_t seed;
	struct raft_time heartbeat; /* interval between two heartbeats */
	/* each election timeout is random, from 1 to 2 times this value */
	struct raft_time election;
	/* A leader asks only a majority to confirm a read, and the other voters
	 * after this delay.  With 0, it asks all at once. */
	struct raft_time read_delay;
	/* limit of unacknowledged bytes to one peer */
	uint64_t inflight_bytes_max;
	/* limit on the total size of uncommitted proposals, in bytes; the
	 * leader refuses proposals above this limit */
	uint64_t uncommitted_bytes_max;
	uint32_t append_entries_max; /* limit of entries in one message */
	bool pre_vote, check_quorum; /* true except in tests */
	/*
	 * Use leases for reads, see raft_lease().  After each message from the
	 * leader, a follower promises to vote for no other candidate until one
	 * election timeout has passed.  The clocks may gain or lose at most
	 * drift_ppm millionths.
	 */
	bool lease;
	uint32_t drift_ppm;
	/* Deliberate bugs, for demonstrations.  unsafe_early_vote counts the
	 * votes of learners.  unsafe_no_joint allows voters to change without a
	 * joint configuration. */
	bool unsafe_early_vote, unsafe_no_joint;
};

/* Content of the log at startup. */
struct raft_boot {
	struct raft_hard hard;
	uint64_t first;	    /* first index in the log */
	uint64_t prev_term; /* term of entry first - 1; 0 if first is 1 */
	/* highest index known to be committed; at least first - 1 */
	uint64_t commit;
	const struct raft_run *run;
	uint32_t run_count;
	uint64_t last;
	/* The configurations and the indexes at which they take effect, in
	 * ascending order.  config[0] is the configuration in force at index
	 * `first` - 1.  If there was none, config[0] is the first configuration
	 * in the log. */
	const struct raft_config *config;
	const uint64_t *config_index;
	uint32_t config_count;
	/* The log has lost entries.  The server neither campaigns nor votes
	 * until it has caught up. */
	bool damaged;
	uint64_t doubt; /* as in RAFT_EV_DOUBT */
	/* Longest time for which this server may still be bound by a promise
	 * that it made before the restart, see raft_lease().  This field is
	 * needed only if the election timeout was longer before the restart.
	 * The value 0 means that no promise lasts longer than the current
	 * election timeout. */
	uint64_t promise_ns;
};

struct raft;

/*
 * Return the size of a core.  The caller provides the memory, aligned as by
 * malloc().
 */
size_t raft_sizeof(void);
/*
 * Initialize a core.  The core stores the terms of the log in the array `runs`,
 * which has runs_cap elements, until raft_runs_give() replaces the array.
 * runs_cap must be at least boot->run_count + 2 * RAFT_RUNS_MAX.  Return 0, or
 * -EINVAL if the options or the struct raft_boot are invalid or inconsistent.
 */
int raft_init(struct raft *, const struct raft_options *,
    const struct raft_boot *, struct raft_run *runs, uint32_t runs_cap,
    struct raft_time now);

void raft_step(struct raft *, const struct raft_event *, struct raft_output *);

/*
 * See rule 4 of the contract.  Return true if the host may send the entries
 * first..last of struct raft_want to the peer.  If last == first - 1, the
 * append has no entries: it probes the follower's log or carries the commit
 * index.  Otherwise the host sends at most bytes_max bytes of entries, but at
 * least one entry.
 *
 * The function fills in the message, except for `last`, `bytes` and the runs.
 * The host then chooses how many entries to send, and reports its choice with
 * raft_appended(), which completes the message.  The host may also do nothing
 * and ask again in the next turn.
 */
struct raft_want {
	uint64_t first, last;
	uint64_t bytes_max;
};
bool raft_append_wanted(struct raft *, uint64_t peer, struct raft_time now,
    struct raft_want *, struct raft_msg *);
void raft_appended(
    struct raft *, struct raft_msg *, uint64_t last, uint64_t bytes);

/*
 * Return true if the host should provide a larger array of runs with
 * raft_runs_give() before the next step.
 */
bool raft_runs_low(const struct raft *);
/* Give the core a larger array of runs and return the old one. */
struct raft_run *raft_runs_give(
    struct raft *, struct raft_run *, uint32_t runs_cap);

/*
 * Check all invariants.  Return NULL, or a description of the first invariant
 * that does not hold.  For tests.
 */
const char *raft_check(const struct raft *);
/* Return a hash of the whole state, so that tests can compare states. */
uint64_t raft_hash(const struct raft *);

/* ---- status ----------------------------------------------------------- */

struct raft_status {
	uint64_t id;
	enum raft_role role;
	bool learner;	 /* member without a vote */
	bool member;	 /* member of the configuration in force */
	uint64_t leader; /* RAFT_NONE: unknown */
	struct raft_hard hard;
	uint64_t first, last, last_term, durable, commit, applied;
	uint64_t told; /* follower: highest commit index from this leader */
	/* leader: index of the no-op that began its term */
	uint64_t term_start;
	bool ready; /* leader: an entry of its own term is committed */
	uint64_t uncommitted_bytes;
	/* leader: target of a transfer; RAFT_NONE: no transfer */
	uint64_t transfer_to;
	/* this server neither campaigns nor votes until it has caught up, see
	 * raft_boot.damaged */
	bool damaged;
	/* not 0: this server neither campaigns nor votes, because it may have
	 * forgotten its votes */
	uint64_t doubt;
	uint64_t config_index;
	struct raft_config config;
};
void raft_status(const struct raft *, struct raft_status *);
/*
 * Return true if this server leads and has heard from a majority within the
 * last election timeout.  Servers in doubt do not count.
 */
bool raft_has_quorum(const struct raft *);

enum raft_progress_state {
	RAFT_PROBE,
	RAFT_REPLICATE,
	RAFT_SNAPSHOTTING,
};

struct raft_peer_status {
	uint64_t id;
	enum raft_progress_state state;
	uint64_t match, next;
	uint64_t inflight_count, inflight_bytes;
	/* time of the last message in this term; 0: never */
	struct raft_time heard;
	/* not 0: the peer is in doubt, so its acknowledgements do not count */
	uint64_t doubt;
	bool redeemed; /* the peer may now end its doubt */
};
/*
 * Get the leader's view of a peer.  Return 0, or -ENOENT if this server does
 * not lead or the peer is not a member.
 */
int raft_peer_status(
    const struct raft *, uint64_t peer, struct raft_peer_status *);

/*
 * Return true if this leader can serve reads at `now` without a read round
 * (diss. 6.4.1).  This server is then the only leader, so its commit index
 * covers every write that was acknowledged to a client.
 *
 * The lease holds while a majority has promised not to vote for another
 * candidate.  A peer makes its promise in a reply, but the promised period is
 * measured from the time when this leader sent the request.  The leader
 * shortens this period by the largest possible drift between two clocks.  After
 * reading the state, the caller must call this function again with the current
 * time.
 *
 * The result is false during a leadership transfer.  Once the leader has sent
 * RAFT_TIMEOUT_NOW to the target, the result stays false until the end of the
 * term.  The result is also false if this leader is not a voter in the
 * configuration in force.
 */
bool raft_lease(const struct raft *, struct raft_time now);

/* Return the term of an index, or 0 if the log does not contain the index. */
uint64_t raft_term_at(const struct raft *, uint64_t index);

/*
 * Return why the last CHANGE was refused, for example "a change is in flight".
 * Return NULL if the CHANGE was accepted.
 */
const char *raft_change_refusal(const struct raft *);

#endif
