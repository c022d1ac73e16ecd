/*
 * snaptool.c - the program raftsnap: options and the table of commands.
 */
#include "raftsnap/snaptool.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/command_table.h"
#include "raftctl/lib/program/options.h"
#include "raftctl/lib/program/output/flush_output.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/program/version.h"
#include "raftctl/lib/records/registry.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/bucket/s3_upload.h"
#include "raftsnap/ignored_options.h"
#include "raftsnap/import.h"
#include "raftsnap/restore/load.h"
#include "raftsnap/restore/restore.h"
#include "raftsnap/save/save.h"
#include "raftsnap/snapshot_commands.h"
#include "raftsnap/state/earlier_state.h"
#include "raftsnap/state/json.h"
#include "raftsnap/verify.h"

#define TIMEOUT_MS 10000

static const struct command {
	COMMAND_TEXTS;
	int (*run)(int argc, char **argv);
} commands[] = {
    {"save", "[FILE|-] FILE|-", "back up a cluster, or verify and copy a file",
	snapcmd_save},
    {"verify", "FILE|-", "check that a file is whole and can be restored",
	snapcmd_verify},
    {"info", "FILE|-", "verify and describe a snapshot", snapcmd_info},
    {"ls", "FILE|- [PREFIX]", "list the keys", snapcmd_ls},
    {"cat", "FILE|- KEY", "print the value of a key", snapcmd_cat},
    {"export", "FILE|-", "print the records as JSON lines", snapcmd_export},
    {"import", "LINES|- FILE|-", "create a snapshot from JSON lines",
	snapcmd_import},
    {"diff", "FILE|- FILE|-", "compare two snapshots", snapcmd_diff},
    {"restore", "-m ID=ADDR ... FILE|- DIR", "create a cluster from a snapshot",
	snapcmd_restore},
    {"load", "--topic T|-g G FILE|-", "restore topics into a running cluster",
	snapcmd_load},
    {0},
};

/* ---- options ----------------------------------------------------------- */

static const struct program_option options[] = {
    {"endpoints", 's', "ADDR,...",
	"read from one of these servers instead of FILE"},
    {"dir", 'd', "DIR", "read from this data directory instead of FILE"},
    {"group", 'g', "GROUP", "select one Raft group by name or number"},
    {"all", 'a', NULL, "with save: all groups, even if RAFT_GROUP is set"},
    {"streams", 0, NULL, "the same as --all"},
    {"no-streams", 0, NULL, "with save: leave out the stream groups"},
    {"partial", 0, NULL, "with verify or restore: accept missing groups"},
    {"at", 0, "MOMENT", "with --dir: read the state as it was at MOMENT"},
    {"newest", 0, NULL, "use the newest existing snapshot, without the log"},
    {"timeout", 't', "TIME", "timeout for each server response; default 10s"},
    {"part-size", 0, "SIZE", "upload to a bucket in parts of this size"},
    {"member", 'm', "ID=ADDR,...",
	"with restore: the members of the new cluster"},
    {"id", 'n', "ID", "with restore: create only this member's directory"},
    {"cluster", 0, "NAME", "with restore: derive the new cluster ID from NAME"},
    {"start", 0, "MOMENT", "with restore: treat MOMENT as the current time"},
    {"advance", 0, "N", "with restore: raise the revision by N"},
    {"skip-offsets", 0, NULL, "with restore: leave a gap (the default)"},
    {"reuse-offsets", 0, NULL, "with restore or load: leave no gap"},
    {"topic", 0, "TOPIC", "with load: restore only this topic"},
    {"as", 0, "NAME", "with load: give the topic this name"},
    {"into", 0, "GROUP", "with load: restore into this stream group"},
    {"secrets", 0, NULL, "with export or ls: print the users' secrets, too"},
    {"skip-leased", 0, NULL, "with import: skip keys that had a lease"},
    {"permanent", 0, NULL, "with import: store leased keys without expiry"},
    {"json", 'j', NULL, "with info, ls or load: print JSON"},
    {"zero", '0', NULL, "with ls: end each key with NUL instead of newline"},
    {"progress", 0, "HOW", "progress format: text (default), json or none"},
    {"help", 'h', NULL, "print this help and exit"},
    {"version", 'V', NULL, "print the version and exit"},
    {0},
};
enum {
	ENDPOINTS,
	DIR,
	GROUP,
	ALL,
	STREAMS,
	NO_STREAMS,
	PARTIAL,
	AT,
	NEWEST,
	TIMEOUT,
	PART_SIZE,
	MEMBER,
	ID,
	CLUSTER,
	START,
	ADVANCE,
	SKIP_OFFSETS,
	REUSE_OFFSETS,
	TOPIC,
	AS,
	INTO,
	SECRETS,
	SKIP_LEASED,
	PERMANENT,
	JSON,
	ZERO,
	PROGRESS,
	HELP,
	VERSION
};

