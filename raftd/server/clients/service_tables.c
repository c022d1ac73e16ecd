/*
 * service_tables.c - the fixed tables that the service shares among its users.
 */
#include "raftd/server/clients/service_tables.h"

#include <sys/param.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/fsm/session.h"
#include "raftd/server/clients/accept.h"
#include "raftd/server/clients/connection.h"
#include "raftd/server/clients/request_id_share.h"

void
service_add_tables(const struct service *s, struct fixed_tables *list)
{
	const uint32_t ids_left = host_ids_left(s->host, mp_span("", 0));
	const uint64_t reserved =
	    s->opt.access != NULL ? shares_reserved(s->opt.shares, boot_ns())
				  : 0;

	fixed_tables_add(list, "request_ids", SESSION_COUNT_MAX - ids_left,
	    SESSION_COUNT_MAX - MIN(reserved, SESSION_COUNT_MAX),
	    "let clients use fewer request IDs, each of which stays for a day");
	fixed_tables_add(list, "connections", accept_count_places(s),
	    s->opt.connections_max,
	    "restart the client that has the most in 'raftctl clients "
	    "--users', or "
	    "raise the setting 'connections'");
}
