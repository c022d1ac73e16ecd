/*
 * shared_loop.h - blocking clients that share an event loop, so that a command
 * can wait for calls in several groups at once.
 */
#ifndef RAFTCTL_LIB_CLIENT_SHARED_LOOP_H
#define RAFTCTL_LIB_CLIENT_SHARED_LOOP_H

#include "raftctl/lib/client/client.h"

/*
 * Like client_sync_open(), but use the loop of `owner`, which must be closed
 * last.  If `owner` is NULL, create a loop.
 */
int client_sync_open_beside(struct client_sync *owner,
    const struct client_config *, struct client_sync **, struct errtext *);

#endif
