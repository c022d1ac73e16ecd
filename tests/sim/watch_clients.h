/*
 * watch_clients.h - clients that watch keys.
 *
 * Each client watches one key, or all keys with a prefix, from a revision on.
 * It reads from its connection periodically.  Some clients read slowly, so that
 * events queue up on the server.  A client continues on another server after
 * the last complete revision: when its watch ends, when its server dies, after
 * a long silence, and sometimes without a reason.  Half of the clients continue
 * after their last change, as those of etcd do.  The server has often discarded
 * that revision, and must then prove that the client misses nothing.
 *
 * The events are compared with all committed changes (model_event).  Each
 * matching event arrives once and in order, with the right type and value, and
 * with the right mark for the last event of a revision.  A progress event names
 * a revision only after all events up to it.  A revision is reported as
 * compacted only after a snapshot, or if the later changes exceed the history
 * limits.  At the end, all clients have received all events.
 */
#ifndef TESTS_SIM_WATCH_CLIENTS_H
#define TESTS_SIM_WATCH_CLIENTS_H

#include "tests/sim/sim.h"

void watches_sim_init(struct sim *);
void watches_sim_free(struct watches *);
void watches_sim_event(struct sim *, const struct event *);
void watches_sim_receive(
    struct sim *, uint64_t name, const struct piece *, unsigned count);
/*
 * Return the unread bytes of a connection, or of all for name 0.  They are
 * scaled by UNREAD_SCALE.
 */
size_t watches_sim_backlog(const struct sim *, uint64_t name);
/*
 * Allow only these servers from now on: one bit per server number.  Return true
 * if all clients have received all events.
 */
bool watches_sim_done(struct sim *, uint32_t servers);
/* Return a number that grows with each event that a client receives. */
uint64_t watches_sim_received(const struct sim *);

#endif
