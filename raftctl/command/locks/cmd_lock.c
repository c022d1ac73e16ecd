/*
 * cmd_lock.c - lock: run a command while holding a lock.
 */
#include <arpa/inet.h>
#include <getopt.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/cli/hidden_options.h"
#include "raftctl/command/locks/commands.h"
#include "raftctl/command/locks/lock_options.h"
#include "raftctl/lib/base/text/units.h"

#define SHARED_OR_SLOTS "-s cannot be combined with --slots"

const struct program_option cmd_lock_options[] = {
    {"nonblock", 'n', NULL, "exit with status 1 at once if the lock is taken"},
    {"wait", 'w', "TIME", "exit with status 124 if not acquired within TIME"},
    {"conflict-exit-code", 'E', "STATUS",
	"exit with STATUS if the lock is not acquired"},
    {"close", 0, NULL, "unlock without waiting for COMMAND's children"},
    {"shared", 's', NULL, "share the lock with other clients that use -s"},
    {"slots", 0, "N", "allow up to N holders at a time"},
    {"ttl", 0, "TIME", "time to live of the lock's lease; default 10s"},
    {"grace", 0, "TIME", "give COMMAND this long to exit after SIGTERM"},
    {"list", 0, NULL, "list locks, holders and the number of waiters"},
    {0},
};
enum {
	NONBLOCK,
	WAIT,
	CONFLICT_EXIT_CODE,
	CLOSE,
	SHARED,
	SLOTS,
	TTL,
	GRACE,
	LIST
};

static const struct output_column columns[] = {
    {"NAME", "name"},
    {"NAME_B64", "name_b64"},
    {"TOKEN", "token"},
    {"HOLDER", "holder"},
    {"HOST", "host"},
    {"PID", "pid"},
    {"AGE_MS", "age_ms"},
    {"TTL_MS", "ttl_ms"},
    {"WAITERS", "waiters"},
    {"NAME_HEX", "name_hex"},
    {0},
};

/* Read a page of locks.  Return false if the response is malformed. */
static bool
read_locks(struct mp_span raw, bool *more, struct mp_cur *rows, uint32_t *count)
{
	struct mp_cur c = mp_cur_span(raw);
	struct mp_map m;

	return mp_read_mapping(&c, &m) == 0 &&
	       mp_get_bool(&m, "more", more) == 0 &&
	       mp_get(&m, "locks", rows) == 0 &&
	       mp_read_array(rows, count) == 0;
}

/*
 * Request the page after the holder `token` of the lock `after`.  Set *splits
 * only when a lock needs several pages, because two pages can show its holders
 * at different times.
 */
static enum wire_status
request_locks(struct cli *cli, const char *prefix, const struct mp_buf *after,
    uint64_t token, bool *splits, struct client_answer *a)
{
	struct mp_buf b;
	enum wire_status st;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, prefix, strlen(prefix));
	mp_put_map(&b, (after->len > 0) + *splits);
	if (*splits)
		mp_put_kv_u64(&b, "from_token", token + 1);
	if (after->len > 0)
		mp_put_kv_bin(&b, "after", after->data, after->len);
	cli_restart_timeout(cli);
	st = cli_try_call(cli, "lock.list", &b, CLIENT_READ, UINT32_MAX, a);
	mp_buf_release(&b);
	if (st == WIRE_TOO_LARGE && !*splits) {
		*splits = true;
		mp_buf_release(&a->result);
		return request_locks(cli, prefix, after, token, splits, a);
	}
	if (st != WIRE_OK)
		cli_error(cli, &a->error);
	return st;
}

