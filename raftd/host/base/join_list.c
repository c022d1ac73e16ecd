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

static bool
is_listed(const struct host *h, const char *address)
{
	for (unsigned i = 0; i < h->opt.join_count; i++)
		if (strcmp(h->opt.join[i], address) == 0)
			return true;
	return false;
}

bool
join_lacks_members(const struct host *h, const struct config_entry *e)
{
	int self = -1;

	for (uint32_t i = 0; i < e->config.count; i++)
		if (e->config.member[i].id == h->opt.id)
			self = (int)i;
	if (h->opt.join_count == 0 || self < 0 || e->config.count < 2)
		return false;
	/* Compare the texts first, so that most servers resolve no names. */
	for (uint32_t i = 0; i < e->config.count; i++)
		if ((int)i != self && is_listed(h, e->address[i]))
			return false;
	for (unsigned i = 0; i < h->opt.join_count; i++) {
		const int at = join_find_address(
		    h, e->address, e->config.count, h->opt.join[i]);

		if (at != self && at != -ENOENT)
			return false;
	}
	return true;
}
