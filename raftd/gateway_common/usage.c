/*
 * usage.c - count the memory of each request, connection and user.
 */
#include "raftd/gateway_common/usage.h"

#include "raftctl/lib/base/shares/share.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

void
usage_add(
    struct conn *c, struct usage *request, enum usage_kind kind, int64_t bytes)
{
	if (c == NULL || c->upstream == NULL)
		return;
	c->usage.bytes[kind] += (size_t)bytes;
	c->upstream->usage.bytes[kind] += (size_t)bytes;
	if (request != NULL)
		request->bytes[kind] += (size_t)bytes;
}

void
usage_end(struct conn *c, struct usage *request)
{
	for (enum usage_kind k = 0; k < USAGE_KINDS; k++) {
		usage_add(c, NULL, k, -(int64_t)request->bytes[k]);
		request->bytes[k] = 0;
	}
}

size_t
usage_of_user(const struct conn *c, enum usage_kind kind)
{
	return c->upstream != NULL ? c->upstream->usage.bytes[kind] : 0;
}

bool
usage_fits(const struct conn *c, struct usage_limit l)
{
	const size_t end = l.max + l.max / 2;

	return l.total <= l.max ||
	       (c != NULL &&
		   (share_fits(SHARE_FIFTH, usage_of_user(c, l.kind) + l.wanted,
			l.total, end) ||
		       share_fits(SHARE_TINY, c->usage.bytes[l.kind] + l.wanted,
			   l.total, end)));
}
