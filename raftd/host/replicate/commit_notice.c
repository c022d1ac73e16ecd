/*
 * commit_notice.c - decide when the leader sends the commit index in a separate
 * message.
 */
#include "raftd/host/replicate/commit_notice.h"

bool
notice_should_wait(struct notice *n, uint64_t now_ns)
{
	if (n->since_ns == 0)
		n->since_ns = now_ns;
	if (n->gap_ns >= NOTICE_NS || now_ns - n->since_ns >= NOTICE_NS)
		return false;
	n->due_ns = n->since_ns + NOTICE_NS;
	return true;
}

void
notice_entries_sent(struct notice *n, uint64_t now_ns)
{
	if (n->since_ns != 0)
		n->gap_ns = now_ns - n->since_ns;
	n->since_ns = 0;
}
