/*
 * local_registry.c - read this server's copy of the registry.
 */
#include "raftd/server/children/local_registry.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"

/*
 * A restore or a recovery raises the revision above this one, see
 * revision_schedule.h.  Writes alone would need months at the highest rate.
 */
#define RENEWED_REV_MIN UINT64_C(1000000000000)

/*
 * Read one page of records, starting after the key *after.  If there are more
 * pages, set *after to the last key of this page, and return true.
 */
static bool
visit_page(const struct host *h, struct mp_buf *after, local_registry_cb *visit,
    void *ctx)
{
	struct registry_page page = {.left = 0};
	struct mp_buf params, reply;
	struct registry_group g;
	bool more = false;

	mp_buf_init(&params);
	mp_buf_init(&reply);
	registry_put_list(&params, mp_span(after->data, after->len));
	if (!params.failed &&
	    host_query(h, "list", mp_span(params.data, params.len), &reply) ==
		WIRE_OK &&
	    !reply.failed &&
	    registry_page(mp_span(reply.data, reply.len), &page) == 0) {
		while (registry_next(&page, &g) > 0)
			visit(&g, ctx);
		more = page.more && page.last.len > 0;
	}
	mp_buf_reset(after);
	if (more)
		mp_put_raw(after, page.last.p, page.last.len);
	mp_buf_release(&params);
	mp_buf_release(&reply);
	return more && !after->failed;
}

void
local_registry_visit(const struct host *h, local_registry_cb *visit, void *ctx)
{
	struct mp_buf after;

	mp_buf_init(&after);
	while (visit_page(h, &after, visit, ctx))
		;
	mp_buf_release(&after);
}

/* Return the revision that was noted for a removed group, or 0. */
static uint64_t
get_noted_rev(const struct host *h, uint32_t group)
{
	struct mp_buf params, reply;
	struct mp_span value;
	struct mp_cur c;
	struct mp_map m;
	char text[48];
	uint64_t rev = 0;

	(void)snprintf(text, sizeof(text),
	    REGISTRY_PREFIX "%u" REGISTRY_REV_SUFFIX, group);
	mp_buf_init(&params);
	mp_buf_init(&reply);
	mp_put_array(&params, 2);
	mp_put_str(&params, text);
	mp_put_map(&params, 0);
	if (!params.failed)
		(void)host_query(
		    h, "get", mp_span(params.data, params.len), &reply);
	c = mp_cur(reply.data, reply.len);
	if (reply.len > 0 && !reply.failed && mp_read_mapping(&c, &m) == 0 &&
	    mp_get_bytes(&m, "value", &value, sizeof(text) - 1) == 0) {
		memcpy(text, value.p, value.len);
		text[value.len] = '\0';
		(void)units_u64(text, &rev);
	}
	mp_buf_release(&params);
	mp_buf_release(&reply);
	return rev;
}

struct former_search {
	const struct host *host;
	const struct registry_group *group;
	uint64_t rev;
};

static void
add_former_cb(const struct registry_group *g, void *ctx)
{
	struct former_search *s = ctx;
	uint64_t noted;

	if (!g->removed || g->id == s->group->id ||
	    strcmp(g->name, s->group->name) != 0)
		return;
	noted = get_noted_rev(s->host, g->id);
	if (noted > s->rev)
		s->rev = noted;
	if (g->rev > s->rev)
		s->rev = g->rev;
}

uint64_t
local_registry_former_rev(const struct host *h, const struct registry_group *g)
{
	struct former_search s = {h, g, 0};

	/* The lost entries may have created a group with this name. */
	if (g->rev >= RENEWED_REV_MIN)
		s.rev = g->rev;
	local_registry_visit(h, add_former_cb, &s);
	return s.rev;
}
