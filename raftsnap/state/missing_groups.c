/*
 * missing_groups.c - check that an input has all groups of its cluster.
 */
#include "raftsnap/state/missing_groups.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"

static bool
is_found(uint32_t group, const uint32_t *found, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		if (found[i] == group)
			return true;
	return false;
}

/* Count the missing groups, and append their names to a list. */
static unsigned
list_missing(const struct state *first, const uint32_t *found, unsigned count,
    struct mp_buf *names)
{
	const size_t len = strlen(REGISTRY_PREFIX);
	struct tree_pos at =
	    tree_seek(&first->fsm->tree, (const uint8_t *)REGISTRY_PREFIX, len);
	struct registry_group g;
	const struct record *r;
	unsigned missing = 0;

	while ((r = tree_next(&at)) != NULL && record_key_len(r) >= len &&
	       memcmp(record_key(r), REGISTRY_PREFIX, len) == 0) {
		if (registry_read(mp_span(record_key(r), record_key_len(r)),
			mp_span(record_value(r), record_value_len(r)),
			&g) < 0 ||
		    g.removed || is_found(g.id, found, count) ||
		    (g.streams && first->omits == BACKUP_OMITS_STREAMS))
			continue;
		if (missing++ > 0)
			mp_put_raw(names, "', '", strlen("', '"));
		mp_put_raw(names, g.name, strlen(g.name));
	}
	return missing;
}

static void
report_missing(const struct tool_input *in, bool is_file, unsigned missing,
    const struct mp_buf *names)
{
	fprintf(stderr, "raftsnap: '%s' %s the group%s '%.*s': ", in->name,
	    is_file ? "is not a whole backup, because it lacks"
		    : "provides only group 1 to this command, but the cluster "
		      "also has",
	    missing > 1 ? "s" : "", (int)names->len, (const char *)names->data);
	fputs(is_file ? "use --partial to accept it\n"
		      : "use the output of 'raftsnap save' for all groups, or "
			"select a key-value group with --group\n",
	    stderr);
}

/* Return true for a file of `raftsnap import`: only that has no members. */
static bool
is_imported(const struct state *s)
{
	struct tool_member members[TOOL_OLD_MEMBERS_MAX];

	return tool_members(&s->meta, members) == 0;
}

int
missing_groups_check(const struct tool_input *in, const struct state *first,
    const uint32_t *found, unsigned count)
{
	struct mp_buf names;
	unsigned missing;

	if (snaptool.partial || snaptool.group != NULL ||
	    first->meta.group != BACKUP_FIRST ||
	    first->omits == BACKUP_OMITS_OTHERS || is_imported(first))
		return TOOL_OK;
	mp_buf_init(&names);
	missing = list_missing(first, found, count, &names);
	/* Only a file has a head. */
	if (missing > in->removed)
		report_missing(in, in->head_len > 0, missing, &names);
	mp_buf_release(&names);
	return missing > in->removed ? TOOL_NO : TOOL_OK;
}
