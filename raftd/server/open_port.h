/*
 * open_port.h - warn if a client port bypasses the passwords of etcd clients.
 *
 * A TCP client port is open if it needs no certificate, and if `auth-exempt` is
 * "*" or a rule for "*" applies to group 1, see raftkit-etcd-auth(7).
 *
 * Each server checks its own ports against its own copy of the users, because
 * only that server knows its settings.  The warning goes to the log and to the
 * status, where `raftctl doctor` finds it.
 */
#ifndef RAFTD_SERVER_OPEN_PORT_H
#define RAFTD_SERVER_OPEN_PORT_H

#include <stdbool.h>

#include "raftd/host/host.h"

struct server;

struct open_port {
	char address[HOST_ADDR_MAX]; /* first TCP client port, or "" */
	char warning[HOST_ADDR_MAX + 256];
	/* the state at the last check */
	unsigned rules_version;
	bool has_auth;
};

/* Check again if spread_policy_tick() or a reload has changed the state. */
void open_port_check(struct server *);

#endif
