/*
 * list_clients.h - answer the requests "clients" and "clients.users".
 *
 * Both need the right `admin` for all keys of this group, so their answers may
 * show any key.
 */
#ifndef RAFTD_SERVER_CLIENTS_CONNECTIONS_LIST_CLIENTS_H
#define RAFTD_SERVER_CLIENTS_CONNECTIONS_LIST_CLIENTS_H

#include "raftd/server/clients/connections/connection.h"

void list_connections(struct conn *, const struct frame *);
void list_users(struct conn *, const struct frame *);

#endif