static const struct command_hint hints[] = {
    {"create backup snapshot take new", "did you mean 'save'?"},
    {"status stat stats inspect describe show", "did you mean 'info'?"},
    {"check fsck validate test", "did you mean 'verify'?"},
    {"list keys", "did you mean 'ls'?"},
    {"get read", "did you mean 'cat'?"},
    {"dump", "did you mean 'export'?"},
    {"compare cmp", "did you mean 'diff'?"},
    {"recover", "did you mean 'restore' or 'raftctl recover'?"},
    {0},
};

static const struct program program = {.name = "raftsnap",
    .usage = "raftsnap [OPTIONS] COMMAND OPERAND ...",
    .tables = {{commands, sizeof(*commands)}},
    .options = options,
    .hints = hints,
    .notes =
	"FILE can be s3://BUCKET/KEY; '-' is standard input or output.\n"
	"MOMENT is a time, or an age such as 10m.\n"
	"With --at, it can also be rev:N, index:N or before:KEY.\n"
	"If no source is given, 'save' reads from the servers in "
	"$RAFT_ENDPOINTS.\n"
	"With 'load', --endpoints names the cluster that gets the topics.\n"
	"By default, 'restore' derives the revision from the current time.\n"};

static int
print_help(const char *command)
{
	if (command != NULL && program_find_command(&program, command) == NULL)
		return program_fail_unknown(&program, command);
	program_print_help(&program, command, NULL);
	return TOOL_OK;
}

static int
bad_value(const char *name, const char *value)
{
	fprintf(
	    stderr, "raftsnap: invalid value for --%s: '%s'\n", name, value);
	return TOOL_USAGE;
}

static int
add_member(const char *arg)
{
	unsigned n = 0;

	while (snaptool.member[n] != NULL)
		n++;
	if (n == TOOL_MEMBERS_MAX) {
		fprintf(stderr, "raftsnap: too many members, limit %d\n",
		    TOOL_MEMBERS_MAX);
		return TOOL_USAGE;
	}
	snaptool.member[n] = arg;
	return -1;
}

static int
read_moment(
    const char *name, const char *examples, const char *arg, struct moment *m)
{
	int error = earlier_state_parse(arg, wall_ms(), m);

	if (error == 0)
		return -1;
	if (error == -ERANGE)
		fprintf(stderr, "raftsnap: --%s: '%s' is in the future\n", name,
		    arg);
	else
		fprintf(stderr,
		    "raftsnap: --%s: invalid moment '%s': expected a value "
		    "such as %s\n",
		    name, arg, examples);
	return TOOL_USAGE;
}

static int
read_start(const char *arg)
{
	struct moment m;
	int status =
	    read_moment("start", "10m or 2026-12-20T07:00:00Z", arg, &m);

	if (status >= 0)
		return status;
	snaptool.start_ms = m.n;
	return m.kind == MOMENT_TIME && m.n > 0 ? -1 : bad_value("start", arg);
}

