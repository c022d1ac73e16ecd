/*
 * group_keep.c - group keep: print or change the retention limits of a stream
 * group.
 */
#include "raftctl/command/members/groups/group_commands.h"
#include "raftctl/lib/base/text/format_units.h"

static const struct output_column columns[] = {
    {"GROUP", "group"},
    {"KEEP", "keep"},
    {"KEEP_SIZE", "keep_size"},
    {0},
};

struct limits {
	uint64_t ms, bytes; /* 0: no limit */
	uint64_t total_bytes;
	uint64_t exempt_bytes; /* of the topics that the size limit ignores */
};

static const struct unit times[] = {
    {"d", 86400000}, {"h", 3600000}, {"m", 60000}, {"s", 1000}, {"ms", 1}};
static const struct unit sizes[] = {{"T", 1ull << 40}, {"G", 1 << 30},
    {"M", 1 << 20}, {"K", 1 << 10}, {"B", 1}};

static int
fail_request(struct cli *cli, const char *group, const struct wire_error *e)
{
	if (e->status != WIRE_METHOD)
		return cli_error(cli, e);
	return cli_fail(cli, WIRE_METHOD,
	    "group '%s' is not a stream group: only stream groups have "
	    "retention limits",
	    group);
}

/* Call a method of the group.  Return a negative number, or the exit status. */
static int
call_group(struct cli *cli, const char *group, const char *method,
    const struct mp_buf *params, unsigned flags, struct client_answer *a)
{
	struct cli in = placement_select_group(cli, group);

	(void)cli_try_call(&in, method, params, flags, UINT32_MAX, a);
	client_sync_close(in.sync);
	return a->status == WIRE_OK ? -1 : fail_request(cli, group, &a->error);
}

static int
read_limits(struct cli *cli, const char *group, struct limits *l)
{
	struct client_answer a;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;
	int status;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, "\xff", 1); /* an unusual prefix, to list no topic */
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "hidden", 1); /* also report sizes */
	mp_put_kv_u64(&b, "limit", 1);
	status = call_group(cli, group, "stream.topics", &b, CLIENT_READ, &a);
	c = mp_cur(a.result.data, a.result.len);
	if (status < 0 &&
	    (mp_read_mapping(&c, &m) < 0 ||
		mp_opt_u64(&m, "retention_ms", &l->ms) < 0 ||
		mp_opt_u64(&m, "bytes", &l->total_bytes) < 0 ||
		mp_opt_u64(&m, "exempt_bytes", &l->exempt_bytes) < 0 ||
		mp_opt_u64(&m, "retention_bytes", &l->bytes) < 0))
		status = cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "malformed response to 'stream.topics'");
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return status;
}

int
group_set_keep(struct cli *cli, const char *group, uint64_t ms, uint64_t bytes)
{
	struct client_answer a;
	struct mp_buf b;
	int status;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, (ms != 0) + (uint32_t)(bytes != 0));
	if (ms != 0)
		mp_put_kv_u64(&b, "retention_ms", ms);
	if (bytes != 0)
		mp_put_kv_u64(&b, "retention_bytes", bytes);
	status = call_group(cli, group, "stream.keep", &b, CLIENT_SESSION, &a);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return status;
}

static json_t *
limit_json(uint64_t limit)
{
	return limit == 0 ? json_null() : json_integer((json_int_t)limit);
}

/* Return a limit in the form of an option argument, such as "7d". */
static json_t *
limit_text(uint64_t limit, const struct unit *u, const char *unlimited)
{
	char text[FORMAT_UNITS_MAX];

	return json_string(
	    limit == 0 ? unlimited : format_exact(limit, u, text));
}

static void
print_limits(struct cli *cli, const char *name, const struct limits *l)
{
	cli_print_record(cli,
	    json_pack("{s:s, s:o, s:o, s:o, s:o}", "group", name, "keep",
		limit_text(l->ms, times, "forever"), "keep_size",
		limit_text(l->bytes, sizes, "all"), "retention_ms",
		limit_json(l->ms), "retention_bytes", limit_json(l->bytes)),
	    columns);
}

/*
 * Set *l to the limits after this command.  stream.keep replaces both limits,
 * so read the limits that the user has not named.
 */
static int
merge_limits(struct cli *cli, const struct group_args *a, struct limits *l)
{
	int status = read_limits(cli, a->operand[0], l);

	if (status < 0 && a->keep_bytes != 0 && !a->force &&
	    l->exempt_bytes != 0 && l->exempt_bytes == l->total_bytes)
		return cli_fail(cli, WIRE_CONDITION,
		    "--keep-size would limit no record of group '%s', which "
		    "has only Kafka topics or permanent topics: use 'raftctl "
		    "topic set --keep-size', or --force for future topics",
		    a->operand[0]);
	if (a->has_keep_ms)
		l->ms = a->keep_ms;
	if (a->has_keep_bytes)
		l->bytes = a->keep_bytes;
	return status;
}

/* Print the current limits, or the limits that a dry run would set. */
static int
report_limits(struct cli *cli, const struct group_args *a)
{
	struct placed_group *g = NULL;
	struct limits l = {.ms = 0};
	struct placement p;
	int status = placement_load_group(cli, a->operand[0], &p, &g);

	if (status < 0)
		status = merge_limits(cli, a, &l);
	if (status < 0 && !a->has_keep_ms && !a->has_keep_bytes)
		print_limits(cli, g->record.name, &l);
	else if (status < 0)
		cli_print_record(cli,
		    json_pack("{s:s, s:s, s:o, s:o}", "step", "keep", "group",
			g->record.name, "retention_ms", limit_json(l.ms),
			"retention_bytes", limit_json(l.bytes)),
		    NULL);
	placement_release(&p);
	return status < 0 ? 0 : status;
}

/* Name the limit that the command has left in force. */
static void
note_other_limit(const struct group_args *a, const struct limits *l)
{
	const char *option = a->has_keep_ms ? "--keep-size" : "--keep";
	const char *unlimited = a->has_keep_ms ? "all" : "forever";
	uint64_t limit = a->has_keep_ms ? l->bytes : l->ms;
	json_t *text;

	if (limit == 0 || (a->has_keep_ms && a->has_keep_bytes))
		return;
	text = limit_text(limit, a->has_keep_ms ? sizes : times, unlimited);
	fprintf(stderr,
	    "raftctl: group '%s' still deletes records because of %s %s: to "
	    "remove this limit, add '%s %s'\n",
	    a->operand[0], option, text != NULL ? json_string_value(text) : "",
	    option, unlimited);
	json_decref(text);
}

int
group_keep(struct cli *cli, const struct group_args *a)
{
	struct limits l = {.ms = 0};
	int status;

	if (a->operands != 1)
		return cli_usage(cli, "'group keep' takes one GROUP");
	if (a->dry_run || (!a->has_keep_ms && !a->has_keep_bytes))
		return report_limits(cli, a);
	status = merge_limits(cli, a, &l);
	if (status < 0)
		status = group_set_keep(cli, a->operand[0], l.ms, l.bytes);
	if (status < 0)
		note_other_limit(a, &l);
	if (status < 0 && l.exempt_bytes != 0)
		fprintf(stderr,
		    "raftctl: the limits of group '%s' do not apply to its "
		    "Kafka topics and permanent topics: use 'raftctl topic "
		    "set' for them\n",
		    a->operand[0]);
	return status < 0 ? 0 : status;
}
