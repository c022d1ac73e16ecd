/*
 * sim_network.h - the network between the servers.
 *
 * Each seed uses one of two kinds.
 *
 * Streams are similar to raftd's TCP connections.  For each ordered pair of
 * servers, one dials and the other accepts, and they exchange hello messages.
 * Bytes arrive in order, in pieces of any size.  A reset loses the bytes in
 * transit, and each end notices it at a different time.  A cut delays bytes
 * until it ends or until the connection times out.  A clog delays them too, but
 * the connection stays up.
 *
 * Datagrams are worse than any real network: each message can be lost, delayed,
 * duplicated, reordered, or replayed much later.  Raft must tolerate this.
 * Forwarded requests and their responses are not duplicated, because they rely
 * on an ordered stream.
 *
 * A cut affects one direction between two servers.
 */
#ifndef TESTS_SIM_SIM_NETWORK_H
#define TESTS_SIM_SIM_NETWORK_H

#include "raftd/host/host.h"
#include "tests/sim/sim.h"

void net_init(struct sim *);
void net_free(struct net *);
void net_event(struct sim *, const struct event *);

/* Send a message from the host of server `from`. */
void net_send(struct sim *, unsigned from, uint64_t to_id, const struct piece *,
    unsigned count);
size_t net_backlog(struct sim *, unsigned from, uint64_t to_id);

void net_server_up(struct sim *, unsigned number);
/*
 * With power, the machine lost power: other servers notice it only by a
 * timeout.
 */
void net_server_down(struct sim *, unsigned number, bool power);

/* Faults: */
void net_cut(struct sim *, unsigned from, unsigned to, bool cut);
void net_heal(struct sim *); /* end all cuts and clogs */
void net_clog(struct sim *, unsigned from, unsigned to, uint64_t length);
void net_reset(struct sim *, unsigned from, unsigned to);
/*
 * Delay what a server sends over streams, and limit its total rate unless that
 * is 0.  net_stop_faults() ends this.
 */
void net_slow_down(
    struct sim *, unsigned from, uint64_t delay, uint64_t bytes_per_s);
/* Corrupt a message in transit.  The receiver must detect it. */
void net_corrupt(struct sim *, unsigned from, unsigned to);
/* Stop losing, duplicating and replaying datagrams. */
void net_stop_faults(struct sim *);
bool net_is_cut(struct sim *, unsigned from, unsigned to);

/* Set the servers that this server dials: one bit per server number. */
void net_set_peers(struct sim *, unsigned number, uint32_t wanted);

/*
 * For an owner that dials by itself: send a hello for the member `id` to a
 * server, which can be in another group.  Return true if the link is up.
 */
bool net_connect(
    struct server *from, struct server *to, uint64_t id, bool seeks);
void net_disconnect(struct server *from, uint64_t id);

#endif
