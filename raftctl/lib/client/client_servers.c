/*
 * client_servers.c - the list of servers of a set.
 *
 * Each address of each endpoint is an entry, in the order of the endpoints.  A
 * name that is not resolved yet has one entry.
 *
 * The address k of the endpoint e has the index k * endpoint_count + e.  A
 * lookup adds and removes entries, but an address keeps its index.  Some
 * indexes below server_max are therefore unused.  So are those of the empty
 * endpoints, which are reserved for client_search.c.
 */
#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client_internal.h"

#define FOUND_MAX 32 /* a path and a TCP address for each member */

static bool
is_empty(const struct endpoint *e)
{
	return e->text[0] == '\0';
}

int
servers_init(struct client_set *set, bool finds_replicas)
{
	const unsigned given = set->given_count = set->endpoint_count;
	/* With a multiple, an index means the same given one in each set. */
	const unsigned empty = finds_replicas ? FOUND_MAX / given * given : 0;
	struct endpoint *all = set->endpoints;

	if (empty > 0 &&
	    (all = reallocarray(all, given + empty, sizeof(*all))) == NULL)
		return -ENOMEM;
	memset(all + given, 0, empty * sizeof(*all));
	set->endpoints = all;
	set->endpoint_count += empty;
	assert(set->endpoint_count <= ENDPOINTS_MAX);
	set->server_max = set->endpoint_count;
	for (unsigned i = 0; i < set->endpoint_count; i++)
		if (is_empty(&set->endpoints[i]) ||
		    endpoint_is_name(&set->endpoints[i]))
			set->server_max =
			    set->endpoint_count * ENDPOINT_ADDRS_MAX;
	return 0;
}

struct endpoint *
server_endpoint(const struct client_set *set, unsigned i)
{
	return &set->endpoints[i % set->endpoint_count];
}

const struct endpoint_addr *
server_address(const struct client_set *set, unsigned i)
{
	return &server_endpoint(set, i)->addr[i / set->endpoint_count];
}

unsigned
server_index(const struct client_set *set, unsigned endpoint, unsigned address)
{
	return address * set->endpoint_count + endpoint;
}

bool
server_is_listed(const struct client_set *set, unsigned i)
{
	return server_address(set, i)->len != 0 ||
	       (i < set->endpoint_count && set->endpoints[i].count == 0 &&
		   !is_empty(&set->endpoints[i]));
}

unsigned
server_next_index(const struct client_set *set, unsigned i)
{
	const unsigned n = set->endpoint_count;

	return i + n < set->server_max ? i + n : (i + 1) % n;
}

unsigned
server_next(const struct client_set *set, unsigned i)
{
	do
		i = server_next_index(set, i);
	while (!server_is_listed(set, i));
	return i;
}

unsigned
servers_count(const struct client_set *set)
{
	unsigned count = 0;

	for (unsigned i = 0; i < set->endpoint_count; i++)
		count += set->endpoints[i].count > 0
			     ? set->endpoints[i].count
			     : !is_empty(&set->endpoints[i]);
	return count;
}

bool
servers_have_choice(const struct client_set *set)
{
	const struct endpoint *e = &set->endpoints[0];
	const unsigned count = servers_count(set);

	if (count != 2 || e->count != 2)
		return count > 1;
	return endpoint_address(e, 0)->sa.ss_family ==
	       endpoint_address(e, 1)->sa.ss_family;
}
