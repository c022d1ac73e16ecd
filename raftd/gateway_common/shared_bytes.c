/*
 * shared_bytes.c - output that several clients get from one copy.
 */
#include "raftd/gateway_common/shared_bytes.h"

#include <stdlib.h>

#include "raftd/gateway_common/upstream.h"

struct shared_bytes *
shared_bytes_new(struct upstream *user, struct mp_buf *b)
{
	struct shared_bytes *s = b->failed ? NULL : malloc(sizeof(*s));

	if (s == NULL) {
		mp_buf_release(b);
		return NULL;
	}
	*s = (struct shared_bytes){.refs = 1, .user = user, .bytes = *b};
	mp_buf_init(b);
	user->refs++;
	user->usage.bytes[USAGE_OUTPUT] += s->bytes.len;
	user->process->output_bytes += s->bytes.len;
	return s;
}

void
shared_bytes_unref(struct shared_bytes *s)
{
	if (s == NULL || --s->refs > 0)
		return;
	s->user->usage.bytes[USAGE_OUTPUT] -= s->bytes.len;
	s->user->process->output_bytes -= s->bytes.len;
	upstream_release(s->user);
	mp_buf_release(&s->bytes);
	free(s);
}
