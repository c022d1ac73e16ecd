/*
 * cmd_export.c - export: print keys and values in the format of `import`.
 *
 * Each record has the field "last", which is true only in the last record.
 * `import --prune` uses this field to detect an export that was cut off.
 */
#include <getopt.h>

#include "raftctl/command/commands.h"
#include "raftctl/command/list_pages.h"
#include "raftctl/wire/units.h"

const struct program_option cmd_export_options[] = {
    {"rev", 0, "REV", "export the keys as of this revision"},
    {0},
};

struct export
{
	struct output_table table;
	json_t *held; /* newest record, which may be the last; or NULL */
};

static void
print_held_record(struct export *x, bool is_last)
{
	if (x->held == NULL)
		return;
	(void)json_object_set_new(x->held, "last", json_boolean(is_last));
	output_record(&x->table, x->held);
	x->held = NULL;
}

static int
export_record_cb(
    struct cli *cli, struct mp_span raw, struct mp_span key, void *ctx)
{
	struct export *x = ctx;

	(void)key;
	print_held_record(x, false);
	x->held = cli_record_json(cli, raw);
	if (json_object_size(x->held) == 0)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	return output_ok() ? -1 : 0;
}

int
cmd_export(struct cli *cli, int argc, char **argv)
{
	struct export x = {.held = NULL};
	struct pages p;
	int option, status;

	pages_init(&p, "");
	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		if (units_u64(optarg, &p.rev) < 0 || p.rev == 0)
			return cli_usage(
			    cli, "--rev must be a revision, not '%s'", optarg);
	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind > 1)
		return cli_usage(cli, "'export' takes at most one prefix");
	if (cli->encoding == OUTPUT_HEX)
		return cli_usage(cli, "'export' cannot use --encoding hex, "
				      "because 'import' does not read it");
	if (argc > optind)
		p.prefix = argv[optind];
	/* Fail if the revision is compacted.  Never mix two revisions. */
	p.has_rev = true;
	output_begin(&x.table, OUTPUT_JSON, NULL);
	status = pages_each(cli, &p, export_record_cb, &x);
	print_held_record(&x, status < 0);
	output_end(&x.table);
	pages_release(&p);
	return status < 0 ? 0 : status;
}