static int
list_locks(struct cli *cli, const char *prefix)
{
	struct output_table t;
	struct client_answer a;
	struct mp_buf after;
	struct mp_span row, name;
	struct mp_cur rows, one;
	struct mp_map m;
	uint32_t count;
	uint64_t token = 0;
	bool more = true, splits = false;
	int status = 0;

	mp_buf_init(&after);
	output_read_ahead();
	output_begin(&t, cli->format, columns);
	while (more && status == 0 && output_ok()) {
		if (request_locks(cli, prefix, &after, token, &splits, &a) !=
		    WIRE_OK)
			status = wire_status_info(a.status)->exit;
		else if (!read_locks(mp_span(a.result.data, a.result.len),
			     &more, &rows, &count))
			status = cli_fail(cli, WIRE_PROTOCOL_ERROR,
			    "the response contains no list of locks");
		while (status == 0 && count-- > 0 &&
		       mp_read_raw(&rows, &row) == 0) {
			one = mp_cur_span(row);
			if (mp_read_mapping(&one, &m) == 0 &&
			    mp_get_bytes(&m, "name", &name, SIZE_MAX) == 0) {
				mp_buf_reset(&after);
				mp_put_raw(&after, name.p, name.len);
				(void)mp_get_u64(&m, "token", &token);
			}
			cli_add_record(cli, &t, row);
		}
		mp_buf_release(&a.result);
	}
	output_end(&t);
	mp_buf_release(&after);
	return status;
}

static int
parse_lock_option(
    struct cli *cli, int option, struct lock_options *o, bool *has_list)
{
	switch (option) {
	case SHARED:
		if (o->slots > 1)
			return cli_usage(cli, SHARED_OR_SLOTS);
		o->slots = 0;
		return -1;
	case SLOTS:
		if (o->slots == 0)
			return cli_usage(cli, SHARED_OR_SLOTS);
		if (units_u64(optarg, &o->slots) < 0 || o->slots == 0 ||
		    o->slots >= UINT32_MAX)
			return cli_usage(cli,
			    "--slots must be a positive number, not '%s'",
			    optarg);
		return -1;
	case LIST:
		*has_list = true;
		return -1;
	default:
		return lock_parse_option(cli, cmd_lock_options[option].name, o);
	}
}

/*
 * Return true if the name of a lock begins with an unmistakable address.  Other
 * host names do not count, because "job:42" is an ordinary name.
 */
static bool
is_address(const char *name)
{
	char host[INET6_ADDRSTRLEN], port[2];
	struct in6_addr ip;
	struct stat st;

	if (strncmp(name, "unix:", 5) == 0)
		return true;
	if (name[0] == '/')
		return stat(name, &st) == 0 && S_ISSOCK(st.st_mode);
	if (sscanf(name, "[%45[^]]]:%1[0-9]", host, port) == 2)
		return inet_pton(AF_INET6, host, &ip) == 1;
	return sscanf(name, "%45[^:]:%1[0-9]", host, port) == 2 &&
	       (strcmp(host, "localhost") == 0 ||
		   inet_pton(AF_INET, host, &ip) == 1);
}

/* Return true if a person has probably tried to list the locks. */
static bool
looks_like_listing(const struct lock_options *o)
{
	return o->command == NULL &&
	       (strcmp(o->name, "ls") == 0 || strcmp(o->name, "list") == 0) &&
	       isatty(STDOUT_FILENO) && isatty(STDERR_FILENO);
}

int
cmd_lock(struct cli *cli, int argc, char **argv)
{
	struct lock_options o = lock_defaults;
	bool has_list = false;
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_lock_option(cli, option, &o, &has_list);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (has_list && argc - optind > 1)
		return cli_usage(cli, "--list takes at most one prefix%s",
		    hidden_explain(cli));
	/* The user may have meant an address, as in `--list -s ADDR`. */
	if (has_list && cli->hiding != NULL && optind < argc)
		cli_warn(cli, "the operand of --list is a prefix of names%s",
		    hidden_explain(cli));
	if (has_list)
		return list_locks(cli, optind < argc ? argv[optind] : "");
	if (optind == argc)
		return cli_usage(cli, "no lock name given");
	o.name = argv[optind];
	status = cli_read_command(cli, argc, argv, optind + 1, &o.command);
	if (status < 0)
		status = lock_check_options(cli, &o);
	if (status >= 0)
		return status;
	if (cli->hiding == &cmd_lock_options[SHARED] && is_address(o.name))
		cli_warn(cli, "'%.100s' is used as the name of the lock%s",
		    o.name, hidden_explain(cli));
	if (looks_like_listing(&o))
		cli_warn(cli,
		    "taking the lock '%s' until Ctrl-C; to list the locks, run "
		    "'raftctl lock --list'",
		    o.name);
	return run_with_lock(cli, &o);
}
