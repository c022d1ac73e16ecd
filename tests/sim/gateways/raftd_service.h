/*
 * raftd_service.h - raftd's end of a connection, in place of
 * raftd/server/clients.  The real decide.h applies the access rules.
 */
#ifndef TESTS_SIM_GATEWAYS_RAFTD_SERVICE_H
#define TESTS_SIM_GATEWAYS_RAFTD_SERVICE_H

#include "tests/sim/gateways/links.h"

/* What a client says in its `hello` request. */
struct raftd_hello {
	unsigned node;
	uint32_t group;
	const char *who;
	bool represents; /* a gateway process speaks for `who` */
};

/*
 * Connect to a server.  The caller must attach the client end of the link, on
 * which each message is one frame.  After an error, return NULL and set *why.
 */
struct link *raftd_service_connect(
    struct world *, const struct raftd_hello *, enum wire_status *why);
void raftd_service_send(
    void *world, uint64_t conn, const struct piece *, unsigned count);
/* Return the unread bytes of a connection, times conf.unread_scale. */
size_t raftd_service_backlog(void *world, uint64_t conn);
/* Apply the new access rules of a server to its connections. */
void raftd_service_review(struct world *, struct server *);
/* Close the connections of a server that has stopped. */
void raftd_service_close_all(struct world *, const struct server *);
void raftd_service_free(struct world *);

#endif
