/*
 * load_room.c - keep raftsnap load within the size limit of a group.
 */
#include "raftsnap/restore/load_room.h"

#include "raftsnap/base/errors.h"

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
	bytes = page.bytes + count_missing_bytes(l, g);
	if (bytes <= limit)
		return TOOL_OK;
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
