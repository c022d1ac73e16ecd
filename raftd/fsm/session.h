/*
 * session.h - results of writes, stored so that clients can safely retry.
 *
 * A write can contain the ID of a session, a sequence number in this session,
 * and the lowest number for which the client still expects a reply.  The first
 * write with a given sequence number is applied, and its outcome is stored.
 * Each later write with the same number gets the stored outcome.  This works on
 * any server, because the sessions are part of the replicated state.  Outcomes
 * below the lowest expected number are removed.
 *
 * A session starts with its first write.  After a session was removed, a
 * delayed copy of a write must not start it again.  Therefore there are two
 * kinds of sessions:
 *
 *  - timed: the write also contains the start time of the session, in
 *    replicated time as reported by a server.  An idle session is removed after
 *    SESSION_IDLE_MS.  If the table is full, the least recently used session
 *    is removed.  The latest start time of all removed sessions is stored as
 *    the horizon.  An unknown session that started before the horizon is
 *    refused.
 *  - lasting: the write contains no start time.  For example, a script that was
 *    restarted knows only the name of its request.  These sessions are always
 *    kept for SESSION_LASTING_MS after their last use.  If the table has no
 *    room for another lasting session, the write is refused with BUSY.
 *
 * Sessions expire by the time stamps of entries.  They are therefore removed at
 * the same entry on every server.
 *
 * Error texts are written for humans, and can differ between releases.  The
 * digest and the size limits therefore ignore this text, except under the old
 * rule counted_error_texts.  Both are always computed with and without the
 * text, because that rule can end at any entry.
 *
 * Invariants (sessions_check): each list is sorted by `used`.  Outcomes are
 * sorted by `seq`, and none is below `ack`.  The counts, the bytes and the sum
 * of digests match the content of the table.
 */
#ifndef RAFTD_FSM_SESSION_H
#define RAFTD_FSM_SESSION_H

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

#include "raftd/fsm/args.h"
#include "raftd/fsm/fsm.h"

#define SESSION_ID_LEN_MAX 64
#define SESSION_COUNT_MAX 65536		      /* sessions per kind */
#define SESSION_BYTES_MAX (64u * 1024 * 1024) /* bytes per kind */
#define SESSION_OUTCOMES_MAX 1024	      /* outcomes per session */
#define SESSION_REPLY_MAX 1024		      /* longer replies are shortened */
/*
 * Limit in bytes for the complete copies of shortened replies.  These copies
 * are not part of the state: see session.c.
 */
#define SESSION_FULL_REPLIES_MAX (64u * 1024 * 1024)
/*
 * Approximate size limit for the reply to a transaction.  The limit applies
 * only on servers where no client is waiting for the reply.
 */
#define SESSION_FULL_TXN_MAX (64u * 1024)
#define SESSION_IDLE_MS (3600u * 1000)	       /* for timed sessions */
#define SESSION_LASTING_MS (24u * 3600 * 1000) /* for lasting sessions */

enum session_kind { SESSION_TIMED, SESSION_LASTING, SESSION_KINDS };
/* The digest and the limits include error texts only with SESSION_WITH_TEXT. */
enum session_form { SESSION_WITH_TEXT, SESSION_WITHOUT_TEXT, SESSION_FORMS };

struct outcome {
	TAILQ_ENTRY(outcome) link;
	uint64_t seq;
	/* fingerprint of the write, to detect a different write with the same
	 * seq */
	uint64_t fingerprint;
	uint8_t status; /* enum wire_status */
	TAILQ_ENTRY(outcome) full_replies;
	/* complete reply if `data` contains only a shortened form; can be
	 * NULL */
	uint8_t *full_reply;
	size_t full_reply_len;
	uint32_t len;
	uint8_t data[]; /* packed reply, or text of the error */
};

TAILQ_HEAD(outcome_list, outcome);

struct session {
	RB_ENTRY(session) node;
	TAILQ_ENTRY(session) link;
	struct outcome_list outcomes;
	uint32_t outcome_count;
	enum session_kind kind;
	uint64_t since, used; /* replicated time, ms */
	/* lowest `seq` for which the client still expects a reply */
	uint64_t ack;
	/* position in its list, ascending; not part of the state */
	uint64_t position;
	struct fsm_digest name;
	uint8_t id_len;
	uint8_t id[];
};
RB_HEAD(session_tree, session);
TAILQ_HEAD(session_list, session);

struct sessions {
	struct session_tree tree;
	struct session_list idle[SESSION_KINDS]; /* longest idle first */
	uint32_t count[SESSION_KINDS];
	/* The owner sets these four members, see old_rules.h. */
	enum session_form form;
	bool stores_busy;     /* BUSY is stored as an outcome */
	bool retries_nospace; /* NOSPACE is not stored as an outcome */
	bool is_unlimited;    /* lasting sessions can exceed the size limit */
	uint64_t bytes[SESSION_FORMS][SESSION_KINDS];
	/* unknown timed sessions that started before this time are refused */
	uint64_t horizon;
	struct fsm_digest sum[SESSION_FORMS];
	uint64_t last_position; /* last position that was assigned */
	/* outcomes with a complete reply, oldest first */
	struct outcome_list full_replies;
	size_t full_replies_bytes;
	struct session_image *image; /* image that is being read, or NULL */
	struct mp_buf reply;	     /* reply of the current command */
	bool is_cut;		     /* the reply is incomplete */
	struct mp_buf short_reply;
};

