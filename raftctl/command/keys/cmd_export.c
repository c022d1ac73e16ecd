/*
 * cmd_export.c - export: print keys and values in the format of `import`.
 *
 * Each record has the field "last", which is true only in the last record.
 * `import` uses this field to detect an export that was cut off.  An export
 * that fails ends with a record that has the field "failed".
 */
#include <getopt.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/keys/commands.h"
#include "raftctl/command/keys/list_pages.h"
#include "raftctl/lib/base/units.h"
#include "raftctl/lib/program/progress_meter.h"
#include "raftctl/lib/wire/registry.h"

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

/*
 * Mark the last record, because "last": false does not reveal a failure in an
 * array.  Without any record, print only the mark: an empty export is valid.
 */
static void
mark_failure(struct export *x)
{
	if (x->held == NULL)
		x->held = json_object();
	(void)json_object_set_new(x->held, "failed", json_true());
}

static int
export_record_cb(
    struct cli *cli, struct mp_span raw, struct mp_span key, void *ctx)
{
	struct export *x = ctx;

	(void)key;
	meter_add(1);
	print_held_record(x, false);
	x->held = cli_record_json(cli, raw);
	if (json_object_size(x->held) == 0)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	return output_ok() ? -1 : 0;
}

static int
count_user_key_cb(
    struct cli *cli, struct mp_span raw, struct mp_span key, void *ctx)
{
	(void)cli;
	(void)raw;
	*(uint64_t *)ctx += registry_is_user_key(key);
	return -1;
}

/* Warn if the export omits keys of users, because their prefix is reserved. */
static int
warn_of_omitted_keys(struct cli *cli, const struct pages *exported)
{
	uint64_t count = 0;
	struct pages p;
	int status;

	if (!pages_omit_cluster_records(exported))
		return -1;
	pages_init(&p, REGISTRY_OURS);
	p.keys_only = true;
	p.rev = exported->rev;
	status = pages_each(cli, &p, count_user_key_cb, &count);
	pages_release(&p);
	if (count > 0)
		fprintf(stderr,
		    "raftctl: %llu keys of users are not exported, because "
		    "they begin with " REGISTRY_OURS
		    ": use 'raftctl export " REGISTRY_OURS "'\n",
		    (unsigned long long)count);
	return status;
}

/* Return false if the data could mix with the progress line on a terminal. */
static bool
shows_progress(const struct cli *cli)
{
	struct stat st;

	return cli->progress != NULL ||
	       (fstat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode));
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
	status = warn_of_omitted_keys(cli, &p);
	/* Fail if the revision is compacted.  Never mix two revisions. */
	p.has_rev = true;
	output_begin(&x.table, OUTPUT_JSON, NULL);
	if (status < 0 && shows_progress(cli))
		meter_begin_count("export", "keys", 0);
	if (status < 0)
		status = pages_each(cli, &p, export_record_cb, &x);
	if (status < 0)
		meter_end();
	else if (status != 0)
		mark_failure(&x);
	print_held_record(&x, status < 0);
	output_end(&x.table);
	pages_release(&p);
	return status < 0 ? 0 : status;
}
