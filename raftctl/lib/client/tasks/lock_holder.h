/*
 * lock_holder.h - request a lock, wait for it, renew it and release it.
 *
 * The lock belongs to a lease, which is renewed three times per time to live.
 * If the renewals fail, the lease expires, and another client can get the lock.
 * The owner of a lock_holder must therefore stop its work in time.
 * lease_times.h computes that time from `renewed_ns`.
 *
 * Threads: a lock_holder belongs to the thread of its event_base.
 */
#ifndef RAFTCTL_LIB_CLIENT_TASKS_LOCK_HOLDER_H
#define RAFTCTL_LIB_CLIENT_TASKS_LOCK_HOLDER_H

#include <event2/event_struct.h>

#include "raftctl/lib/client/client.h"

#define LOCK_TTL_MS_MIN 100
#define LOCK_TTL_MS_MAX (24 * 3600 * 1000u)

enum lock_state {
	LOCK_REQUESTING, /* no response to the request has arrived */
	LOCK_WAITING,	 /* in the queue of the lock */
	LOCK_CONFIRMING, /* granted, but the lease must be renewed first */
	LOCK_HOLDING,
	LOCK_RELEASING, /* revoking the lease */
};

enum lock_event {
	LOCK_QUEUED,	/* the wait in the queue begins */
	LOCK_REJOINING, /* the lease expired during the wait */
	LOCK_GRANTED,	/* `token` is set */
	LOCK_RENEWED,	/* `renewed_ns` of a held lock has advanced */
	/* After each of these four, call lock_holder_release(). */
	LOCK_TAKEN, /* another client has the lock, and `nonblock` is set */
	LOCK_FAILED,
	LOCK_NO_MEMORY,
	LOCK_LOST, /* the lease of a held lock no longer exists */
	/* One of these two ends the release. */
	LOCK_RELEASED,
	LOCK_ABANDONED, /* no server has confirmed the release */
};

/* Handle an event.  LOCK_FAILED and LOCK_ABANDONED have an error. */
typedef void lock_holder_cb(
    enum lock_event, const struct wire_error *, void *ctx);

struct lock_holder {
	/* ---- set by the owner; the strings are borrowed ---- */
	const char *name;
	const char *holder; /* shown to other clients */
	uint64_t ttl_ms;
	uint64_t slots;	     /* largest number of holders; 0: no limit */
	bool nonblock;	     /* do not wait if the lock is taken */
	uint32_t timeout_ms; /* time limit of the request */
	/* exceed that limit until a server reports the request's outcome */
	bool needs_outcome;
	lock_holder_cb *cb;
	void *ctx;

	/* ---- read by the owner ---- */
	enum lock_state state;
	uint64_t lease, token;
	/* time at which the last successful renewal was sent, as boot_ns() */
	uint64_t renewed_ns;
	bool was_revoked; /* the lease had ended before the release */

	/* ---- internal ---- */
	struct client *client;
	uint64_t order;
	/* time at which the request that created the lease was sent */
	uint64_t requested_ns;
	/* time at which the pending renewal was sent, or 0 */
	uint64_t sent_ns;
	uint64_t sent_lease; /* lease of that renewal */
	/* time at which a server last reported that the lease was created or
	 * the lock was granted */
	uint64_t granted_ns;
	unsigned early_renewals;
	/* if not 0, time limit of a release that waits for the lease */
	uint32_t release_ms;
	struct event renew_timer, abandon_timer;
};

/*
 * Use this client for all calls.  Its connect_ms and stall_ms should be
 * lease_stall_ms().  Detach the holder just before freeing the client.
 */
void lock_holder_attach(
    struct lock_holder *, struct event_base *, struct client *);
void lock_holder_detach(struct lock_holder *);
void lock_holder_request(struct lock_holder *);
/*
 * Hold a lease that has no lock, in place of a request.  The owner has set
 * `lease` and `renewed_ns`.  Report LOCK_GRANTED, or LOCK_LOST for lease 0.
 */
void lock_holder_adopt(struct lock_holder *);
/* Continue to renew a held lock after attaching another client. */
void lock_holder_resume(struct lock_holder *);
/*
 * Revoke the lease within timeout_ms.  If the request for the lock is pending,
 * first wait up to timeout_ms for its response.
 */
void lock_holder_release(struct lock_holder *, uint32_t timeout_ms);
/* Abandon the release after `ms`, unless such a limit is already set. */
void lock_holder_limit_release(struct lock_holder *, uint32_t ms);

#endif
