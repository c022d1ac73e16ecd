/*
 * rank_clients.h - add up the rows of query_clients.h, and rank them.
 */
#ifndef RAFTCTL_COMMAND_CLIENTS_RANK_CLIENTS_H
#define RAFTCTL_COMMAND_CLIENTS_RANK_CLIENTS_H

#include <jansson.h>

#include "raftctl/lib/wire/user_load.h"

/* Return the figures of a row.  A missing figure is 0. */
struct load load_of_row(const json_t *row);
/* Return true for the requests that the servers' own processes send. */
bool is_server_row(const json_t *row);

/*
 * Return a new list with one row for each name and address, the heaviest first.
 * Each row lists its `servers` and `groups`.
 */
json_t *rank_users(json_t *users);
/*
 * Return a new list of the connections, the heaviest first.  It also has a row
 * for the connections of each user to a gateway.
 */
json_t *rank_connections(json_t *connections, json_t *users);

#endif
