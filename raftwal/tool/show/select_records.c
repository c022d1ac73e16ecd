/*
 * select_records.c - the options that select the records to print.
 */
#include "raftwal/tool/show/select_records.h"

#include <errno.h>
#include <string.h>

#include "raftwal/log/skim.h"
#include "raftwal/tool/show/print.h"

static bool
has_range(const struct tool *t)
{
	return t->from != 0 || t->to != UINT64_MAX;
}

bool
select_matches(const struct tool *t, const struct record *r)
{
	if (t->type != NULL && strcmp(t->type, show_kind(r)) != 0)
		return false;
	return !has_range(t) || (record_is_entry(r->kind) &&
				    r->index >= t->from && r->index <= t->to);
}

static bool
is_entry_type(const char *type)
{
	return strcmp(type, "entry") == 0 || strcmp(type, "level") == 0 ||
	       strcmp(type, "noop") == 0 || strcmp(type, "config") == 0;
}

static void
check_selection(const struct tool *t, bool only_entries)
{
	if (t->from > t->to)
		tool_warn(t, "nothing can match: --from is above --to");
	if (t->type == NULL)
		return;
	if (t->history && strcmp(t->type, "entry") != 0)
		tool_warn(t, "nothing can match: --history prints only the "
			     "type 'entry'");
	else if (!is_entry_type(t->type) && (only_entries || has_range(t)))
		tool_warn(t,
		    "nothing can match: records of the type '%s' have no "
		    "index; use 'raftwal dump' without --from and --to",
		    t->type);
}

void
select_check_options(const struct tool *t, bool only_entries)
{
	check_selection(t, only_entries);
	if (t->history && t->chose_output && t->output != OUTPUT_JSON)
		tool_warn(t, "ignoring --output: a history is always JSON");
	if (t->history && t->encoding == OUTPUT_HEX)
		tool_warn(
		    t, "ignoring --encoding: a history can use only base64");
	if (!t->history && t->encoding != OUTPUT_AUTO &&
	    t->output != OUTPUT_JSON)
		tool_warn(t, "ignoring --encoding: it needs --json");
}

struct search {
	const struct tool *tool;
	struct walk_range range;
	uint64_t found;
};

static int
count_cb(void *ctx, const struct record *r, uint64_t,
    const struct scan_batch *b, bool)
{
	struct search *s = ctx;

	if (!select_matches(s->tool, r))
		return 0;
	s->range.first = b->segment->number;
	if (s->found++ == 0)
		s->range.last = b->segment->number;
	return 0;
}

struct walk_range
select_segments(struct tool *t, uint64_t count)
{
	static const struct scan_visitor visitor = {.record = count_cb};
	struct search s = {.tool = t};
	struct errtext et = {""};
	struct scan scan;
	int error = 0;

	if (count == UINT64_MAX && !has_range(t))
		return s.range;
	if (scan_init(&scan, &t->disk, &et) < 0)
		return s.range;
	for (size_t i = 0; i + 1 < scan.count; i++)
		if (scan.segments[i].truncated ||
		    scan.segments[i].number + 1 != scan.segments[i + 1].number)
			error = -EBADMSG;
	/* The log ends in one of the last two segments. */
	if (scan.count >= 2)
		s.range.first = scan.segments[scan.count - 2].number;
	for (size_t i = scan.count; i-- > 0 && error == 0 && s.found <= count;)
		error = skim_segment(&scan, i, &visitor, &s);
	scan_release(&scan);
	if (t->follow || t->to == UINT64_MAX)
		s.range.last = 0;
	return error == 0 ? s.range : (struct walk_range){};
}
