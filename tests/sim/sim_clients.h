/*
 * sim_clients.h - connections of clients that hold leases or locks, or watch
 * keys.
 *
 * A server receives their requests without delay, and sends its responses
 * during its turn.  At that time the checker does not know the entries that the
 * turn committed.  A client therefore compares a response with the model a
 * moment later.  Connection names differ from those of ordinary clients.
 */
#ifndef TESTS_SIM_SIM_CLIENTS_H
#define TESTS_SIM_SIM_CLIENTS_H

#include "tests/sim/sim.h"

enum conn_kind {
	CONN_CLIENT,
	CONN_LEASE,
	CONN_LOCK,
	CONN_WATCHER,
	CONN_OWNER,
	CONN_QUIET,
	CONN_GREEDY
};

/* Return the name of a connection, or a part of a name. */
uint64_t conn_name(enum conn_kind, unsigned number, uint32_t epoch);
enum conn_kind conn_kind(uint64_t name);
unsigned conn_number(uint64_t name);
uint32_t conn_epoch(uint64_t name);

/*
 * Return a random running server of the set `of` (one bit per server number),
 * or NULL.
 */
struct server *conn_choose_server(struct sim *, struct prng *, uint32_t of);
/* Pass a request to the server.  Return false if it accepts no requests now. */
bool conn_send_request(struct server *, uint64_t name, const struct mp_buf *);

#endif
