/*
 * request_id_share.h - limit how many new request IDs each user can take.
 *
 * The cluster remembers a limited number of request IDs for a day
 * (raftd/fsm/session.h).  The server counts the IDs that each user has taken
 * within the last day.  If this count reaches SHARES_PART times the number of
 * free IDs, the user gets no new ID.  A single user can therefore take nearly
 * all IDs, but some are always left for the next user.
 *
 * Without access rules (access.h), the server does not identify users, so the
 * limit does not apply.
 *
 * Limits: SHARES_USERS_MAX users.  At this limit, a new user replaces the user
 * that has not taken an ID for the longest time.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CLIENTS_REQUEST_ID_SHARE_H
#define RAFTD_SERVER_CLIENTS_REQUEST_ID_SHARE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/frame.h"

#define SHARES_USERS_MAX 4096
#define SHARES_PART 31

struct shares;

struct shares *shares_new(void); /* return NULL if out of memory */
void shares_free(struct shares *);
/*
 * Get the request ID of a request.  Return false if the request has no ID, or
 * if the cluster does not keep the ID for a day.
 */
bool shares_get_id(const struct frame *, struct mp_span *id);
/*
 * Count a new request ID for this user.  `free` is the number of IDs that are
 * still free.  If the user has already taken too many, return false and count
 * nothing.  An ID that is already stored has UINT32_MAX, and does not count.
 */
bool shares_take_id(
    struct shares *, const char *who, uint32_t free, uint64_t now_ns);
/* Return the highest number of free IDs at which some user is refused. */
uint64_t shares_reserved(const struct shares *, uint64_t now_ns);

#endif
