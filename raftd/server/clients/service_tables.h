/*
 * service_tables.h - the fixed tables that the service shares among its users.
 */
#ifndef RAFTD_SERVER_CLIENTS_SERVICE_TABLES_H
#define RAFTD_SERVER_CLIENTS_SERVICE_TABLES_H

#include "raftctl/lib/wire/fixed_tables.h"

struct service;

void service_add_tables(const struct service *, struct fixed_tables *);

#endif
