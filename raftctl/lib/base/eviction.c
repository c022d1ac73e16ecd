/*
 * eviction.c - choose the connection that makes room for a new client.
 */
#include "raftctl/lib/base/eviction.h"

#include "raftctl/lib/base/share.h"

struct eviction
eviction_begin(struct user_counts *us, const char *address)
{
	const uint32_t own = users_count(us, share_user_id("", address));
	const struct user_count *largest = users_largest(us);

	/* Nothing is free, so the connections of the largest take its place. */
	if (largest == NULL ||
	    !share_fits(SHARE_HALF, own + 1, 0, largest->count))
		largest = NULL;
	return (struct eviction){.loser = largest};
}

void
eviction_keep_less_used(
    struct eviction_candidate *least, struct eviction_candidate c)
{
	if (least->conn == NULL || c.is_idle > least->is_idle ||
	    (c.is_idle == least->is_idle && c.used_ns < least->used_ns))
		*least = c;
}

void
eviction_offer(struct eviction *e, struct eviction_candidate c)
{
	if (c.user == e->loser)
		eviction_keep_less_used(&e->chosen, c);
}
