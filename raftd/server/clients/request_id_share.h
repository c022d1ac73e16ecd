/*
 * request_id_share.h - limit how many new request IDs each user can take.
 *
 * The cluster remembers a limited number of request IDs for a day
 * (raftd/fsm/session.h).  The server counts the IDs that each user has taken
 * within the last day, and gives it SHARE_NEARLY_ALL (share.h).  It does so
 * only with access rules: without them, any client may do anything.
 *
 * Limits: SHARES_USERS_MAX users.  At this limit, a new user replaces the user
 * that has not asked for an ID for the longest time.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CLIENTS_REQUEST_ID_SHARE_H
#define RAFTD_SERVER_CLIENTS_REQUEST_ID_SHARE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/frame.h"

#define SHARES_USERS_MAX 4096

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
    struct shares *, uint64_t user, uint32_t free, uint64_t now_ns);
/* Return the highest number of free IDs at which some user is refused. */
uint64_t shares_reserved(const struct shares *, uint64_t now_ns);

#endif
