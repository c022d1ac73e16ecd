/*
 * deadline.h - the time limit that a client sets with the header grpc-timeout.
 *
 * Most calls need no timer, because rpc_timeout_ms() limits each of their calls
 * to raftd.  They end with raftd's error, which names the cause.  Streams and
 * calls that can wait longer use deadline_enforce().
 */
#ifndef RAFTD_GATEWAY_GRPC_DEADLINE_H
#define RAFTD_GATEWAY_GRPC_DEADLINE_H

#include <stdbool.h>
#include <stdint.h>

struct exchange;

/* Read the header when a call starts. */
void deadline_init(struct exchange *);
/* Check the header.  If it is invalid, end the call and return false. */
bool deadline_check(struct exchange *);
/* Return the time until the deadline: 0 after it, UINT64_MAX without one. */
uint64_t deadline_left_ns(const struct exchange *);
/* End a call that is late and has no timer, and then return false. */
bool deadline_allows(struct exchange *);
/*
 * Run `cb` at the call's deadline, but at the latest after `ns_max`, which can
 * be UINT64_MAX.  Return false if out of memory.
 */
bool deadline_start(
    struct exchange *, uint64_t ns_max, void (*cb)(void *exchange));
/*
 * End the call with DeadlineExceeded at its deadline, if it has one.  If out of
 * memory, end the call at once and return false.
 */
bool deadline_enforce(struct exchange *);
/*
 * Do the same, but end the call after `ns_max` at the latest, and then also
 * discard the output that the client has not read.  This replaces the timer.
 */
bool deadline_renew(struct exchange *, uint64_t ns_max);
/* Free the timer of a call, if it has one. */
void deadline_close(struct exchange *);

#endif
