/*
 * load_room.c - keep raftsnap load within the size limit of a group.
 */
#include "raftsnap/restore/load_room.h"

static uint64_t
count_missing_bytes(const struct load *l, const struct topic_group *g)
{
	uint64_t bytes = 0;

	for (const struct load_job *j = l->jobs; j != NULL; j = j->next)
		for (const struct load_part *p = j->part;
		     p < j->part + j->parts; p++)
			if (p->to == g && p->final_bytes > p->live.bytes)
				bytes += p->final_bytes - p->live.bytes;
	return bytes;
}

/* Add the size of all records to *bytes, for a server that reports no sum. */
static enum wire_status
add_used_bytes(struct topic_cluster *c, struct topic_group *g, uint64_t *bytes)
{
	struct topic_page page = {.has_more = true};
	struct own_key after = {.len = 0};
	enum wire_status st = WIRE_OK;

	while (st == WIRE_OK && (page.left > 0 || page.has_more)) {
		struct topic_listing t = {.parts = 0};
		struct topic_part p;

		if (page.left == 0)
			st = topic_list(
			    c, g, mp_span("", 0), load_span(&after), &page);
		if (st != WIRE_OK || page.left == 0)
			return st;
		st = topic_next(c, &page, &t);
		after = own_key_add(own_key(""), t.name);
		while (st == WIRE_OK && t.parts > 0) {
			st = topic_next_part(c, &t, &p);
			*bytes += p.bytes;
		}
	}
	return st;
}

int
load_check_room(struct load *l, struct topic_group *g)
{
	struct topic_cluster *c = &l->cluster;
	struct topic_page page;
	/* The unusual prefix keeps the listing short. */
	enum wire_status st =
	    topic_list(c, g, mp_span("\xff", 1), mp_span(NULL, 0), &page);
	const uint64_t limit = page.retention_bytes;
	uint64_t bytes;

	if (st != WIRE_OK || limit == 0)
		return load_status(l, st);
	bytes = count_missing_bytes(l, g);
	if (page.bytes != UINT64_MAX)
		bytes += page.bytes;
	else
		st = add_used_bytes(c, g, &bytes);
	if (st != WIRE_OK || bytes <= limit)
		return load_status(l, st);
	return load_status(l,
	    topic_fail(c, WIRE_CONDITION,
		"group '%s' would exceed its size limit, and delete records: "
		"it needs %llu bytes; raise the limit with 'raftctl group "
		"keep'%s",
		g->name, (unsigned long long)bytes,
		l->has_begun ? " and repeat the command, or delete the "
			       "incomplete topic"
			     : ""));
}
