/*
 * lease.h - leases of clients: groups of keys and locks that expire together
 * unless a client renews them.
 *
 * In raftd/fsm, a lease always belongs to a client.  The lease of a leader is a
 * different thing: it allows the leader to answer reads without asking the
 * other servers (raft_lease() in raftd/core/raft.h).
 *
 * A lease has a time to live, and a deadline in replicated time.
 * raftd/host/base/lease_clock.c describes how this time continues after a
 * change of the leader.  When a lease ends, the keys that are attached to it
 * are deleted.  The lease also releases its locks and stops waiting for other
 * locks (lock.h).  A record with a lease stores the lease ID and a pointer to
 * the attachment (key_version.h).  A record without a lease needs no memory for
 * this.
 *
 * Before an entry is applied, all expired leases end, in the order of their
 * deadlines.  A lease has expired if its deadline is at or before the time
 * stamp of the entry.  The lease therefore ends at the same entry on every
 * server.
 *
 * At most about LEASE_WORK_MAX leases and keys are removed per entry.  The
 * remaining expired leases end at later entries.  Until then, commands treat
 * these leases as expired, because lease_find() does not return them.
 *
 * Lease IDs are assigned in ascending order from 1, and are never reused.
 * Clients can also choose an ID.  A put or a lock request with a time to live
 * creates an automatic lease.  Such a lease ends as soon as it has no key and
 * neither holds nor waits for a lock.
 *
 * A group has room for LEASE_COUNT_MAX leases.  Two reserves lie above this
 * limit, so that keys leave room for locks.  The first is open to lease.grant,
 * which the locks of etcd's clients need.  Only the automatic leases of locks
 * can also use the second.
 *
 * A timer is a lease that holds claims or delays of jobs.  Timers get their IDs
 * in the same way, but are in trees of their own: they are not listed, do not
 * count towards LEASE_COUNT_MAX, and have their own LEASE_WORK_MAX.  Only the
 * size of the store limits them.
 *
 * Invariants (leases_check): by_id and by_due contain the same leases.  `due`
 * is the earliest deadline.  The key tree of a lease contains exactly those
 * live records that refer to the lease.  An automatic lease has at least one
 * key or one place in a lock (lock.h).  `sum` is the sum of the digests of all
 * leases.
 *
 * Ownership: the table owns the leases, and a lease owns its attachments.
 */
#ifndef RAFTD_FSM_KV_STORE_LEASE_H
#define RAFTD_FSM_KV_STORE_LEASE_H

#include <bsd/sys/queue.h>
#include <bsd/sys/tree.h>

#include "raftd/fsm/fsm.h"
#include "raftd/fsm/kv/memory/key_version.h"

#define LEASE_COUNT_MAX (1u << 20)
#define LEASE_RESERVE 65536 /* size of each reserve */
#define LEASE_KEYS_MAX 4096 /* maximum number of keys per lease */
#define LEASE_TTL_MAX_MS (366u * 24 * 3600 * 1000ull)
/* approximate limit on the leases and keys that expire per applied entry */
#define LEASE_WORK_MAX 4096

struct lease;
struct lock_place; /* see lock.h */

/* Link between a lease and one of its keys. */
struct attachment {
	RB_ENTRY(attachment) node; /* links the keys of a lease, in order */
	struct lease *lease;
	struct record *record;
};
RB_HEAD(attachment_tree, attachment);
TAILQ_HEAD(lock_place_list, lock_place);

enum lease_kind { LEASE_OF_CLIENT, LEASE_TIMER, LEASE_KINDS };
/* The value is the number of reserves that a new lease can use. */
enum lease_purpose { LEASE_FOR_KEY, LEASE_FOR_GRANT, LEASE_FOR_LOCK };

/*
 * The name of a timer.  It stays if the key is deleted, and a client needs the
 * right for the key to use the timer.  No two names have the same key.
 */
struct timer_name {
	RB_ENTRY(timer_name) node;
	struct lease *timer;
	struct mp_span key, holder; /* the bytes follow this struct */
};
RB_HEAD(timer_name_tree, timer_name);

struct lease {
	RB_ENTRY(lease) id_node, due_node;
	uint64_t id;
	/* creation number on this server; not part of the state */
	uint64_t born;
	uint64_t checked;  /* leases.checks at its last check */
	uint64_t ttl, due; /* ms, in replicated time */
	struct attachment_tree keys;
	uint32_t key_count;
	enum lease_kind kind;
	struct timer_name *name; /* can be NULL */
	/* places of this lease in locks (lock.h), by order of arrival */
	struct lock_place_list places;
	bool automatic;
	bool ending;
};
RB_HEAD(lease_id_tree, lease);
RB_HEAD(lease_due_tree, lease);

/* Return the lease of a live record, or NULL.  The record can be NULL. */
static inline struct lease *
record_live_lease(const struct record *r)
{
	return r != NULL && (r->flags & RECORD_LEASED) != 0
		   ? record_attachment(r)->lease
		   : NULL;
}

