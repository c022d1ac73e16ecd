/*
 * skipped.c - name the parts of a data directory that a command has not read.
 */
#include "raftwal/tool/skipped.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "raftwal/archive/archive_view.h"
#include "raftwal/open/data_directory.h"
#include "raftwal/tool/print.h"

#define GROUPS_TEXT "skipped the other groups; select each of them with --group"

static bool
has_file(const char *dir, const char *name)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%.3000s/%.300s", dir, name);
	return access(path, F_OK) == 0;
}

void
skipped_warn_groups(const struct tool *t, const char *dir)
{
	if (t->group == NULL && data_directory_has_groups(dir))
		tool_warn(t, "'%s': %s", dir, GROUPS_TEXT);
}

static void
add_part(const struct tool *t, json_t *list, const char *name, const char *text)
{
	(void)json_array_append_new(list, json_string(name));
	if (t->output != OUTPUT_JSON)
		tool_warn(t, "'%s': %s", t->dir, text);
}

json_t *
skipped_files(const struct tool *t, bool skips_index)
{
	json_t *list = json_array();

	if (data_directory_has_groups(t->dir))
		add_part(t, list, "groups", GROUPS_TEXT);
	if (!t->is_stream && has_file(t->dir, ARCHIVE_VIEW_DIR "/wal"))
		add_part(t, list, "archive",
		    "skipped the archive; run 'raftwal check' for the "
		    "subdirectory '" ARCHIVE_VIEW_DIR "'");
	if (t->is_stream && skips_index)
		add_part(t, list, "index",
		    "skipped the index files, because the log is damaged");
	if (!has_file(t->dir, "identity"))
		add_part(t, list, "identity",
		    "there is no identity file, so a server cannot start from "
		    "this directory");
	return list;
}

void
skipped_warn_entries(const struct tool *t, const char *dir,
    const struct facts *f, const struct wal_group *g)
{
	if (f->has_identity && f->identity.streams &&
	    f->identity.kept + 1 < g->first && t->from < g->first)
		tool_warn(t,
		    "'%s': skipped the old entries %" PRIu64 " to %" PRIu64
		    " of the stream group; 'raftwal dump' prints them",
		    dir, f->identity.kept + 1, g->first - 1);
	else if (g->first > 1 &&
		 (t->to < g->first || (t->from != 0 && t->from < g->first)))
		tool_warn(t,
		    "'%s': skipped the entries before %" PRIu64
		    ", because a snapshot has replaced them",
		    dir, g->first);
	if (g->damaged && t->to > g->last)
		tool_warn(t,
		    "'%s': skipped all entries after %" PRIu64
		    ", because the log is damaged",
		    dir, g->last);
}
