/*
 * service_tables.c - the fixed tables that the service shares among its users.
 */
#include "raftd/server/clients/service_tables.h"

#include "raftd/server/clients/accept.h"
#include "raftd/server/clients/connections/connection.h"

void
service_add_tables(const struct service *s, struct fixed_tables *list)
{
	fixed_tables_add(list, "connections", accept_count_places(s),
	    s->opt.connections_max,
	    "restart the client that has the most in 'raftctl clients "
	    "--users', or "
	    "raise the setting 'connections'");
}
