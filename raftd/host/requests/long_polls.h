/*
 * long_polls.h - long polls: requests that wait for a change or for a lock.
 *
 * Long polls are indexed by key, by timeout and by client.  After a write, a
 * timeout or a disconnect, the host therefore visits only the affected polls.
 *
 * There are at most HOST_POLLS_MAX polls, and each user has a limited share of
 * them, see share.h.
 *
 * request.since is the revision up to which a poll was checked.  A poll is
 * "due" if it needs another check.  The argument `rev` of the functions below
 * is the revision at which the host last searched for changed keys.  A poll
 * that is not due counts as checked up to `rev`, even if its `since` is lower.
 */
#ifndef RAFTD_HOST_REQUESTS_LONG_POLLS_H
#define RAFTD_HOST_REQUESTS_LONG_POLLS_H

#include "raftd/host/requests/request.h"

struct polls;

struct polls *polls_new(void);	 /* NULL if out of memory */
void polls_free(struct polls *); /* accepts NULL */

/*
 * Add a poll.  The caller must have set `until_ns` and `client` of the request.
 * Return 0, -ENOMEM, or -EBUSY if the user already has its share.
 * polls_remove() removes the poll, and does nothing if the request is not a
 * poll.
 */
int polls_add(struct polls *, struct request *, uint64_t user);
void polls_remove(struct polls *, struct request *);

/*
 * Mark a poll as due for a check.  Unless the poll is already due, it counts as
 * checked up to revision `rev`.
 */
void polls_set_due(struct polls *, struct request *, uint64_t rev);
/*
 * Schedule another check of a poll whose check is unfinished.  The next check
 * resumes after the revision in request.since.  The poll stops waiting for its
 * key, because a change of the key would raise request.since and so skip
 * unchecked revisions.
 */
void polls_recheck(struct polls *, struct request *);
/*
 * Make the poll wait for a key, or for all keys with this prefix.  The poll
 * becomes due when such a key changes.  An empty key means all keys.  Return
 * false if out of memory.  Do nothing if the poll already waits for a key.
 */
bool polls_set_key(
    struct polls *, struct request *, struct mp_span key, bool prefix);
/* Call polls_set_due() with `rev` for each poll that waits for this key. */
void polls_key_changed(struct polls *, struct mp_span key, uint64_t rev);
/*
 * Make a poll of the kind REQUEST_AWAIT wait for this subject (fsm_wait_ops)
 * instead of its previous one.  Return false if out of memory.
 */
bool polls_set_subject(struct polls *, struct request *, uint64_t subject);
void polls_subject_changed(struct polls *, uint64_t subject);
/*
 * Return the next poll that is due, and mark it as not due.  Return NULL if no
 * poll is due.
 */
struct request *polls_next_due(struct polls *);

/* Return a poll whose timeout has expired, or NULL. */
struct request *polls_find_expired(const struct polls *, uint64_t now_ns);
struct request *polls_find_by_client(const struct polls *, uint64_t client);

#endif
