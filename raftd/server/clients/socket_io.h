/*
 * socket_io.h - read from and write to the sockets of clients.
 *
 * socket_io.c also implements service_flush().
 */
#ifndef RAFTD_SERVER_CLIENTS_SOCKET_IO_H
#define RAFTD_SERVER_CLIENTS_SOCKET_IO_H

#include <event2/util.h>

#include "raftd/server/clients/connections/connection.h"

/* Handle the events read_ev and write_ev.  `arg` is the struct conn. */
void conn_read_cb(evutil_socket_t fd, short what, void *arg);
void conn_write_cb(evutil_socket_t fd, short what, void *arg);
/*
 * Limit the total memory used by incomplete messages.  Above the limit, the
 * connection that has been silent for the longest time gets an error.
 * Therefore clients that never complete their requests do not block other
 * clients.
 */
void conn_limit_input(struct conn *);

#endif
