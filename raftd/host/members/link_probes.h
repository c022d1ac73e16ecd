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
 * An idle link looks quick even if it is narrow.  If a follower's link to the
 * leader is slow, the follower therefore pads some probes to the other members,
 * and reports how quickly it could reach a majority.  See limping_leader.h.
 */
#ifndef RAFTD_HOST_MEMBERS_LINK_PROBES_H
#define RAFTD_HOST_MEMBERS_LINK_PROBES_H

#include "raftd/host/base/base.h"

/* Periods of schedulers, such as 100 ms, must not divide this interval. */
#define PROBE_INTERVAL_NS (477 * MS_NS)

/* Call this before the peer's nonce is updated. */
void probes_read_hello(struct peer *, const struct host_hello *);
/* Handle the messages "probe" and "echo".  Return 0 or -EPROTO. */
int probes_handle_probe(struct host *, struct peer *, const struct frame *);
int probes_handle_echo(struct host *, struct peer *, const struct frame *);
/* Send the probes if they are due.  Return true if an interval has ended. */
bool probes_turn(struct host *);
uint64_t probes_deadline(const struct host *);

/* Return the last probe of a member, or NULL if it is too old. */
const struct probe *probes_last_from(const struct host *, uint64_t id);
/* Return the round trip of the link to a member if it is slow, otherwise 0. */
uint64_t probes_slow_ns(const struct host *, uint64_t id);
/*
 * Return the time to reach a majority if that needs a slow link.  Return 0 if
 * a majority has quick links, or is unreachable.
 */
uint64_t probes_slow_quorum_ns(const struct host *);
/* Return true if `ns` exceeds `other_ns` by more than the usual jitter. */
bool probes_is_much_slower(uint64_t ns, uint64_t other_ns);
/* Append the array "slow_links" of the status. */
void probes_put_slow(const struct host *, struct mp_buf *);

#endif