void sessions_init(struct sessions *);
void sessions_release(struct sessions *);

/*
 * Find out whether a write must be applied.  `now` is the replicated time.
 *
 * If the function returns true, the caller applies the write, puts the reply
 * into sessions.reply, and calls session_end() with *s.  If the function
 * returns false, the write was applied earlier or is refused.  *status is then
 * the result for the client, and `reply` or *err is set.
 */
bool session_begin(struct sessions *, uint64_t now, const struct session_args *,
    uint64_t fingerprint, struct session **s, struct mp_buf *reply,
    struct wire_error *err, enum wire_status *status);
/* Store the outcome of a write.  Return false if out of memory. */
bool session_end(struct sessions *, struct session *,
    const struct session_args *, uint64_t fingerprint, enum wire_status,
    const struct wire_error *);

/* The result of a write, apart from its status. */
struct session_result {
	struct mp_buf *reply;
	struct wire_error err;
	bool is_cut;	  /* the reply is incomplete */
	bool is_unstored; /* the write was refused, and a retry may succeed */
};
typedef enum wire_status session_apply_fn(void *ctx, struct session_result *);

/*
 * Call `apply` and store its outcome, unless the session already has an outcome
 * for this write or refuses it.  Return the result as fsm_ops.apply does.  The
 * function is inline, so that the call of `apply` is direct.
 */
static inline enum wire_status
sessions_apply(struct sessions *t, uint64_t now, const struct session_args *a,
    uint64_t fingerprint, session_apply_fn *apply, void *ctx,
    struct mp_buf *reply, struct wire_error *err)
{
	struct session_result r = {.reply = &t->reply};
	enum wire_status st = WIRE_OK;
	struct session *s;

	if (!session_begin(t, now, a, fingerprint, &s, reply, err, &st))
		return st;
	st = apply(ctx, &r);
	t->is_cut = r.is_cut;
	if (st == WIRE_BUG ||
	    (!r.is_unstored && !session_end(t, s, a, fingerprint, st, &r.err)))
		return kvargs_no_memory(err);
	if (st != WIRE_OK && err != NULL)
		*err = r.err;
	if (st == WIRE_OK && reply != NULL)
		mp_put_raw(reply, t->reply.data, t->reply.len);
	return st;
}

/* Return true if the table has the outcome of this write. */
bool sessions_have_outcome(
    const struct sessions *, struct mp_span id, uint64_t seq);
/*
 * Return WIRE_OK if the table has this write's outcome, and that is no error.
 * Otherwise, return WIRE_CONDITION.  The caller stores this refusal, so that no
 * late copy is applied after the client has sent its write with a new number.
 */
enum wire_status sessions_check_success(const struct sessions *,
    struct mp_span id, uint64_t seq, struct wire_error *);
/*
 * Return how many more lasting sessions fit into the table.  Return UINT32_MAX
 * if the table already contains a session with this ID.
 */
uint32_t sessions_room(const struct sessions *, struct mp_span id);

/* Remove the sessions that have expired.  Each write does this, too. */
void sessions_expire(struct sessions *, uint64_t now);
/* Return true if a stored reply contains a key or a value of the store. */
bool sessions_have_records(const struct sessions *);
/*
 * Shorten these replies.  A timed session keeps the complete ones in memory,
 * because its client may just be retrying.  Return false if out of memory.
 */
bool sessions_drop_records(struct sessions *);

struct fsm_digest sessions_digest(const struct sessions *);
/* For tests: compute the result of sessions_digest() from all sessions. */
struct fsm_digest sessions_recount(const struct sessions *);
bool sessions_check(const struct sessions *);

/*
 * sessionsave.c: read the saved form of the sessions in pieces, while the
 * sessions continue to change.  sessions_image_read() appends whole sessions
 * until `b` contains at least `want` bytes.  It returns 1 if more data follows,
 * 0 at the end, or -ENOMEM.
 */
int sessions_image_begin(struct sessions *);
int sessions_image_read(struct sessions *, struct mp_buf *b, size_t want);
void sessions_image_end(struct sessions *);
/* Called by session.c before a session changes or is removed. */
void sessions_image_copy(struct sessions *, const struct session *);

/* session_pack.c: append all sessions, or add those of the next values. */
void sessions_pack(const struct sessions *, struct mp_buf *);
int sessions_unpack(struct sessions *, struct mp_cur *); /* 0 or -EBADMSG */

/*
 * For loading: add a session, or an outcome of a session.  Return NULL if out
 * of memory or if the ID or `seq` already exists.
 */
struct session *session_add(struct sessions *, enum session_kind,
    struct mp_span id, uint64_t since, uint64_t used, uint64_t ack);
struct outcome *session_add_outcome(struct sessions *, struct session *,
    uint64_t seq, uint64_t fingerprint, enum wire_status, struct mp_span data);
/*
 * Find the field "duplicate" in a reply, set *at to the position of its value,
 * and return 0.  Return -EPROTO if the field is missing, or if its value is not
 * `false`.
 */
int session_reply_flag(struct mp_span reply, size_t *at);

#endif
