/*
 * cmd_watch.c - watch: print each change, or run a command for each change.
 */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <getopt.h>

#include "raftctl/cli/home_cluster.h"
#include "raftctl/command/keys/commands.h"
#include "raftctl/command/keys/watch/position_file.h"
#include "raftctl/command/keys/watch/watch_batch.h"
#include "raftctl/command/keys/watch/watch_changes.h"
#include "raftctl/lib/base/text/units.h"

const struct program_option cmd_watch_options[] = {
    {"prefix", 0, NULL, "watch all keys that begin with KEY"},
    {"since", 0, "REV", "report only changes after revision REV"},
    {"cursor", 0, "FILE", "save the read position in FILE and resume from it"},
    {"initial", 0, NULL, "report the existing keys before any changes"},
    {"once", 0, NULL, "exit after the first event"},
    {"count", 0, "N", "exit after N events"},
    {"stall", 0, "TIME", "exit with status 124 after TIME without events"},
    {"progress", 0, "TIME", "report the current revision at this interval"},
    {"on-compacted", 0, "fail|resync",
	"if events are lost, exit or report all keys"},
    {"settle", 0, "TIME", "run COMMAND once, after TIME without changes"},
    {0},
};
enum {
	PREFIX,
	SINCE,
	CURSOR,
	INITIAL,
	ONCE,
	COUNT,
	STALL,
	PROGRESS,
	ON_COMPACTED,
	SETTLE
};

/* ---- options ---------------------------------------------------------- */

static int
parse_watch_option(struct cli *cli, int option, struct watch *w)
{
	switch (option) {
	case PREFIX:
		w->prefix = true;
		break;
	case SINCE:
		if (units_u64(optarg, &w->stream.since) < 0)
			return cli_usage(cli,
			    "--since must be a revision, not '%s'", optarg);
		w->stream.has_since = true;
		break;
	case CURSOR:
		w->cursor = optarg;
		break;
	case INITIAL:
		w->initial = true;
		break;
	case ONCE:
		w->left = 1;
		break;
	case COUNT:
		if (units_u64(optarg, &w->left) < 0 || w->left == 0)
			return cli_usage(cli,
			    "--count must be a positive number, not '%s'",
			    optarg);
		break;
	case STALL:
		if (units_duration_ms(optarg, &w->stall_ms) < 0 ||
		    w->stall_ms == 0)
			return cli_usage(cli,
			    "--stall must be a time such as 250ms, 5s or 2m, "
			    "not '%s'",
			    optarg);
		break;
	case PROGRESS:
		if (units_duration_ms(optarg, &w->progress_ms) < 0 ||
		    w->progress_ms == 0)
			return cli_usage(cli,
			    "--progress must be a time such as 250ms, 5s or "
			    "2m, not '%s'",
			    optarg);
		break;
	case SETTLE:
		if (units_duration_ms(optarg, &w->settle_ms) < 0 ||
		    w->settle_ms == 0 || w->settle_ms > UINT32_MAX)
			return cli_usage(cli,
			    "--settle must be a time such as 250ms, 5s or 2m, "
			    "not '%s'",
			    optarg);
		w->write_input = watch_batch_write;
		break;
	case ON_COMPACTED:
		return watch_parse_on_compacted(w, optarg);
	}
	return -1;
}

static const struct output_column columns[] = {
    {"TYPE", "type"},
    {"REV", "rev"},
    {"KEY", "key"},
    {"VALUE", "value"},
    {0},
};

struct printer {
	struct watch watch; /* must be first */
	struct output_table table;
};

/* Begin the table of all events, with room for the usual later rows. */
static void
begin_table(struct output_table *t, enum output_format format)
{
	output_begin(t, format, columns);
	t->width[0] = strlen("progress");
	t->width[1] = 7;
	t->width[2] = 20;
}

/* Print a row with all cells, because a new column would repeat the titles. */
static void
print_text_row(struct output_table *t, json_t *event)
{
	json_t *row = json_pack("{s:n}", "value");

	(void)json_object_update(row, event);
	output_record(t, row);
	output_print_rows(t);
}

static int
print_event(struct watch *w, json_t *event)
{
	struct output_table *t = &((struct printer *)w)->table;

	if (t->format == OUTPUT_TEXT)
		print_text_row(t, event);
	else
		cli_print_record(w->cli, json_incref(event), columns);
	return output_flush() ? -1 : 0;
}

static void
print_json_change(struct watch *w, bool is_listed)
{
	struct jsonwriter *line = output_begin_line(w->cli->encoding);

	cli_write_record(line, w->raw);
	if (is_listed) {
		struct mp_cur c = mp_cur_span(w->raw);
		struct mp_map m;
		uint64_t rev;

		jsonwriter_string(line, "type", "put");
		if (mp_read_mapping(&c, &m) == 0 &&
		    mp_get_u64(&m, "mod_rev", &rev) == 0)
			jsonwriter_u64(line, "rev", rev);
		jsonwriter_null(line, "prev");
	}
	output_end_line(line);
}

static bool
write_event(const struct watch *w, json_t *event, FILE *f)
{
	(void)w;
	return json_dumpf(event, f, JSON_COMPACT) == 0 && fputc('\n', f) != EOF;
}

int
cmd_watch(struct cli *cli, int argc, char **argv)
{
	struct printer p = {.watch = {.cli = cli,
				.left = UINT64_MAX,
				.handle_change = print_event,
				.write_input = write_event}};
	struct watch *w = &p.watch;
	int option, status, lock;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_watch_option(cli, option, w);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (optind == argc)
		return cli_usage(cli, "no key given");
	w->key = argv[optind++];
	status = cli_read_command(cli, argc, argv, optind, &w->handler);
	if (status >= 0)
		return status;
	/* A handler that stayed behind would be repeated forever. */
	if (w->handler != NULL)
		home_require_movable();
	if (w->key[0] == '\0' && !w->prefix)
		return cli_usage(cli, "an empty key requires --prefix");
	if (w->settle_ms != 0 && w->handler == NULL)
		return cli_usage(cli, "--settle requires a command after '--'");
	if (w->stall_ms != 0 && w->stall_ms <= w->settle_ms)
		return cli_usage(cli, "--stall must be longer than --settle");
	if (cli->format == OUTPUT_JSON ||
	    (cli->format == OUTPUT_DEFAULT && !isatty(STDOUT_FILENO)))
		w->print_change = print_json_change;
	status = lock_cursor_file(cli, w->cursor, &lock);
	begin_table(&p.table, cli->format);
	if (status < 0)
		status = watch_run(w);
	output_drop(&p.table);
	unlock_cursor_file(lock);
	return status;
}
