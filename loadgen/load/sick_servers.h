/*
 * sick_servers.h - ask the servers of a load whether they are sick.
 *
 * Once a second, one link of each server sends `hello`.  The response has the
 * server's own verdict, see "sick" in raftrpc(5).
 */
#ifndef LOADGEN_LOAD_SICK_SERVERS_H
#define LOADGEN_LOAD_SICK_SERVERS_H

#include "loadgen/load/shared_connection.h"

/* Initialize this with zeros. */
struct sick_servers {
	uint64_t next_ns[ENDPOINTS_MAX]; /* time of the next request */
	uint64_t sick;			 /* one bit for each endpoint */
};

/* Append the request to the output of the link if it is due. */
void sick_servers_ask(struct sick_servers *, struct link *, uint64_t now_ns);
/* Return true if the frame is the response to that request. */
bool sick_servers_read(
    struct sick_servers *, const struct link *, const struct frame *);

#endif