struct leases {
	struct lease_id_tree by_id[LEASE_KINDS];
	struct lease_due_tree by_due[LEASE_KINDS];
	struct timer_name_tree names;
	uint32_t count; /* without the timers */
	/* LEASE_COUNT_MAX and LEASE_RESERVE; only tests lower them */
	uint32_t limit, reserve;
	uint64_t timer_count;
	uint64_t with_keys[LEASE_KINDS]; /* number of those that have a key */
	uint64_t last_id; /* last assigned ID; clients may choose others */
	uint64_t born;	  /* number of leases that were ever created */
	uint64_t checks;  /* guards that were checked; not part of the state */
	uint64_t due;	  /* earliest deadline, or UINT64_MAX */
	struct fsm_digest sum;
	struct lease_image *image; /* image that is being read, or NULL */
};

void leases_init(struct leases *);
/* Call this after the records and locks were freed. */
void leases_release(struct leases *);

/* Return the number of leases from which such a new lease is refused. */
uint32_t leases_limit(const struct fsm *, enum lease_purpose);
/*
 * Create a lease, which is automatic unless it is for lease.grant.  `ttl` is
 * 1..LEASE_TTL_MAX_MS.  Return NULL if out of memory.  At leases_limit(), set
 * *full and return NULL.
 */
struct lease *lease_grant(
    struct fsm *, uint64_t ttl, enum lease_purpose, bool *full);
/*
 * Create a lease with an ID that a client has chosen.  There must be no other
 * lease with this ID.
 */
struct lease *lease_grant_as(
    struct fsm *, uint64_t id, uint64_t ttl, bool *full);
/* Return true if a time to live for this key needs a timer. */
bool lease_is_timer_key(const struct fsm *, struct mp_span key);
/* Create an automatic lease or timer for a key, as lease_grant() does. */
struct lease *lease_grant_for(
    struct fsm *, struct mp_span key, uint64_t ttl, bool *full);
/* Create a timer.  Return NULL if out of memory. */
struct lease *timer_grant(struct fsm *, uint64_t ttl, bool automatic);
/* Turn the lease of a client into a timer. */
void timer_adopt(struct fsm *, struct lease *);
/* Name a new timer that is not automatic.  Return 0, -ENOMEM or -EEXIST. */
int timer_set_name(
    struct leases *, struct lease *, struct mp_span key, struct mp_span holder);
/* Return the timer whose name has this key, even if its deadline has passed. */
struct lease *timer_find(const struct fsm *, struct mp_span key);
/* Count the names whose key has this prefix, but stop at `max`. */
uint64_t timer_count_names(
    const struct fsm *, struct mp_span prefix, uint64_t max);
/* Return the lease, or NULL if it does not exist or its deadline has passed. */
struct lease *lease_find(const struct fsm *, uint64_t id);
/*
 * Return the lease with the lowest ID above `id`, even if its deadline has
 * passed.  Return NULL if there is no such lease.
 */
const struct lease *lease_find_above(const struct fsm *, uint64_t id);
/* Do the same for leases of one kind. */
struct lease *lease_find_kind_above(
    const struct fsm *, enum lease_kind, uint64_t id);
bool lease_is_live(const struct fsm *, const struct lease *);
/* Set the deadline to the current time plus ttl, but never move it earlier. */
void lease_renew(struct fsm *, struct lease *);
/*
 * End a lease: delete its keys, and remove it from all locks, as a holder or a
 * waiter.  Return the number of keys, or -ENOMEM.
 */
int lease_end(struct fsm *, struct lease *, bool expired);
/*
 * End an automatic lease if it has no key and neither holds nor waits for a
 * lock.
 */
void lease_end_unused(struct fsm *, struct lease *);
/*
 * End leases whose deadline has passed, up to about LEASE_WORK_MAX leases and
 * keys.  Return 0 or -ENOMEM.
 */
int leases_expire(struct fsm *);

/*
 * lease_attach() attaches the newest version of a key to a lease, and takes
 * ownership of the attachment.  lease_detach() detaches a record from its
 * lease.
 */
struct attachment *attachment_new(void); /* NULL if out of memory */
void lease_attach(
    struct fsm *, struct lease *, struct attachment *, struct record *);
void lease_detach(struct fsm *, struct record *);

/*
 * leasesave.c: read the saved form of the leases in pieces, in the same way as
 * kvsave_read().  Call leases_image_copy() before a lease changes, ends or
 * gets a key.
 */
int leases_image_begin(struct fsm *);
int leases_image_read(struct fsm *, struct mp_buf *b, size_t want);
void leases_image_end(struct fsm *);
bool leases_image_has_read(const struct fsm *, uint64_t id);
void leases_image_copy(struct fsm *, const struct lease *);

struct fsm_digest leases_digest(const struct leases *);
struct fsm_digest leases_recount(const struct leases *);
bool leases_check(const struct fsm *);

/* Add a lease.  kvload.c calls this for each lease of a saved state. */
struct lease *lease_add(struct leases *, enum lease_kind, uint64_t id,
    uint64_t ttl, uint64_t due, bool automatic);
/*
 * Return the next key of a lease after r, or the first key if r is NULL.
 * Return NULL after the last key.
 */
const struct record *lease_next_key(
    const struct lease *, const struct record *r);
/* Return the key before r in the lease of r, or NULL. */
const struct record *lease_previous_key(const struct record *r);
/* Return the last key of a lease that has keys. */
const struct record *lease_last_key(const struct lease *);

#endif
