/*
 * cmd_elect.c - elect: run a command as the leader, or observe the leader.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/locks/commands.h"
#include "raftctl/command/locks/lock_options.h"
#include "raftctl/command/locks/observe_check.h"
#include "raftctl/lib/base/text/units.h"

/*
 * Longest time that one request waits for a leader change.  It is shorter than
 * the timeout after which the client abandons a silent server.
 */
#define OBSERVE_MS 700

const struct program_option cmd_elect_options[] = {
    {"nonblock", 'n', NULL, "exit with status 1 if NAME already has a leader"},
    {"wait", 'w', "TIME", "exit with status 124 if not elected within TIME"},
    {"conflict-exit-code", 'E', "STATUS", "exit with STATUS if not elected"},
    {"close", 0, NULL, "resign without waiting for COMMAND's children"},
    {"ttl", 0, "TIME", "time to live of the leader's lease; default 10s"},
    {"grace", 0, "TIME", "give COMMAND this long to exit after SIGTERM"},
    {"observe", 0, NULL, "print the current leader and each leader change"},
    {"since", 0, "CHANGE", "with --observe, resume after this change number"},
    {0},
};
enum { NONBLOCK, WAIT, CONFLICT_EXIT_CODE, CLOSE, TTL, GRACE, OBSERVE, SINCE };

/*
 * Request the current leader of the election `name`.  If has_since is true,
 * wait instead for leader changes that come after change number `since`.
 */
static enum wire_status
request_leaders(struct cli *cli, const char *name, bool has_since,
    uint64_t since, struct client_answer *a)
{
	enum wire_status st;
	struct mp_buf b;

	cli_restart_timeout(cli);
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, name, strlen(name));
	mp_put_map(&b, 1u + has_since);
	mp_put_kv_u64(&b, "wait", has_since ? OBSERVE_MS : 0);
	if (has_since)
		mp_put_kv_u64(&b, "since", since);
	st = cli_try_call(cli, "lock.wait", &b, CLIENT_READ | CLIENT_IN_CLUSTER,
	    UINT32_MAX, a);
	mp_buf_release(&b);
	return st;
}

/*
 * Print the leader as a JSON object that always has the same keys.  `j` is NULL
 * if there is no leader.
 */
static void
print_leader(struct cli *cli, const char *name, json_t *j, uint64_t changed)
{
	static const char *const keys[] = {"token", "lease", "ttl_ms",
	    "remaining_ms", "host", "pid", "slots", "age_ms", "waiters"};
	static const char *const holder[][2] = {{"holder", "value"},
	    {"holder_b64", "value_b64"}, {"holder_hex", "value_hex"}};
	static const struct output_column elected[] = {{"VALUE", "value"},
	    {"VALUE_B64", "value_b64"}, {"VALUE_HEX", "value_hex"},
	    {"TOKEN", "token"}, {"HOST", "host"}, {0}};
	json_t *value;
	size_t i;

	if (j == NULL) {
		j = json_object();
		(void)output_set_bytes(
		    j, "name", mp_span(name, strlen(name)), cli->encoding);
		for (i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
			(void)json_object_set_new(j, keys[i], json_null());
		(void)json_object_set_new(j, "holder", json_null());
	}
	for (i = 0; i < 3; i++)
		if ((value = json_object_get(j, holder[i][0])) != NULL)
			(void)json_object_set(j, holder[i][1], value);
	(void)json_object_set_new(
	    j, "changed", json_integer((json_int_t)changed));
	cli_print_record(cli, j, elected);
	(void)output_flush();
}

/*
 * Print the leaders in a response.  If has_since is true, the response contains
 * leader changes.  Otherwise, it contains the current leader.  Return false if
 * the response is malformed.  Exception: if the current leader's record is the
 * only malformed part, print nothing and return true.
 */
static bool
print_leaders(struct cli *cli, const char *name, bool has_since,
    uint64_t *since, struct mp_span answer)
{
	struct mp_cur c = mp_cur_span(answer), rows, one;
	struct mp_span row;
	uint64_t changed, token;
	struct mp_map m, turn;
	uint32_t count;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "changed", &changed) < 0 ||
	    mp_get_u64(&m, "since", since) < 0 ||
	    mp_get(&m, has_since ? "turns" : "holders", &rows) < 0 ||
	    mp_read_array(&rows, &count) < 0)
		return false;
	if (!has_since) {
		if (count == 0)
			print_leader(cli, name, NULL, *since);
		else if (mp_read_raw(&rows, &row) == 0)
			print_leader(
			    cli, name, cli_record_json(cli, row), changed);
		return true;
	}
	for (; count > 0 && output_ok(); count--) {
		if (mp_read_raw(&rows, &row) < 0)
			return false;
		one = mp_cur_span(row);
		if (mp_read_mapping(&one, &turn) < 0 ||
		    mp_get_u64(&turn, "changed", &changed) < 0 ||
		    mp_get_u64(&turn, "token", &token) < 0)
			return false;
		print_leader(cli, name,
		    token == 0 ? NULL : cli_record_json(cli, row), changed);
	}
	return true;
}

