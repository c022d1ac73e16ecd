/*
 * open_port.h - warn if a client port bypasses the passwords of etcd clients.
 *
 * Authentication protects only the gateway, see raftkit-etcd-auth(7).  A TCP
 * client port is open if it needs no certificate, and if the server has no
 * access file or a rule for "*" applies to group 1.
 *
 * Each server checks its own ports against its own copy of the users, because
 * only that server knows its settings.  The warning goes to the log and to the
 * status, where `raftctl doctor` finds it.
 */
#ifndef RAFTD_SERVER_OPEN_PORT_H
#define RAFTD_SERVER_OPEN_PORT_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/host.h"

struct server;

struct open_port {
	char address[HOST_ADDR_MAX]; /* first TCP client port, or "" */
	/* revision, version of the access rules and time of the last check */
	uint64_t rev, access_version, checked_ns;
	char warning[HOST_ADDR_MAX + 256]; /* "" if no port is open */
};

/*
 * Check again if the state or the access rules have changed.  Return the time
 * of the next check.
 */
uint64_t open_port_tick(struct server *, uint64_t now_ns);

#endif
