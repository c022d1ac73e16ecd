/*
 * watch_check.h - check that the cluster has reached the position of a watch.
 *
 * A server treats a position that it has not reached as its own lag, and waits
 * in silence.  But the position may be from a store that was replaced.  Unless
 * the position names another cluster, only a linearizable read can tell these
 * cases apart.
 *
 * A client first asks its own server, which usually has the position.  If not,
 * it makes one attempt at a linearizable read.  If that read fails, the client
 * starts the watch anyway, because a follower may refuse such reads.  The check
 * is repeated when the client gives up on the silent server.
 */
#ifndef RAFTCTL_LIB_CLIENT_TASKS_WATCH_CHECK_H
#define RAFTCTL_LIB_CLIENT_TASKS_WATCH_CHECK_H

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

/*
 * Append the params of a read whose result has the revision in "rev", and
 * return its method.  The read is local or linearizable, and needs the same
 * rights as the watch.
 */
const char *watch_put_rev_query(
    struct mp_buf *, struct mp_span key, bool prefix, bool is_local);
/*
 * Check the result of that read.  Return false with WIRE_COMPACTED if the store
 * has not reached `rev`, or with another error if the result is malformed.
 */
bool watch_check_rev(uint64_t rev, struct mp_span result, struct wire_error *);

#endif
