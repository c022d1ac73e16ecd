/*
 * query_clients.h - ask the servers for their users and connections.
 *
 * Each replica knows only its own clients.  These functions print nothing.
 */
#ifndef RAFTCTL_COMMAND_CLIENTS_QUERY_CLIENTS_H
#define RAFTCTL_COMMAND_CLIENTS_QUERY_CLIENTS_H

#include "raftctl/command/members/voters/query_members.h"

struct clients_query {
	bool wants_connections;
	bool wants_all_groups; /* unless the user has selected a group */
	unsigned users_max;    /* of each replica */
	uint32_t limit_ms;     /* for each request */
	/* The rows of all replicas, each with its `server` and `group`. */
	json_t *users, *connections;
	json_t *omissions; /* a text for each part that is missing */
	bool has_answer, is_denied;
};

/* `servers` are the responses to the method `status`. */
void query_clients(
    struct cli *, const struct member_answers *servers, struct clients_query *);
void clients_query_release(struct clients_query *);

/*
 * Write the params of the method `clients`, with the option `load`.  `after` is
 * NULL for all connections at once.
 */
void clients_put_params(struct mp_buf *, const char *after);

#endif
