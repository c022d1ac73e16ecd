/*
 * eviction.c - choose the connection that makes room for a new client.
 */
#include "raftctl/lib/base/eviction.h"

#include "raftctl/lib/base/share.h"

const struct user_count *
eviction_find_loser(struct user_counts *us, const char *address)
{
	const uint32_t own = users_count(us, share_user_id("", address));
	const struct user_count *largest = users_largest(us);

	/* Nothing is free, so the connections of the largest take its place. */
	if (largest == NULL ||
	    !share_fits(SHARE_HALF, own + 1, 0, largest->count))
		return NULL;
	return largest;
}

void
eviction_keep_less_used(struct eviction_candidate *least, void *conn,
    uint64_t used_ns, bool is_idle)
{
	if (least->conn == NULL || is_idle > least->is_idle ||
	    (is_idle == least->is_idle && used_ns < least->used_ns))
		*least = (struct eviction_candidate){conn, used_ns, is_idle};
}
