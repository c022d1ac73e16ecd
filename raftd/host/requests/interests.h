/*
 * interests.h - find the subscribers that are interested in a changed key.
 *
 * A subscriber is interested in a set of keys.  A search for the subscribers of
 * a key takes one lookup for the key, and one for each distinct prefix length
 * in use.  It also passes the sets that have a matching prefix, but end before
 * the key.  No other subscribers slow down the search.
 *
 * Ownership: struct interested represents a subscriber.  The caller embeds it
 * in its own struct and must not move it in memory.
 */
#ifndef RAFTD_HOST_REQUESTS_INTERESTS_H
#define RAFTD_HOST_REQUESTS_INTERESTS_H

#include <bsd/sys/queue.h>
#include <stdbool.h>

#include "raftd/fsm/key_set.h"

struct interest;
struct interests;

struct interested {
	TAILQ_ENTRY(interested) same; /* subscribers with the same interest */
	/* NULL if the subscriber has no interest */
	struct interest *in;
	bool is_paused;
};

/* A place in the history. */
struct change_mark {
	uint64_t rev;
	size_t number; /* within the revision, from 0 */
};

struct interests *interests_new(void); /* returns NULL if out of memory */
/*
 * Free the table.  The caller must have removed all subscribers.  The argument
 * may be NULL.
 */
void interests_free(struct interests *);

/*
 * Add a subscriber with a copy of the set, whose key has at most
 * WIRE_KEY_LEN_MAX bytes.  Return false if out of memory.
 */
bool interests_add(
    struct interests *, struct interested *, const struct key_set *);
/* Remove a subscriber.  Does nothing if it has no interest. */
void interests_remove(struct interests *, struct interested *);
/* Hide a subscriber from the searches, or show it again. */
void interests_set_paused(struct interested *, bool is_paused);

/*
 * Return true if the subscriber is interested in the key.  A prefix does not
 * match the cluster's own records (raftctl/lib/records/registry.h), unless the
 * prefix itself begins with REGISTRY_OURS.
 */
bool interests_match(const struct interested *, struct mp_span key);
/*
 * Call `visit` for each subscriber that is interested in the key.  `visit` must
 * not add or remove subscribers, but may pause the one that it gets.
 */
void interests_each(struct interests *, struct mp_span key,
    void (*visit)(void *ctx, struct interested *), void *ctx);
/*
 * Do the same, and mark each set that contains the key, even if its subscribers
 * are paused.  Return the number of sets that the search has passed.
 */
unsigned interests_mark_each(struct interests *, struct mp_span key,
    struct change_mark, void (*visit)(void *ctx, struct interested *),
    void *ctx);
/* Return the last mark of the subscriber's set, or revision 0. */
struct change_mark interests_get_mark(const struct interested *);
const struct key_set *interests_get_keys(const struct interested *);

#endif
