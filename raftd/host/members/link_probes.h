/*
 * link_probes.h - measure the links between all members of a group.
 *
 * Each member sends a probe to each peer twice per second, and the peer replies
 * with an echo.  Both wait in the same queues as Raft's messages.  A link is
 * "slow" if its round trips have been much longer than usual for some seconds.
 * A member that is silent, or not connected, has no slow links.
 *
 * Both ends measure, and each reports its result to the other.  A process that
 * gets little processor time only sends while it runs, so its own probes return
 * quickly.
 *
 * Each probe also says how quickly its sender could reach the leader and a
 * majority without the receiver.  judge_server.h compares a server with these
 * reports.
 */
#ifndef RAFTD_HOST_MEMBERS_LINK_PROBES_H
#define RAFTD_HOST_MEMBERS_LINK_PROBES_H

#include "raftd/host/base/base.h"

/* Periods of schedulers, such as 100 ms, must not divide this interval. */
#define PROBE_INTERVAL_NS (477 * MS_NS)
/* A time is much slower than another if it is this many times as long. */
#define PROBE_SLOWER_FACTOR 3

/* Call this before the peer's nonce is updated. */
void probes_read_hello(struct peer *, const struct host_hello *);
/* Handle the messages "probe" and "echo".  Return 0 or -EPROTO. */
int probes_handle_probe(struct host *, struct peer *, const struct frame *);
int probes_handle_echo(struct host *, struct peer *, const struct frame *);
/* Evaluate the interval if it is over.  Then return true, and call the next. */
bool probes_end_interval(struct host *);
/* Send probes with the server's own report, and the results of each link. */
void probes_send(struct host *, const struct probe *own);
uint64_t probes_deadline(const struct host *);

/* Return the last probe of a member, or NULL if it is too old. */
const struct probe *probes_last_from(const struct host *, uint64_t id);
/* Return true if another member says that it is on trial, or rests. */
bool probes_is_resting(const struct host *, uint64_t id);
/* Return the round trip of the link to a member if it is slow, otherwise 0. */
uint64_t probes_slow_ns(const struct host *, uint64_t id);
/* Return the highest result of probes_slow_ns(). */
uint64_t probes_slowest_ns(const struct host *);
/*
 * Return the time to reach a majority if that needs a slow link.  Return 0 if
 * a majority has quick links, or is unreachable.
 */
uint64_t probes_slow_quorum_ns(const struct host *);
/* Do the same, but include the leader.  Its silence is the longest delay. */
uint64_t probes_delay_ns(const struct host *);
/*
 * Return the part of a measured delay that is steady, or shows on other links,
 * too.  Occasional delays from the leader alone can be bursts of its load.
 */
uint64_t probes_own_delay_ns(const struct host *);
/* Return the typical recent round trip to the leader and a majority, or 0. */
uint64_t probes_trip_ns(const struct host *);
/* Return the shortest round trip to the leader and a majority, or 0. */
uint64_t probes_usual_ns(const struct host *);
/* Return true if `ns` exceeds `other_ns` by more than the usual jitter. */
bool probes_is_much_slower(uint64_t ns, uint64_t other_ns);
/* Append the array "slow_links" of the status. */
void probes_put_slow(const struct host *, struct mp_buf *);

#endif
