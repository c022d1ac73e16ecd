/*
 * skipped.c - name the parts of a data directory that a command has not read.
 */
#include "raftwal/tool/skipped.h"

#include <inttypes.h>

#include "raftwal/archive/archive_view.h"
#include "raftwal/tool/show/print.h"

static void
add_part(const struct tool *t, json_t *list, const char *name, const char *text)
{
	json_t *part = json_string(name), *other;
	bool is_new = true;
	size_t i;

	json_array_foreach(list, i, other) is_new &= !json_equal(part, other);
	if (is_new)
		(void)json_array_append(list, part);
	json_decref(part);
	if (t->output != OUTPUT_JSON)
		tool_warn(t, "'%s': %s", t->dir, text);
}

void
skipped_add_files(const struct tool *t, bool skips_index, json_t *list)
{
	if (t->command->run == run_repair && !t->is_stream &&
	    tool_has_file(t, ARCHIVE_VIEW_DIR "/wal"))
		add_part(t, list, "archive",
		    "skipped the archive; to repair it, give the "
		    "subdirectory '" ARCHIVE_VIEW_DIR "'");
	if (t->is_stream && skips_index)
		add_part(t, list, "index",
		    "skipped the index files, because the log is damaged");
	if (!tool_has_file(t, "identity"))
		add_part(t, list, "identity",
		    "there is no identity file, so a server cannot start from "
		    "this directory");
}

bool
skipped_warn_entries(const struct tool *t, const char *dir,
    const struct facts *f, const struct wal_group *g)
{
	const bool has_old = f->has_identity && f->identity.streams &&
			     f->identity.kept + 1 < g->first &&
			     t->from < g->first;
	const bool is_compacted =
	    g->first > 1 &&
	    (t->to < g->first || (t->from != 0 && t->from < g->first));
	const bool is_damaged = g->damaged && t->to > g->last;

	if (has_old)
		tool_warn(t,
		    "'%s': skipped the old entries %" PRIu64 " to %" PRIu64
		    " of the stream group; 'raftwal dump' prints them",
		    dir, f->identity.kept + 1, g->first - 1);
	else if (is_compacted)
		tool_warn(t,
		    "'%s': skipped the entries before %" PRIu64
		    ", because a snapshot has replaced them",
		    dir, g->first);
	if (is_damaged)
		tool_warn(t,
		    "'%s': skipped all entries after %" PRIu64
		    ", because the log is damaged",
		    dir, g->last);
	return has_old || is_compacted || is_damaged;
}
