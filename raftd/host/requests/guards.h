/*
 * guards.h - check the guards of requests (raftctl/lib/wire/guard.h) against
 * this server's state.
 *
 * The host checks the guard of a read whenever it serves the read.  The state
 * machine checks the guard of a command when it applies the entry.  Below
 * FSM_LEVEL_FENCES, entries cannot contain guards.  The leader then checks and
 * removes the guard before it proposes the command.
 */
#ifndef RAFTD_HOST_REQUESTS_GUARDS_H
#define RAFTD_HOST_REQUESTS_GUARDS_H

#include "raftd/host/host_internal.h"

/* If the request's guard does not hold, answer the request and return true. */
bool guards_refuse(struct host *, struct request *);
/* Prepare a command for the log.  Return false if it was refused instead. */
bool guards_prepare_entry(struct host *, struct request *);
/*
 * Return true if the leader can check guards.  Otherwise a follower must check
 * the guard itself, and forward the request without it.
 */
bool guards_can_forward(const struct host *, uint64_t leader);

#endif
