/*
 * cmd_ls.c - ls: list keys.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/keys/bulk/list_pages.h"
#include "raftctl/command/keys/commands.h"
#include "raftctl/lib/base/text/units.h"

const struct program_option cmd_ls_options[] = {
    {"limit", 0, "N", "list at most N keys"},
    {"after", 0, "KEY", "list only keys after KEY, or before KEY with -r"},
    {"reverse", 'r', NULL, "list in reverse order"},
    {"sort", 0, "FIELD", "sort by version, create_rev, mod_rev or value"},
    {"since", 0, "REV", "list only keys changed after this revision"},
    {"rev", 0, "REV", "list the keys as of this revision"},
    {"count", 0, NULL, "print only the number of keys"},
    {"null", '0', NULL, "end each key with a NUL byte, not a newline"},
    {"read", 0, "MODE", "consistency: linearizable (default), lease, stale"},
    {"max-stale", 0, "TIME", "accept data that is out of date by at most TIME"},
    {0},
};
enum {
	LS_LIMIT,
	LS_AFTER,
	LS_REVERSE,
	LS_SORT,
	LS_SINCE,
	LS_REV,
	LS_COUNT,
	LS_NULL,
	LS_READ,
	LS_MAX_STALE
};

struct ls_args {
	bool null;
	const char *after;
};

static int
parse_ls_option(struct cli *cli, int option, struct ls_args *a, struct pages *p)
{
	switch (option) {
	case LS_LIMIT:
		if (units_u64(optarg, &p->left) < 0)
			return cli_usage(
			    cli, "--limit must be a number, not '%s'", optarg);
		break;
	case LS_AFTER:
		a->after = optarg;
		break;
	case LS_REVERSE:
		p->reverse = true;
		break;
	case LS_SORT:
		p->sort = optarg;
		break;
	case LS_SINCE:
		if (units_u64(optarg, &p->since) < 0)
			return cli_usage(cli,
			    "--since must be a revision, not '%s'", optarg);
		break;
	case LS_REV:
		if (units_u64(optarg, &p->rev) < 0 || p->rev == 0)
			return cli_usage(
			    cli, "--rev must be a revision, not '%s'", optarg);
		break;
	case LS_COUNT:
		p->count = true;
		break;
	case LS_NULL:
		a->null = true;
		break;
	case LS_READ:
		return cli_set_read_mode(cli, &p->read, optarg);
	case LS_MAX_STALE:
		return cli_set_max_stale(cli, &p->read, optarg);
	}
	return -1;
}

static int
print_count(struct cli *cli, struct pages *p)
{
	char line[32];
	int status = pages_count(cli, p);

	if (status >= 0)
		return status;
	if (p->total > p->left)
		p->total = p->left;
	if (cli_wants_record(cli)) {
		cli_print_record(cli,
		    json_pack("{s:I, s:I}", "count", (json_int_t)p->total,
			"rev", (json_int_t)p->rev),
		    NULL);
		return 0;
	}
	(void)snprintf(
	    line, sizeof(line), "%llu\n", (unsigned long long)p->total);
	output_bytes(line, strlen(line));
	return 0;
}

static int
print_page(struct cli *cli, const struct ls_args *a, struct pages *p,
    struct output_table *t, struct mp_cur *records, uint32_t count)
{
	struct mp_span raw, key;
	int any;

	for (uint32_t i = 0; i < count && p->left > 0 && output_ok(); i++) {
		any = pages_next_record(p, records, &raw, &key);
		if (any < 0)
			return pages_fail(cli);
		if (any == 0)
			continue;
		if (cli_wants_record(cli)) {
			cli_add_record(cli, t, raw);
			continue;
		}
		output_bytes(key.p, key.len);
		output_bytes(a->null ? "" : "\n", 1);
	}
	return -1;
}

static int
print_keys(struct cli *cli, const struct ls_args *a, struct pages *p)
{
	struct output_table t;
	struct mp_cur records;
	uint32_t count;
	int status = -1;

	p->keys_only = !cli_wants_record(cli);
	output_read_ahead();
	output_begin(&t, cli->format, cli_record_columns);
	while (status < 0 && p->more && p->left > 0 && output_ok()) {
		status = pages_next(cli, p, &records, &count);
		if (status < 0)
			status = print_page(cli, a, p, &t, &records, count);
		if (status < 0 && p->sort != NULL && p->more && p->left > 0)
			status = cli_fail(cli, WIRE_TOO_LARGE,
			    "the list is incomplete: with --sort, all keys "
			    "must fit into one response; use --limit to "
			    "request fewer keys");
	}
	if (cli_wants_record(cli))
		output_end(&t);
	else
		output_drop(&t);
	return status < 0 ? 0 : status;
}

int
cmd_ls(struct cli *cli, int argc, char **argv)
{
	struct ls_args a = {0};
	struct pages p;
	int option, status;

	pages_init(&p, "");
	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_ls_option(cli, option, &a, &p);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind > 1)
		return cli_usage(cli, "'ls' takes at most one prefix");
	status = cli_check_read(cli, &p.read);
	if (status >= 0)
		return status;
	if (argc - optind == 1)
		p.prefix = argv[optind];
	if (a.after != NULL)
		pages_start_after(&p, a.after, strlen(a.after));
	status = p.count ? print_count(cli, &p) : print_keys(cli, &a, &p);
	pages_release(&p);
	return status;
}
