/*
 * lock_model.h - a second implementation of leases and locks, as their manual
 * page describes them.  It is a part of the model (model.h).
 *
 * There are LOCK_MODEL_LOCKS locks, l0 and up, each with a fixed number of
 * slots. A lease of a client has at most one place in a lock.  Leases and locks
 * use replicated time, which is the highest time stamp of an entry so far.
 *
 * Each lock command contains its number as pid.  Each put of such a client
 * contains its number in the value ("h17.").  The model stores the results
 * under these numbers.
 */
#ifndef TESTS_SIM_LOCK_MODEL_H
#define TESTS_SIM_LOCK_MODEL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define LOCK_MODEL_LOCKS 8

struct model_lease {
	uint64_t ttl, due;
	uint64_t token; /* token of its lock; 0: not held yet */
	bool exists, automatic;
};

/* The result of a command. */
struct lock_result {
	bool known; /* the command was committed, and had room */
	bool succeeded;
	bool absent; /* no such lease */
	uint64_t rev, lease, token;
};

struct lock_model;

/*
 * Functions of the model.  Expired leases and new lock holders need revisions,
 * and the model has the keys of a lease.
 */
struct lock_model_ops {
	void *ctx;
	uint64_t (*rev)(void *ctx, bool next);
	/* Delete the keys of a lease in one revision. */
	void (*end_keys)(void *ctx, uint64_t lease, bool expired);
	bool (*has_keys)(void *ctx, uint64_t lease);
};

struct lock_model *lock_model_new(const struct lock_model_ops *);
void lock_model_free(struct lock_model *);

/* Set the limits of leases, and of the places of all locks.  0: no limit. */
void lock_model_set_limits(
    struct lock_model *, uint32_t leases, uint32_t places);
/* Return true if this number of keys can get leases of their own. */
bool lock_model_has_room(const struct lock_model *, unsigned keys);

/* Advance the time and expire leases. */
void lock_model_time(struct lock_model *, uint64_t stamp);
/* Apply a command for leases or locks.  Return false for other commands. */
bool lock_model_apply(
    struct lock_model *, struct mp_span method, struct mp_cur *params);

uint64_t lock_model_grant(struct lock_model *, uint64_t ttl, bool automatic);
/* Return a lease, which may have expired, or NULL if it never existed. */
const struct model_lease *lock_model_lease(
    const struct lock_model *, uint64_t lease);
/* End an automatic lease if it has no keys and no place in a lock. */
void lock_model_end_unused(struct lock_model *, uint64_t lease);
uint64_t lock_model_last_lease(const struct lock_model *);
/* Return true if a holder of this lock has this token. */
bool lock_model_has_token(
    const struct lock_model *, struct mp_span name, uint64_t token);
/* Return the result of a command, for reading and writing, by its number. */
struct lock_result *lock_model_result(struct lock_model *, uint64_t request);
/* Return the number of clients that can hold this lock at a time. */
uint32_t lock_model_slots(unsigned lock);

#endif
