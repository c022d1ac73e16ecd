/*
 * cmd_du.c - du: show what fills the store.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/inspect/commands.h"
#include "raftctl/command/keys/bulk/count_levels.h"
#include "raftctl/lib/base/text/format_units.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/output/fit_terminal.h"

#define TOP_TEXT 20 /* default of --top for a table */
#define TOP_MAX 1000
#define TOP_UNSET UINT64_MAX

const struct program_option cmd_du_options[] = {
    {"depth", 'd', "N", "show N levels (default 1); 0: only the total"},
    {"separator", 0, "TEXT", "end each level with TEXT (default /)"},
    {"top", 0, "N", "show the N largest (20 in a table); 0: all"},
    {"read", 0, "MODE", "consistency: linearizable (default), lease, stale"},
    {"max-stale", 0, "TIME", "accept data that is out of date by at most TIME"},
    {0},
};
enum { DU_DEPTH, DU_SEPARATOR, DU_TOP, DU_READ, DU_MAX_STALE };

static const struct output_column raw_columns[] = {
    {"BYTES", "bytes"},
    {"KEYS", "keys"},
    {"LEASES", "leases"},
    {"DEPTH", "depth"},
    {"PREFIX", "prefix"},
    {"PREFIX_B64", "prefix_b64"},
    {"PREFIX_HEX", "prefix_hex"},
    {0},
};

static const struct output_column text_columns[] = {
    {"SIZE", "size"},
    {"KEYS", "keys"},
    {"LEASES", "leases"},
    {"PREFIX", "prefix"},
    {0},
};

struct du {
	struct level_query query;
	enum output_encoding encoding;
	struct output_table table;
	uint64_t top;	 /* 0: print each level when it arrives */
	uint64_t levels; /* number of levels so far, without the total */
	/* The largest levels so far, in descending order. */
	struct ranked {
		uint64_t bytes;
		json_t *record;
	} ranked[TOP_MAX];
	size_t count;
};

static json_t *
make_record(const struct du *du, const struct level *l)
{
	char name[LEVEL_TEXT_MAX], size[FORMAT_UNITS_MAX];
	json_t *j = json_pack("{s:I, s:I, s:I, s:i}", "bytes",
	    (json_int_t)l->bytes, "keys", (json_int_t)l->keys, "leases",
	    (json_int_t)l->leases, "depth", (int)l->depth);

	if (du->table.format == OUTPUT_TEXT) {
		level_text(l, name);
		(void)json_object_set_new(j, "prefix", json_string(name));
		(void)json_object_set_new(
		    j, "size", json_string(format_size(l->bytes, size)));
	} else if (l->name.p == NULL) {
		(void)json_object_set_new(j, "prefix", json_null());
	} else {
		(void)output_set_bytes(j, "prefix", l->name, du->encoding);
	}
	return j;
}

static bool
needs_no_escapes(struct mp_span s)
{
	for (size_t i = 0; i < s.len; i++)
		if (s.p[i] < 0x20 || s.p[i] >= 0x7f || s.p[i] == '"' ||
		    s.p[i] == '\\')
			return false;
	return s.p != NULL;
}

/* Print a level.  jansson would need most of the time for millions of them. */
static void
print_level(struct du *du, const struct level *l)
{
	char line[128 + WIRE_KEY_LEN_MAX];
	int len;

	if (du->table.format != OUTPUT_JSON || du->encoding != OUTPUT_AUTO ||
	    !needs_no_escapes(l->name)) {
		output_record(&du->table, make_record(du, l));
		return;
	}
	len = snprintf(line, sizeof(line),
	    "{\"bytes\":%llu,\"keys\":%llu,\"leases\":%llu,\"depth\":%u,"
	    "\"prefix\":\"%.*s\"}\n",
	    (unsigned long long)l->bytes, (unsigned long long)l->keys,
	    (unsigned long long)l->leases, l->depth, (int)l->name.len,
	    (const char *)l->name.p);
	output_bytes(line, (size_t)len);
}

