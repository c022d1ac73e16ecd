/*
 * record_table.c - the table of records on a terminal.
 */
#include "raftwal/tool/show/record_table.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/output/fit_terminal.h"
#include "raftwal/file/bytes.h"
#include "raftwal/repair/walk.h"

#define OPERATION_LEN_MAX 256

struct record_table {
	struct output_table rows;
	uint64_t start; /* the log has discarded the entries up to here */
	uint64_t last;	/* index of the last entry that is not hidden */
};

static const struct output_column columns[] = {
    {"INDEX", "index"},
    {"TERM", "term"},
    {"TIME", "time"},
    {"NOTE", "note"},
    {"OPERATION", "operation"},
    {0},
};

/* Return the local time of an entry, or NULL if it is unknown. */
static json_t *
time_json(uint64_t ms)
{
	const time_t at = (time_t)(ms / 1000);
	char text[32];
	struct tm tm;

	if (ms == 0 || localtime_r(&at, &tm) == NULL ||
	    strftime(text, sizeof(text), "%b %d %H:%M:%S", &tm) == 0)
		return NULL;
	return json_string(text);
}

static int
survey_cb(const struct wal_place *p, const struct record *r, void *ctx)
{
	struct record_table *table = ctx;

	if (r == NULL)
		return 0;
	if (!p->hidden && record_is_entry(r->kind) && r->index > table->last)
		table->last = r->index;
	if (!p->hidden && r->payload != NULL && r->len >= sizeof(uint64_t) &&
	    (r->kind == RECORD_START || r->kind == RECORD_RESET))
		table->start = get_le64(r->payload);
	return 0;
}

void
record_table_open(struct tool *t, uint64_t first)
{
	struct walk_options opt = {.range.first = first, .walk_cb = survey_cb};
	struct errtext et = {""};
	struct record_table *table;

	if (t->output != OUTPUT_TEXT || fit_width() == SIZE_MAX ||
	    (table = calloc(1, sizeof(*table))) == NULL)
		return;
	/* The survey needs the end of the log.  The command reports errors. */
	opt.ctx = table;
	(void)walk_once(&t->disk, &opt, &et);
	output_begin(&table->rows, OUTPUT_TEXT, columns);
	table->rows.line_width = fit_width();
	t->table = table;
}

static const char *
describe_state(
    const struct tool *t, const struct wal_place *p, const struct record *r)
{
	if (!p->checksum_ok)
		return "damaged";
	/* The old entries of a stream group still hold its records. */
	if (record_is_entry(r->kind) && r->index <= t->table->start)
		return t->is_stream ? "old" : "compacted";
	/* Damage, too, hides the entries after it. */
	if (p->hidden && record_is_entry(r->kind) && r->index > t->table->last)
		return "unused";
	return p->hidden ? "replaced" : NULL;
}

void
record_table_add(
    const struct tool *t, const struct wal_place *p, const struct record *r)
{
	const bool is_entry = record_is_entry(r->kind);
	char operation[OPERATION_LEN_MAX];

	show_op_for_terminal(r, operation, sizeof(operation));
	output_record(&t->table->rows,
	    json_pack("{s:o?, s:o?, s:o?, s:s*, s:o}", "index",
		is_entry ? json_integer((json_int_t)r->index) : NULL, "term",
		r->term != 0 ? json_integer((json_int_t)r->term) : NULL, "time",
		time_json(record_clock_ms(&t->clock, r)), "note",
		describe_state(t, p, r), "operation",
		jsontext_string(operation)));
}

void
record_table_flush(const struct tool *t)
{
	if (t->table != NULL)
		output_print_rows(&t->table->rows);
}

void
record_table_close(struct tool *t)
{
	if (t->table != NULL)
		output_end(&t->table->rows);
	free(t->table);
	t->table = NULL;
}
