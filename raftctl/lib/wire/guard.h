/*
 * guard.h - the guard of a request: what the sender's rights were checked
 * against.
 *
 * Rights are checked where a request arrives, but the request takes effect
 * later.  raftd refuses the request if its guard no longer holds at that
 * moment.  A guard can only restrict a request, so any client may send one.
 *
 * The request GUARD_METHOD has the params [method, params, guard].  The three
 * values go into the log in this form, without the head of the array.
 *
 * Ownership: spans point into the bytes that were read.
 *
 * Format: guard.c.
 */
#ifndef RAFTCTL_LIB_WIRE_GUARD_H
#define RAFTCTL_LIB_WIRE_GUARD_H

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/mp.h"

#define GUARD_METHOD "guarded"
#define GUARD_USAGE "invalid parameters: expected [method, params, guard]"
#define GUARD_SETS_MAX 2 /* for an etcd user, and for the access rules */
/* Limits of one set.  Both sets fit into WIRE_OVERHEAD_MAX. */
#define GUARD_RANGES_MAX 1024
#define GUARD_SET_LEN_MAX (24u * 1024)

/* The keys from `from` to just before `to`.  An empty `to` means no bound. */
struct guard_range {
	struct mp_span from, to;
};

struct guard {
	bool has_auth;
	uint64_t auth; /* mod_rev of REGISTRY_AUTH; 0: the key is absent */
	/* Each set must contain all keys and locks of the request's leases. */
	uint32_t set_count;
	struct mp_span set[GUARD_SETS_MAX];
	bool is_partial;    /* a set omits some ranges of the sender */
	bool needs_content; /* a lease must have a key or a lock */
};

/*
 * Replace the request GUARD_METHOD by the request that it contains.  f->call
 * then ends with the guard.  Return 0, or -EPROTO if the params or the guard
 * are invalid.
 */
int guard_open(struct frame *f);

/* The same for any request.  Other requests remain unchanged. */
static inline int
guard_unwrap(struct frame *f)
{
	return mp_span_eq(f->method, GUARD_METHOD) ? guard_open(f) : 0;
}

/* Return the bytes after the params of a call.  They are empty or a guard. */
static inline struct mp_span
guard_of_call(struct mp_span call, struct mp_span params)
{
	const uint8_t *p = params.p + params.len;

	return mp_span(p, (size_t)(call.p + call.len - p));
}

/* Read a guard; empty bytes restrict nothing.  Return 0 or -EPROTO. */
int guard_read(struct mp_span, struct guard *);
void guard_put(struct mp_buf *, const struct guard *);

/*
 * Return true if a store at revision `rev` satisfies the field `auth`.
 * `auth_rev` is the revision of its REGISTRY_AUTH.  A store that has not
 * reached the guard's revision has only data that is older than the check.
 */
static inline bool
guard_auth_holds(uint64_t auth, uint64_t auth_rev, uint64_t rev)
{
	return auth == auth_rev || auth > rev;
}

/*
 * Append ranges as a set.  The function sorts and merges the array in place.
 * Return false, and append nothing, if the set would exceed its limits.
 */
bool guard_put_set(struct mp_buf *, struct guard_range *, size_t count);

/*
 * Append the set of the keys that are in both sets.  Return false, and append
 * nothing, if the set would exceed its limits.
 */
bool guard_put_common(struct mp_buf *, struct mp_span, struct mp_span);

/* A set in a form that can be searched. */
struct guard_set {
	uint32_t count;
	struct guard_range range[GUARD_RANGES_MAX];
};

/* Unpack one of the sets that guard_read() has returned. */
void guard_unpack_set(struct mp_span, struct guard_set *);
bool guard_set_contains(const struct guard_set *, struct mp_span key);
/* Return true if one range contains both keys, and so all keys between them. */
bool guard_set_covers(
    const struct guard_set *, struct mp_span first, struct mp_span last);

#endif
