/*
 * lock.h - locks with one or more holders, and the queues for them.
 *
 * A lock has a name, holders and waiters, and exists only while it has a
 * holder.  A "place" (struct lock_place) represents one holder or waiter, and
 * belongs to a lease.
 *
 * Each client sets a limit called `slots`: while the client holds the lock, the
 * lock can have at most that many holders.  The limit is 1 for an exclusive
 * lock, N for up to N holders, or LOCK_SHARED for any number.  The number of
 * holders never exceeds the limit of any holder.
 *
 * Waiters get the lock in the order of arrival.  No client overtakes another,
 * so shared holders cannot starve a client that waits for exclusive access.  A
 * new holder gets a new revision as its token.  This token is higher than all
 * earlier tokens of all locks, so clients can use it as a fencing token.
 *
 * All locks together have room for LOCK_PLACES_MAX places.  A reserve of the
 * same size lies above this limit.  A lock can use it while it has fewer places
 * than remain free.  One lock therefore never exceeds LOCK_PLACES_MAX, and
 * leaves room for other locks.
 *
 * When a lease ends, all its places are removed.  The next waiters get the
 * released locks while the same log entry is applied.
 *
 * The history of locks contains the recent holders, and the times at which a
 * lock became free.  A client that watches a lock can therefore see every
 * holder.  This history is not part of the state: it is not saved, and no
 * result of a command depends on it.
 *
 * Invariants (locks_check): a lock has a holder.  Holders are sorted by token,
 * and waiters by order of arrival.  The first waiter is blocked by its own
 * `slots` limit or by that of a holder.  `limit` is the lowest `slots` value
 * among the holders.  The counts and `sum` match the places.  The history
 * contains all changes after its floor, in order.
 */
#ifndef RAFTD_FSM_KV_STORE_LOCK_H
#define RAFTD_FSM_KV_STORE_LOCK_H

#include "raftd/fsm/kv/store/lease.h"

#define LOCK_PLACES_MAX 16384 /* holders and waiters, without the reserve */
#define LOCK_HOLDER_LEN_MAX 1024
#define LOCK_HOST_LEN_MAX 255
#define LOCK_SHARED UINT32_MAX /* value of slots for shared locks */
/* Space for about 8000 turns (struct lock_turn). */
#define LOCK_HISTORY_BYTES_MAX (1u << 20)
/* If one turn of the host has more events, it checks all waiting requests. */
#define LOCK_EVENTS_MAX 1024
#define LOCK_NEW_PLACE 0 /* see struct lock_event */

struct lock;

/* A holder or a waiter of a lock. */
struct lock_place {
	TAILQ_ENTRY(lock_place) link; /* links the places of a lock */
	/* links the places of a lease, sorted by `order` */
	TAILQ_ENTRY(lock_place) lease_link;
	struct lock *lock;
	struct lease *lease;
	/* arrival number, starting at 1, unique among all locks */
	uint64_t order;
	uint64_t token; /* 0: waiting */
	/* time of arrival; for a holder, the time when it got the lock */
	uint64_t since;
	uint64_t pid; /* process ID, as reported by the client */
	uint32_t slots;
	uint32_t ticket; /* of a waiter, see lock.has_gaps */
	uint16_t host_len, holder_len;
	uint8_t data[]; /* text of `host`, then text of `holder` */
};

struct lock {
	RB_ENTRY(lock) node;
	struct lock_place_list holders, waiters;
	uint32_t holder_count, waiter_count;
	uint32_t limit;
	/* The tickets of the waiters may not be consecutive.  Tickets only
	 * speed up lock_position(), and are not part of the state. */
	bool has_gaps;
	/* value of locks.changes when the holders last changed */
	uint64_t changed;
	struct fsm_digest name_digest;
	struct saved_lock *saved; /* NULL unless an image must still pack it */
	uint16_t name_len;
	uint8_t name[];
};
RB_HEAD(lock_tree, lock);

/* A change of the holders: the lock got a new holder, or became free. */
struct lock_turn {
	TAILQ_ENTRY(lock_turn) link;
	uint64_t changed; /* value of locks.changes after this change */
	/* 0: the lock became free, and the other members are 0 */
	uint64_t token;
	uint64_t lease, ttl, since, pid;
	uint32_t slots;
	uint16_t name_len, host_len, holder_len;
	uint8_t data[]; /* name of the lock, then `host` and `holder` */
};
TAILQ_HEAD(lock_turn_list, lock_turn);

