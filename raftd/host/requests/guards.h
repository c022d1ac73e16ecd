/*
 * guards.h - check the guards of requests (raftctl/lib/wire/guard.h) against
 * this server's state.
 *
 * The host checks the guard of a read whenever it serves the read.  The state
 * machine checks the guard of a command when it applies the entry.
 *
 * The leader omits a guard that is certain to hold, so that the log shows the
 * outcome of the write.  The request always keeps its guard, because another
 * leader may replace the entry.
 */
#ifndef RAFTD_HOST_REQUESTS_GUARDS_H
#define RAFTD_HOST_REQUESTS_GUARDS_H

#include "raftd/host/base/base.h"

/* If the request's guard does not hold, answer the request and return true. */
bool guards_refuse(struct host *, struct request *);
/* Set entry_len for a command that will be proposed at this index. */
void guards_prepare_entry(struct host *, struct request *, uint64_t index);

#endif
