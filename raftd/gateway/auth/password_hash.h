/*
 * password_hash.h - hash passwords with yescrypt, outside the event loop.
 *
 * A hash takes about 20 ms and 16 MiB.  Only one hash is computed at a time, so
 * clients without a password can occupy one processor at most.
 *
 * Threads: call all functions from the event thread.
 */
#ifndef RAFTD_GATEWAY_AUTH_PASSWORD_HASH_H
#define RAFTD_GATEWAY_AUTH_PASSWORD_HASH_H

#include <sys/queue.h>

#include "raftctl/lib/wire/mp.h"

#define PASSWORD_LEN_MAX 511	  /* limit of libcrypt */
#define PASSWORD_JOBS_MAX 1024	  /* waiting requests of all clients */
#define PASSWORD_CONN_JOBS_MAX 32 /* waiting requests of one connection */

struct exchange;
TAILQ_HEAD(password_queue, password_job);

void password_queue_release(struct password_queue *);

/* Return true if the password is not too long and contains no NUL. */
bool password_is_valid(struct mp_span);

/*
 * Hash a valid password, and pass the hash to then().  Use the salt of
 * `old_hash`, or a new salt if `old_hash` is empty.  After an error, or if too
 * many requests are waiting, refuse the request instead.
 */
typedef void password_cb(struct exchange *, struct mp_span hash);
void password_hash(struct exchange *, struct mp_span password,
    struct mp_span old_hash, password_cb *then);

#endif