/* Print the leader and all changes until standard output is closed. */
static int
observe_leaders(
    struct cli *cli, const char *name, bool has_since, uint64_t since)
{
	struct observe_check check = {
	    .cli = cli, .name = name, .is_due = has_since};
	struct client_answer a;
	char cluster[CLIENT_CLUSTER_LEN_MAX + 1] = "";
	bool begun = false, outage_reported = false, has_moved = false;
	int status = -1;

	while (status < 0 && output_is_read()) {
		if (request_leaders(cli, name, has_since, since, &a) !=
		    WIRE_OK) {
			if (!begun ||
			    !cli_should_retry(cli, a.status, &outage_reported))
				return cli_error(cli, &a.error);
			mp_buf_release(&a.result);
			continue;
		}
		begun = true;
		outage_reported = false;
		if (!print_leaders(cli, name, has_since, &since,
			mp_span(a.result.data, a.result.len)))
			status = cli_fail(cli, WIRE_PROTOCOL_ERROR,
			    "the response does not contain the leaders");
		has_since = true;
		has_moved |= client_clusters_differ(cluster, a.cluster);
		memcpy(cluster, a.cluster, sizeof(cluster));
		mp_buf_release(&a.result);
		if (status < 0)
			status = observe_check_since(&check, since);
		/* Another cluster may have had its last change before ours. */
		if (has_moved && !check.is_due)
			has_since = has_moved = false;
	}
	return status < 0 ? 0 : status;
}

struct observe_args {
	bool observe;	/* --observe */
	bool has_since; /* --since */
	uint64_t since;
};

static int
parse_elect_option(struct cli *cli, int option, struct lock_options *o,
    struct observe_args *view)
{
	if (option == OBSERVE) {
		view->observe = true;
		return -1;
	}
	if (option != SINCE)
		return lock_parse_option(
		    cli, cmd_elect_options[option].name, o);
	view->has_since = true;
	if (units_u64(optarg, &view->since) == 0)
		return -1;
	return cli_usage(cli,
	    "--since must be a number that --observe printed, not '%s'",
	    optarg);
}

int
cmd_elect(struct cli *cli, int argc, char **argv)
{
	struct lock_options o = lock_defaults;
	struct observe_args view = {.observe = false};
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		status = parse_elect_option(cli, option, &o, &view);
		if (status >= 0)
			return status;
	}
	if (option == CLI_EXIT)
		return cli->status;
	if (view.has_since && !view.observe)
		return cli_usage(cli, "--since requires --observe");
	if (argc - optind < (view.observe ? 1 : 2))
		return cli_usage(cli, view.observe
					  ? "'elect --observe' takes a name"
					  : "'elect' takes a name and a value");
	o.name = argv[optind];
	if (view.observe && argc - optind > 1)
		return cli_usage(cli, "'elect --observe' takes only a name");
	if (view.observe)
		return observe_leaders(cli, o.name, view.has_since, view.since);
	o.holder = argv[optind + 1];
	if (strlen(o.holder) > 1024)
		return cli_usage(cli, "VALUE must be at most 1024 bytes long");
	status = cli_read_command(cli, argc, argv, optind + 2, &o.command);
	if (status < 0)
		status = lock_check_options(cli, &o);
	return status < 0 ? run_with_lock(cli, &o) : status;
}
