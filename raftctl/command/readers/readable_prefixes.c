/*
 * readable_prefixes.c - ask a group which names this client may read.
 */
#include "raftctl/command/readers/readable_prefixes.h"

#include <stdlib.h>
#include <string.h>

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

static enum wire_status
fail_response(struct wire_error *e)
{
	return wire_fail(
	    e, WIRE_PROTOCOL_ERROR, WIRE_REASON_NONE, "malformed response");
}

/* Call a method without parameters, and keep its result in p->answer. */
static enum wire_status
call(struct readable_prefixes *p, struct client_sync *sync, const char *method,
    unsigned flags, uint32_t timeout_ms, struct mp_map *m, struct wire_error *e)
{
	struct client_answer a;
	struct mp_cur c;

	(void)client_sync_call(
	    sync, method, mp_span(nullptr, 0), flags, timeout_ms, &a);
	mp_buf_release(&p->answer);
	p->answer = a.result;
	*e = a.error;
	if (a.status != WIRE_OK)
		return a.status;
	c = mp_cur(p->answer.data, p->answer.len);
	return mp_read_mapping(&c, m) < 0 ? fail_response(e) : WIRE_OK;
}

/* Fail for version 1.16, which denies the methods that it does not know. */
static enum wire_status
check_version(const struct mp_map *status, struct wire_error *e)
{
	struct mp_span version;
	char text[32];

	if (mp_get_bytes(status, "version", &version, SIZE_MAX) < 0)
		return fail_response(e);
	wire_copy_text(text, sizeof(text), version.p, version.len);
	return strverscmp(text, "1.17") >= 0
		   ? WIRE_OK
		   : wire_fail(e, WIRE_METHOD, WIRE_REASON_NONE,
			 "the server is not upgraded yet");
}

static enum wire_status
read_rights(struct readable_prefixes *p, enum prefix_scope scope,
    const struct mp_map *result, struct wire_error *e)
{
	struct mp_span right, group;
	struct mp_cur list;
	struct mp_map m;
	uint32_t left;

	if (mp_get(result, "rights", &list) < 0 ||
	    mp_read_array(&list, &left) < 0)
		return fail_response(e);
	p->prefix = calloc((size_t)left + 1, sizeof(p->prefix[0]));
	if (p->prefix == nullptr)
		return wire_fail(
		    e, WIRE_BUG, WIRE_REASON_NONE, "out of memory");
	for (; left > 0; left--) {
		if (mp_read_mapping(&list, &m) < 0 ||
		    mp_get_bytes(&m, "right", &right, SIZE_MAX) < 0 ||
		    mp_get_bytes(&m, "group", &group, SIZE_MAX) < 0 ||
		    mp_get_bytes(&m, "prefix", &p->prefix[p->count], SIZE_MAX) <
			0) {
			p->count = 0;
			return fail_response(e);
		}
		p->count +=
		    !mp_span_eq(right, "backup") &&
		    (scope == PREFIXES_IN_GROUP || mp_span_eq(group, "*"));
	}
	drop_covered(p);
	return WIRE_OK;
}

enum wire_status
prefixes_ask(struct readable_prefixes *p, enum prefix_scope scope,
    struct client_sync *sync, unsigned flags, uint32_t timeout_ms,
    struct wire_error *e)
{
	enum wire_status st;
	struct mp_map m;

	*p = (struct readable_prefixes){};
	client_sync_catch_up(sync);
	st = call(p, sync, "status", flags, timeout_ms, &m, e);
	if (st == WIRE_OK)
		st = check_version(&m, e);
	if (st == WIRE_OK)
		st = call(p, sync, "access.rights", flags, timeout_ms, &m, e);
	return st == WIRE_OK ? read_rights(p, scope, &m, e) : st;
}

bool
prefixes_cover(
    const struct readable_prefixes *p, struct mp_span topic, char next)
{
	for (size_t i = 0; i < p->count; i++) {
		const struct mp_span s = p->prefix[i];

		if (begins_with(topic, s) ||
		    (s.len == topic.len + 1 && begins_with(s, topic) &&
			s.p[topic.len] == (uint8_t)next))
			return true;
	}
	return false;
}

void
prefixes_release(struct readable_prefixes *p)
{
	free(p->prefix);
	mp_buf_release(&p->answer);
}
