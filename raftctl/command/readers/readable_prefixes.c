/*
 * readable_prefixes.c - ask a group which names this client may read.
 */
#include "raftctl/command/readers/readable_prefixes.h"

#include <stdlib.h>

static int
compare_prefixes(const void *a, const void *b)
{
	return mp_span_compare(
	    *(const struct mp_span *)a, *(const struct mp_span *)b);
}

static bool
begins_with(struct mp_span s, struct mp_span prefix)
{
	return s.len >= prefix.len &&
	       mp_span_compare(mp_span(s.p, prefix.len), prefix) == 0;
}

static void
drop_covered(struct readable_prefixes *p)
{
	size_t kept = 0;

	qsort(p->prefix, p->count, sizeof(p->prefix[0]), compare_prefixes);
	for (size_t i = 0; i < p->count; i++)
		if (kept == 0 ||
		    !begins_with(p->prefix[i], p->prefix[kept - 1]))
			p->prefix[kept++] = p->prefix[i];
	p->count = kept;
}

enum wire_status
prefixes_ask(
    struct readable_prefixes *p, struct topic_cluster *c, struct topic_group *g)
{
	struct mp_buf b = {};
	struct mp_span right;
	enum wire_status st;
	struct mp_cur list;
	struct mp_map m;
	uint32_t left;

	*p = (struct readable_prefixes){};
	mp_put_array(&b, 0);
	st = topic_call(c, g, "access.rights", &b, CLIENT_READ, &m);
	if (st != WIRE_OK)
		return st;
	if (mp_get(&m, "rights", &list) < 0 || mp_read_array(&list, &left) < 0)
		return topic_fail_response(c);
	p->prefix = calloc((size_t)left + 1, sizeof(p->prefix[0]));
	if (p->prefix == nullptr)
		return topic_fail_memory(c);
	p->answer = c->answer.result;
	c->answer.result = (struct mp_buf){};
	for (; left > 0; left--) {
		if (mp_read_mapping(&list, &m) < 0 ||
		    mp_get_bytes(&m, "right", &right, SIZE_MAX) < 0 ||
		    mp_get_bytes(&m, "prefix", &p->prefix[p->count], SIZE_MAX) <
			0) {
			p->count = 0;
			return topic_fail_response(c);
		}
		p->count += !mp_span_eq(right, "backup");
	}
	drop_covered(p);
	return WIRE_OK;
}

void
prefixes_release(struct readable_prefixes *p)
{
	free(p->prefix);
	mp_buf_release(&p->answer);
}