/*
 * A place was added, got its lock, or was removed.  The subjects (fsm_wait_ops)
 * are the `order` of the place, and the low half of lock.name_digest.  A new
 * place has LOCK_NEW_PLACE instead of the digest.  Events are not part of the
 * state.
 */
struct lock_event {
	uint64_t number;
	uint64_t subject[FSM_WAIT_SUBJECTS];
};

struct locks {
	struct lock_tree tree;
	uint32_t places;
	uint32_t limit; /* LOCK_PLACES_MAX; only tests lower it */
	/* number of changes to places, not counting new waiters */
	uint64_t changes;
	uint64_t last_order; /* last arrival number */
	struct fsm_digest sum;
	struct lock_turn_list history;
	size_t history_bytes;
	/* the history contains all changes after this number */
	uint64_t floor;
	struct lock_image *image; /* image that is being read, or NULL */

	struct lock_event event[LOCK_EVENTS_MAX]; /* a ring, by number */
};

/* Properties of a place that the client sets. */
struct lock_request {
	struct mp_span host, holder;
	uint64_t pid;
	uint32_t slots;
};

void locks_init(struct locks *);
void locks_release(struct locks *);

const struct lock *lock_find(const struct fsm *, struct mp_span name);
/*
 * Return the first lock whose name is not less than `name`.  If `after` is set,
 * return the first lock whose name is greater.
 */
const struct lock *lock_seek(
    const struct fsm *, struct mp_span name, bool after);
const struct lock *lock_next(const struct fsm *, const struct lock *);
/* Return the place of this lease in this lock, or NULL. */
struct lock_place *lock_find_place(const struct lock *, const struct lease *);
/* Return the number of waiters that are ahead of this place. */
uint32_t lock_position(const struct lock_place *);
/*
 * Return true if a client with the limit `slots` would get the lock
 * immediately.
 */
bool lock_is_free(const struct lock *, uint32_t slots);
/* Return true if a lock can get another place.  NULL is a new lock. */
bool lock_has_room(const struct fsm *, const struct lock *);
/* Return true if a holder has this token and its lease has not expired. */
bool lock_has_token(const struct fsm *, struct mp_span name, uint64_t token);

/*
 * Return the first turn (struct lock_turn) whose change number is above
 * `changed`, or NULL.  The turn can belong to any lock.  If `changed` is at
 * least locks.floor, the history contains all later turns.
 */
const struct lock_turn *lock_turns_after(const struct fsm *, uint64_t changed);
/* See fsm_wait_ops.changes and fsm_wait_ops.changed. */
uint64_t locks_last_event(const struct fsm *);
const uint64_t *locks_event_subjects(const struct fsm *, uint64_t number);

/*
 * Add a place for a lease.  If the lock has no waiters and the `slots` limits
 * allow another holder, the place gets the lock immediately.  Return NULL if
 * out of memory.
 */
struct lock_place *lock_enqueue(struct fsm *, struct mp_span name,
    struct lease *, const struct lock_request *);
/* Remove a place: release the lock, or stop waiting.  The lease remains. */
void lock_remove_place(struct fsm *, struct lock_place *);
/* Remove all places of a lease. */
void locks_remove_lease(struct fsm *, struct lease *);

/*
 * locksave.c: read the saved form of the locks in pieces.  locks_image_read()
 * returns true if more follows, and sets b->failed if out of memory.  Call
 * locks_image_copy() before a lock or one of its places changes.
 */
int locks_image_begin(struct locks *);
bool locks_image_read(struct locks *, struct mp_buf *b, size_t want);
void locks_image_end(struct locks *);
void locks_image_copy(struct lock *);

struct fsm_digest locks_digest(const struct locks *);
struct fsm_digest locks_recount(const struct locks *);
bool locks_check(const struct fsm *);

/*
 * For kvload.c: add a lock.  Return NULL if out of memory or if the lock
 * already exists.
 */
struct lock *lock_add(struct locks *, struct mp_span name, uint64_t changed);
/*
 * Add a place after the existing holders or waiters of the lock.  If `token` is
 * 0, the place is a waiter, otherwise a holder.  Return NULL if out of memory.
 */
struct lock_place *lock_add_place(struct locks *, struct lock *, struct lease *,
    const struct lock_request *, uint64_t order, uint64_t token,
    uint64_t since);
/* Return true if the invariants of a single lock hold, see locks_check(). */
bool lock_is_sound(const struct lock *);

#endif
