/*
 * join_list.c - compare peer addresses with the setting `join`.
 */
#include "raftd/host/base/join_list.h"

#include <errno.h>
#include <string.h>

const char host_hello_undecided[] =
    "the names for the setting 'join' are being resolved";

int
join_find_address(const struct host *h, const char (*list)[HOST_ADDR_MAX],
    unsigned count, const char *address)
{
	int error = -ENOENT;

	for (unsigned i = 0; i < count; i++)
		if (strcmp(list[i], address) == 0)
			return (int)i;
	for (unsigned i = 0; i < count && h->env.match_addresses != NULL; i++) {
		const int match =
		    h->env.match_addresses(h->env.ctx, list[i], address);

		if (match > 0)
			return (int)i;
		if (match < 0)
			error = match;
	}
	return error;
}