static int
read_part_size(const char *arg)
{
	if (units_size(arg, &snaptool.part_len) == 0 &&
	    snaptool.part_len >= S3_PART_LEN_MIN &&
	    snaptool.part_len <= S3_PART_LEN_MAX)
		return -1;
	fprintf(stderr,
	    "raftsnap: invalid value for --part-size: '%s': expected 5M to "
	    "5G\n",
	    arg);
	return TOOL_USAGE;
}

/* Process an option whose value must be checked. */
static int
check_option(int i)
{
	uint64_t id;

	switch (i) {
	case MEMBER:
		return add_member(optarg);
	case GROUP:
		snaptool.group = registry_group_text(optarg);
		return registry_is_name(optarg) ||
			       (units_u64(optarg, &id) == 0 && id > 0 &&
				   id <= UINT32_MAX)
			   ? -1
			   : bad_value("group", optarg);
	case ADVANCE:
		return units_u64(optarg, &snaptool.advance) < 0 ||
			       snaptool.advance == ADVANCE_BY_TIME
			   ? bad_value("advance", optarg)
			   : -1;
	case AT:
		return read_moment("at", "10m, 2026-12-20T07:00:00Z or rev:5",
		    optarg, &snaptool.at);
	case START:
		return read_start(optarg);
	case TIMEOUT:
		return units_duration_ms(optarg, &snaptool.timeout_ms) < 0 ||
			       snaptool.timeout_ms == 0 ||
			       snaptool.timeout_ms > INT32_MAX
			   ? bad_value("timeout", optarg)
			   : -1;
	case PART_SIZE:
		return read_part_size(optarg);
	case PROGRESS:
		return meter_init(optarg) < 0 ? bad_value("progress", optarg)
					      : -1;
	default: /* VERSION */
		printf("raftsnap %s\n", raftkit_version);
		return TOOL_OK;
	}
}

/*
 * Process an option.  Return an exit status, or -1 if the program should
 * continue.
 */
static int
take_option(int i)
{
	switch (i) {
	case DIR:
		snaptool.dir = optarg;
		break;
	case ENDPOINTS:
		snaptool.server = optarg;
		break;
	case ALL:
		snaptool.all = true;
		break;
	case STREAMS:
		snaptool.all = snaptool.streams = true;
		break;
	case NO_STREAMS:
		snaptool.all = snaptool.no_streams = true;
		break;
	case PARTIAL:
		snaptool.partial = true;
		break;
	case ID:
		snaptool.id = optarg;
		break;
	case CLUSTER:
		snaptool.cluster = optarg;
		break;
	case TOPIC:
		snaptool.topic = optarg;
		break;
	case AS:
		snaptool.as = optarg;
		break;
	case INTO:
		snaptool.into = optarg;
		break;
	case NEWEST:
		snaptool.newest = true;
		break;
	case SKIP_OFFSETS:
		snaptool.skip_offsets = true;
		break;
	case SECRETS:
		snaptool.secrets = true;
		break;
	case SKIP_LEASED:
		snaptool.skip_leased = true;
		break;
	case PERMANENT:
		snaptool.permanent = true;
		break;
	case REUSE_OFFSETS:
		snaptool.reuse_offsets = true;
		break;
	case JSON:
		snaptool.json = true;
		break;
	case ZERO:
		snaptool.zero = true;
		break;
	default:
		return check_option(i);
	}
	return -1;
}

/*
 * Read the options.  Return an exit status, or -1 if the program should
 * continue.
 */
static int
read_options(int argc, char **argv)
{
	char error[OPTIONS_ERROR_MAX];
	int i, status = -1;

	optind = 0; /* reset getopt, because a test calls this several times */
	while (status < 0 && (i = options_next(options, NULL, true, argc, argv,
				  error)) != OPTIONS_END) {
		if (i == OPTIONS_ERROR) {
			fprintf(stderr, "raftsnap: %s\n", error);
			return TOOL_USAGE;
		}
		if (i == HELP)
			return print_help(
			    program_named_command(&program, argc, argv));
		status = take_option(i);
	}
	if (status < 0 && snaptool.dir != NULL && snaptool.server != NULL) {
		fprintf(stderr,
		    "raftsnap: --dir and --endpoints cannot be combined\n");
		return TOOL_USAGE;
	}
	if (status < 0 && snaptool.at.kind != MOMENT_NOW &&
	    snaptool.dir == NULL) {
		fprintf(stderr, "raftsnap: --at requires --dir\n");
		return TOOL_USAGE;
	}
	return status;
}