/* Keep a level if it is among the largest.  Equal ones stay in key order. */
static void
rank_level(struct du *du, const struct level *l)
{
	size_t at = du->count;

	while (at > 0 && du->ranked[at - 1].bytes < l->bytes)
		at--;
	if (at == du->top)
		return;
	if (du->count == du->top)
		json_decref(du->ranked[--du->count].record);
	memmove(du->ranked + at + 1, du->ranked + at,
	    (du->count++ - at) * sizeof(du->ranked[0]));
	du->ranked[at] = (struct ranked){l->bytes, make_record(du, l)};
}

static bool
take_level_cb(const struct level *l, void *ctx)
{
	struct du *du = ctx;

	du->levels += l->depth > 0;
	if (du->top > 0 && l->depth > 0) {
		rank_level(du, l);
		return true;
	}
	for (size_t i = 0; i < du->count; i++)
		output_record(&du->table, json_incref(du->ranked[i].record));
	print_level(du, l);
	return output_ok();
}

static int
parse_du_option(struct cli *cli, int option, struct du *du)
{
	uint64_t n;

	switch (option) {
	case DU_DEPTH:
		if (units_u64(optarg, &n) < 0 || n > WIRE_DEPTH_MAX)
			return cli_usage(cli,
			    "--depth must be a number from 0 to %u, not '%s'",
			    WIRE_DEPTH_MAX, optarg);
		du->query.depth = (unsigned)n;
		break;
	case DU_SEPARATOR:
		if (optarg[0] == '\0' ||
		    strlen(optarg) > WIRE_SEPARATOR_LEN_MAX)
			return cli_usage(cli,
			    "--separator must have 1 to %u bytes",
			    WIRE_SEPARATOR_LEN_MAX);
		du->query.separator = optarg;
		break;
	case DU_TOP:
		if (units_u64(optarg, &du->top) < 0 || du->top > TOP_MAX)
			return cli_usage(cli,
			    "--top must be a number from 0 to %u, not '%s'",
			    TOP_MAX, optarg);
		break;
	case DU_READ:
		return cli_set_read_mode(cli, &du->query.read, optarg);
	case DU_MAX_STALE:
		return cli_set_max_stale(cli, &du->query.read, optarg);
	default:
		break;
	}
	return -1;
}

static int
print_levels(struct cli *cli, struct du *du)
{
	const bool has_top = du->top != TOP_UNSET;
	struct wire_error e;

	du->encoding = cli->encoding;
	output_read_ahead();
	output_begin(&du->table, cli->format, raw_columns);
	if (du->table.format == OUTPUT_TEXT) {
		du->table.columns = text_columns;
		du->table.line_width = fit_width();
	}
	if (!has_top)
		du->top = du->table.format == OUTPUT_TEXT ? TOP_TEXT : 0;
	(void)count_levels(cli, &du->query, take_level_cb, du, &e);
	output_end(&du->table);
	for (size_t i = 0; i < du->count; i++)
		json_decref(du->ranked[i].record);
	if (e.status != WIRE_OK)
		return cli_error(cli, &e);
	if (!has_top && du->top > 0 && du->levels > du->top && output_flush())
		output_message("these are the %u largest of %llu levels; "
			       "--top 0 shows all",
		    TOP_TEXT, (unsigned long long)du->levels);
	return 0;
}

int
cmd_du(struct cli *cli, int argc, char **argv)
{
	struct du du = {.query = {.prefix = "", .separator = "/", .depth = 1},
	    .top = TOP_UNSET};
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_du_option(cli, option, &du);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind > 1)
		return cli_usage(cli, "'du' takes at most one prefix");
	if (argc - optind == 1)
		du.query.prefix = argv[optind];
	status = cli_check_read(cli, &du.query.read);
	return status >= 0 ? status : print_levels(cli, &du);
}