static void
signal_cb(int sig)
{
	snaptool_signal = sig;
}

/* Catch signals.  A second signal ends the program immediately. */
static void
signals_init(void)
{
	struct sigaction sa = {
	    .sa_handler = signal_cb, .sa_flags = (int)SA_RESETHAND};

	(void)sigemptyset(&sa.sa_mask);
	(void)sigaction(SIGINT, &sa, NULL);
	(void)sigaction(SIGTERM, &sa, NULL);
	/* Ignore SIGPIPE, so that a write to a closed pipe returns an error.
	 * Only commands that write a snapshot report this error. */
	child_ignore(SIGPIPE);
	/* Leave SIGHUP ignored if nohup(1) has started the program. */
	if (!child_was_ignored(SIGHUP))
		(void)sigaction(SIGHUP, &sa, NULL);
}

static int
run_command(const struct command *c, int argc, char **argv)
{
	int status, error;

	if (c->run != snapcmd_load &&
	    (snaptool.topic != NULL || snaptool.as != NULL ||
		snaptool.into != NULL)) {
		fputs(
		    "raftsnap: --topic, --as and --into are only for 'load'\n",
		    stderr);
		return TOOL_USAGE;
	}
	if (c->run != snapcmd_restore && snaptool.skip_offsets) {
		fputs(
		    "raftsnap: --skip-offsets is only for 'restore'\n", stderr);
		return TOOL_USAGE;
	}
	if (c->run != snapcmd_restore && c->run != snapcmd_load &&
	    snaptool.reuse_offsets) {
		fputs("raftsnap: --reuse-offsets is only for 'restore' and "
		      "'load'\n",
		    stderr);
		return TOOL_USAGE;
	}
	if ((c->run == snapcmd_ls || c->run == snapcmd_export) &&
	    snaptool.all) {
		fprintf(stderr,
		    "raftsnap: '%s' reads only one group: use --group instead "
		    "of %s\n",
		    c->name, snaptool_all_option());
		return TOOL_USAGE;
	}
	snaptool.command = c->name;
	warn_of_ignored_options(argc, argv);
	signals_init();
	status = c->run(argc, argv);
	if (status == TOOL_USAGE)
		fprintf(stderr, "usage: raftsnap %s %s\n", c->name, c->args);
	error = flush_output();
	if (json_has_lost_line())
		status = snaptool_fail(-ENOMEM, "standard output", NULL);
	else if (error < 0 && status == TOOL_OK)
		status = snaptool_fail(error, "standard output", NULL);
	if (snaptool_signal != 0) {
		/* All temporary files have been removed.  End the program with
		 * the default action of the signal. */
		(void)signal(snaptool_signal, SIG_DFL);
		(void)raise(snaptool_signal);
	}
	return status;
}

int
snaptool_main(int argc, char **argv)
{
	const struct command *c;
	int status;

	snaptool = (struct tool_options){
	    .advance = ADVANCE_BY_TIME, .timeout_ms = TIMEOUT_MS};
	(void)meter_init(NULL);
	status = read_options(argc, argv);
	if (status < 0 && optind == argc) {
		fputs("raftsnap: no command given\n", stderr);
		status = TOOL_USAGE;
	}
	if (status < 0) {
		if (strcmp(argv[optind], "help") == 0)
			return print_help(argv[optind + 1]);
		c = program_find_command(&program, argv[optind]);
		if (c == NULL)
			return program_fail_unknown(&program, argv[optind]);
		status = run_command(c, argc - optind - 1, argv + optind + 1);
	}
	if (status == TOOL_USAGE)
		program_suggest_help(
		    &program, program_named_command(&program, argc, argv));
	return status;
}
