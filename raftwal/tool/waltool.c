/*
 * waltool.c - the program raftwal: options and main function.
 */
#include "raftwal/tool/waltool.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/program/options.h"
#include "raftctl/lib/program/output/flush_output.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/program/replica_dirs.h"
#include "raftctl/lib/program/version.h"
#include "raftctl/lib/records/registry.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/directory/identity.h"
#include "raftwal/file/owner.h"
#include "raftwal/open/data_directory.h"
#include "raftwal/tool/show/print.h"

#define TAIL_COUNT 10

static const struct program_option options[] = {
    {"dir", 'd', "DIR", "data directory of a server"},
    {"output", 'o', "FORMAT", "output format: text, json, raw or fields"},
    {"json", 'j', NULL, "print JSON; same as -o json"},
    {"from", 0, "INDEX", "index of the first entry to print"},
    {"to", 0, "INDEX", "index of the last entry to print"},
    {"type", 't', "TYPE", "print only records of this type; see raftwal(8)"},
    {"group", 'g', "GROUP", "select one Raft group by name or number"},
    {"encoding", 0, "FORM", "print all keys and values in base64 or hex"},
    {"follow", 'f', NULL, "keep running and print new records as they arrive"},
    {"lines", 'n', "COUNT", "with tail: print COUNT records; default 10"},
    {"write", 0, NULL, "change the files of DIR; default: dry run"},
    {"force", 0, NULL, "let 'repair' overwrite any number of bad blocks"},
    {"from-peer", 0, "ADDR", "server or directory to fetch lost entries from"},
    {"server", 's', "ADDR", "with --write: let this server compact its log"},
    {"history", 0, NULL, "export the writes as input for 'loadgen check'"},
    {"secrets", 0, NULL, "also print password hashes and the token secret"},
    {"plan", 0, "FILE", "file with the output of 'raftctl recover plan'"},
    {"confirm", 0, "CLUSTER",
	"old cluster's ID; required for 'recover --write'"},
    {"all", 'a', NULL, "let 'recover' work on all groups of the server"},
    {"progress", 0, "HOW", "format of progress reports: text, json or none"},
    {"help", 'h', NULL, "print this help"},
    {"version", 'V', NULL, "print the version"},
    {0},
};
enum {
	DIR,
	OUTPUT,
	JSON,
	FROM,
	TO,
	TYPE,
	GROUP,
	ENCODING,
	FOLLOW,
	LINES,
	WRITE,
	FORCE,
	FROM_PEER,
	SERVER,
	HISTORY,
	SECRETS,
	PLAN,
	CONFIRM,
	ALL,
	PROGRESS,
	HELP,
	VERSION
};

/* ---- usage ------------------------------------------------------------- */

static const struct command_hint hints[] = {
    {"verify fsck validate scrub", "did you mean 'check'?"},
    {"stats status info", "did you mean 'stat'?"},
    {"list segments", "did you mean 'ls'?"},
    {"cat show print read log decode inspect", "did you mean 'dump'?"},
    {"follow watch", "did you mean 'tail -f'?"},
    {"compare cmp", "did you mean 'diff'?"},
    {"fix", "did you mean 'repair'?"},
    {"truncate trim prune purge", "did you mean 'compact'?"},
    {"backup snapshot save", "did you mean 'raftsnap save'?"},
    {"restore", "did you mean 'raftsnap restore'?"},
    {0},
};

static const struct program program = {.name = "raftwal",
    .usage = "raftwal [-d DIR] [-o FORMAT | -j] COMMAND [OPTIONS] [DIR]",
    .tables = {{tool_commands, sizeof(*tool_commands)}},
    .options = options,
    .hints = hints,
    .notes = "Unlike in raftctl, '-o fields' prints columns with tabs between "
	     "them,\nand '-o raw' prints the payloads of the records.\n"};

/* The bit that a command needs for an option.  0: all commands accept it. */
static const unsigned option_bit[sizeof(options) / sizeof(*options)] = {
    [FROM] = OPTION_RANGE,
    [TO] = OPTION_RANGE,
    [TYPE] = OPTION_RANGE,
    [ENCODING] = OPTION_ENCODING,
    [FOLLOW] = OPTION_FOLLOW,
    [LINES] = OPTION_COUNT,
    [WRITE] = OPTION_WRITE,
    [FORCE] = OPTION_FORCE,
    [FROM_PEER] = OPTION_PEER,
    [SERVER] = OPTION_SERVER,
    [HISTORY] = OPTION_HISTORY,
    [SECRETS] = OPTION_SECRETS,
    [PLAN] = OPTION_PLAN,
    [CONFIRM] = OPTION_PLAN,
    [ALL] = OPTION_ALL,
    [PROGRESS] = OPTION_PROGRESS,
};

static int
fail_unknown(const struct tool *t, const char *word)
{
	char text[PROGRAM_UNKNOWN_MAX];

	return tool_fail(
	    t, EX_USAGE, "%s", program_explain_unknown(&program, word, text));
}

/* Print the help of a command with the options that it accepts, or all help. */
static int
print_help(const struct tool *t, const char *name)
{
	struct program_option shown[sizeof(options) / sizeof(*options)] = {{0}};
	const struct tool_command *c = NULL;
	struct program p = program;

	if (name != NULL && (c = program_find_command(&p, name)) == NULL)
		return fail_unknown(t, name);
	for (size_t i = 0, n = 0; options[i].name != NULL; i++)
		if (c == NULL || (option_bit[i] & ~c->options) == 0)
			shown[n++] = options[i];
	p.options = shown;
	program_print_help(&p, name, NULL);
	return 0;
}

static int
fail_usage(const struct tool *t, const char *fmt, const char *what)
{
	char text[256];

	(void)snprintf(text, sizeof(text), "%s: '%s'", fmt, what);
	return tool_fail(t, EX_USAGE, "%s", text);
}

static int
number_read(const char *text, uint64_t max, uint64_t *out)
{
	char *end;
	unsigned long long n;

	if (text[0] < '0' || text[0] > '9')
		return -EINVAL;
	errno = 0;
	n = strtoull(text, &end, 10);
	if (errno != 0 || *end != '\0' || n > max)
		return -EINVAL;
	*out = n;
	return 0;
}

static enum output_format
default_output(void)
{
	return isatty(STDOUT_FILENO) ? OUTPUT_TEXT : OUTPUT_JSON;
}

static int
encoding_read(const char *text, enum output_encoding *out)
{
	if (strcmp(text, "base64") == 0)
		*out = OUTPUT_BASE64;
	else if (strcmp(text, "hex") == 0)
		*out = OUTPUT_HEX;
	else
		return -EINVAL;
	return 0;
}

/* ---- options ----------------------------------------------------------- */

/* Return the name of an option that the command does not accept. */
static const char *
stray_option(unsigned stray)
{
	static const struct {
		unsigned bit;
		const char *names;
	} groups[] = {{OPTION_RANGE, "--from, --to or --type"},
	    {OPTION_FOLLOW, "--follow"}, {OPTION_COUNT, "--lines"},
	    {OPTION_ENCODING, "--encoding"}, {OPTION_WRITE, "--write"},
	    {OPTION_PLAN, "--plan or --confirm"}, {OPTION_PEER, "--from-peer"},
	    {OPTION_SERVER, "--server"}, {OPTION_HISTORY, "--history"},
	    {OPTION_PROGRESS, "--progress"}, {OPTION_FORCE, "--force"},
	    {OPTION_ALL, "--all"}, {OPTION_SECRETS, "--secrets"}};

	for (size_t i = 0; i < sizeof(groups) / sizeof(groups[0]); i++)
		if ((stray & groups[i].bit) != 0)
			return groups[i].names;
	return "an option";
}

/* Process one option.  Return 0, or -EINVAL for an invalid value. */
static int
option_take(struct tool *t, int option, const char *arg)
{
	uint64_t n;
	int error = 0;

	switch (option) {
	case OUTPUT:
		t->chose_output = true;
		error = output_format_by_name(arg, &t->output);
		t->json_errors = error == 0 && t->output == OUTPUT_JSON;
		break;
	case JSON:
		t->chose_output = true;
		t->output = OUTPUT_JSON;
		t->json_errors = true;
		break;
	case DIR:
		t->dir = arg;
		break;
	case FROM:
		error = number_read(arg, UINT64_MAX, &t->from);
		break;
	case TO:
		error = number_read(arg, UINT64_MAX, &t->to);
		break;
	case TYPE:
		t->type = arg;
		break;
	case GROUP:
		t->group = registry_group_text(arg);
		if (!registry_is_name(arg))
			error = number_read(arg, UINT32_MAX, &n);
		break;
	case ENCODING:
		error = encoding_read(arg, &t->encoding);
		break;
	case FOLLOW:
		t->follow = true;
		break;
	case LINES:
		error = number_read(arg, UINT64_MAX, &t->count);
		break;
	case WRITE:
		t->write = true;
		break;
	case FORCE:
		t->force = true;
		break;
	case SERVER:
		t->server = arg;
		break;
	case HISTORY:
		t->history = true;
		break;
	case SECRETS:
		t->secrets = true;
		break;
	case FROM_PEER:
		t->peer = arg;
		break;
	case PROGRESS:
		error = meter_init(arg);
		break;
	case PLAN:
		t->plan = arg;
		break;
	case CONFIRM:
		t->confirm = arg;
		break;
	case ALL:
		t->all = true;
		break;
	default:
		break;
	}
	return error;
}

static int
type_check(const char *type)
{
	static const char *const known[] = {"entry", "noop", "config", "state",
	    "peer", "damage", "commit", "start", "reset", "level"};

	if (type == NULL)
		return 0;
	for (unsigned i = 0; i < sizeof(known) / sizeof(known[0]); i++)
		if (strcmp(type, known[i]) == 0)
			return 0;
	return -EINVAL;
}

/*
 * Read the options, which can be before or after the command.  Return -1 to
 * continue, or the exit status.
 */
static int
options_read(struct tool *t, int argc, char **argv, unsigned *used)
{
	char error[OPTIONS_ERROR_MAX];
	int i;

	while ((i = options_next(options, NULL, true, argc, argv, error)) !=
	       OPTIONS_END) {
		if (i == HELP)
			return print_help(
			    t, program_named_command(&program, argc, argv));
		if (i == VERSION) {
			printf("raftwal (raftkit) %s\n", raftkit_version);
			return 0;
		}
		if (i == OPTIONS_ERROR)
			return tool_fail(t, EX_USAGE, "%s", error);
		*used |= option_bit[i];
		if (option_take(t, i, optarg) < 0)
			return tool_fail(t, EX_USAGE,
			    "invalid value for --%s: '%s'", options[i].name,
			    optarg);
	}
	return -1;
}

/*
 * Read one or two directories from -d and the operands.  On failure, print a
 * message and return -EINVAL.
 */
static int
dirs_read(struct tool *t, int argc, char **argv, bool two)
{
	if (argc > (two ? 2 : 1)) {
		(void)fail_usage(t, "too many directories", argv[two ? 2 : 1]);
		return -EINVAL;
	}
	if (two && t->dir == NULL && argc == 2) {
		t->dir = argv[0];
		t->dir2 = argv[1];
		return 0;
	}
	if (two && argc == 1)
		t->dir2 = argv[0];
	else if (argc == 1 && t->dir != NULL && strcmp(t->dir, argv[0]) != 0) {
		(void)fail_usage(t, "too many directories", argv[0]);
		return -EINVAL;
	} else if (argc == 1)
		t->dir = argv[0];
	if (t->server != NULL && t->dir == NULL)
		return 0;
	if (t->dir == NULL || (two && t->dir2 == NULL) || t->server != NULL) {
		(void)tool_fail(t, EX_USAGE,
		    t->server != NULL
			? "a directory and --server cannot be combined"
		    : two ? "two data directories are required"
			  : "no data directory given");
		return -EINVAL;
	}
	return 0;
}

static int
operands_read(struct tool *t, int argc, char **argv, unsigned used,
    const struct tool_command **out)
{
	const struct tool_command *c;

	if (argc == 0)
		return tool_fail(t, EX_USAGE, "no command given");
	if (strcmp(argv[0], "help") == 0)
		return print_help(t, argv[1]);
	c = program_find_command(&program, argv[0]);
	if (c == NULL)
		return fail_unknown(t, argv[0]);
	if (dirs_read(t, argc - 1, argv + 1, (c->options & DIRS_TWO) != 0) < 0)
		return EX_USAGE;
	if ((used & ~c->options) != 0)
		return tool_fail(t, EX_USAGE, "'%s' does not accept %s",
		    c->name, stray_option(used & ~c->options));
	if (t->output == OUTPUT_RAW && (c->options & OPTION_RAW) == 0) {
		if (t->chose_output)
			return fail_usage(t,
			    "the output format 'raw' is not supported by the "
			    "command",
			    c->name);
		t->output = default_output();
	}
	if (type_check(t->type) < 0)
		return tool_fail(t, EX_USAGE,
		    "unknown record type: '%.40s'; the types are entry, noop, "
		    "config, level, state, commit, peer, damage, start and "
		    "reset",
		    t->type);
	*out = c;
	return -1;
}

/* ---- progress ---------------------------------------------------------- */

static const struct disk_ops *plain;

static int64_t
metered_read(
    void *ctx, struct disk_file *f, void *buf, size_t len, uint64_t offset)
{
	int64_t n = plain->read(ctx, f, buf, len, offset);

	if (n > 0)
		meter_add((uint64_t)n);
	return n;
}

/*
 * Count the bytes that are read from the directories as progress, because a
 * command spends nearly all of its time reading.
 */
static void
meter_disks(struct tool *t)
{
	static struct disk_ops metered;

	plain = t->disk.ops;
	metered = *plain;
	metered.read = metered_read;
	t->disk.ops = &metered;
	if (t->dir2 != NULL)
		t->disk2.ops = &metered;
}

/* ---- the program ------------------------------------------------------- */

/*
 * Return the exit status for an unreadable directory: 8 for 'check', otherwise
 * `status`.
 */
static int
status_for(const struct tool_command *c, int status)
{
	return strcmp(c->name, "check") == 0 ? 8 : status;
}

/*
 * Reject a directory that is not a data directory.  A frequent mistake is to
 * specify the top directory of a raftlab(1) cluster, or the subdirectory wal/.
 */
static int
check_dirs(const struct tool *t, const struct tool_command *c)
{
	const char *dir[] = {t->dir, t->dir2};

	for (int i = 0; i < 2; i++)
		if (dir[i] != NULL && !data_directory_is_valid(dir[i]))
			return tool_fail(t, status_for(c, EX_NOINPUT),
			    "'%s' is not the data directory of a server: it "
			    "has no 'wal' subdirectory",
			    dir[i]);
	return 0;
}

/*
 * Include the archived segments of a stream group, which are part of its log.
 * Refuse to compact the log of a stream group, because this log is the only
 * copy of the records.
 */
static int
include_archive(struct tool *t, const struct tool_command *c,
    struct archive_view archive[2])
{
	struct disk *disk[] = {&t->disk, t->dir2 != NULL ? &t->disk2 : NULL};
	struct errtext et = {""};
	struct identity id;
	int error;

	/* The `repair` command treats unreadable blocks as damage, because it
	 * overwrites them. */
	t->disk.eio_is_damage = c->run == run_repair;
	t->files = t->disk;
	for (int i = 0; i < 2 && disk[i] != NULL; i++) {
		error = identity_read(disk[i], &id, &et);
		if (error < 0 && error != -ENOENT && error != -EBADMSG)
			return tool_fail(t, status_for(c, tool_status(error)),
			    "'%s': %s", i == 0 ? t->dir : t->dir2, et.text);
		/* The `recover` command needs no archived segments, because it
		 * reads only the end of the log.  It moves the archive away if
		 * necessary. */
		if (error < 0 || !id.streams || c->run == run_recover)
			continue;
		if (c->run == run_compact)
			return tool_fail(t, EX_USAGE,
			    "cannot compact '%s': the log of a stream group is "
			    "the only copy of its records, see "
			    "raftkit-streams(7)",
			    t->dir);
		archive[i] = (struct archive_view){.under = *disk[i],
		    .last = UINT64_MAX,
		    .is_writable = t->write};
		*disk[i] = archive_view_disk(&archive[i]);
		t->is_stream |= i == 0;
	}
	return 0;
}

/* Open the directories of a copy of the tool, and call `cb` with it. */
static int
visit_group(struct tool t, tool_group_cb *cb, void *ctx)
{
	const struct tool_command *c = t.command;
	struct data_directory real, real2;
	struct archive_view archive[2];
	struct errtext et = {""};
	int status;
	int error = data_directory_open(t.dir, t.group, t.write, &real, &et);

	if (error < 0)
		return tool_fail(
		    &t, status_for(c, tool_status(error)), "%s", et.text);
	if (t.dir2 != NULL) {
		error =
		    data_directory_open(t.dir2, t.group, false, &real2, &et);
		if (error < 0) {
			data_directory_close(&real);
			return tool_fail(&t, tool_status(error), "%s", et.text);
		}
		t.dir2 = real2.path;
		t.disk2 = real2.disk;
	}
	t.dir = real.path;
	t.disk = real.disk;
	if ((c->options & OPTION_PROGRESS) != 0)
		meter_disks(&t);
	status = check_dirs(&t, c);
	if (status == 0)
		status = include_archive(&t, c, archive);
	if (status == 0)
		status = cb(&t, ctx);
	data_directory_close(&real);
	if (t.dir2 != NULL)
		data_directory_close(&real2);
	return status;
}

/* Return the path of the list's replica of the same group, or NULL. */
static const char *
find_replica(const struct replica_dirs *list, const struct replica_dir *d)
{
	for (size_t i = 0; i < list->count; i++)
		if (replica_dir_is_of(
			&list->dir[i], d->group, d->note.name, d->note.born))
			return list->dir[i].path;
	return NULL;
}

static int
list_replicas(const struct tool *t, const char *dir, struct replica_dirs *list)
{
	struct errtext et = {""};
	const int error = dir != NULL && t->group == NULL
			      ? replica_dirs_read(dir, list, &et)
			      : 0;

	if (error == 0 || error == -ENOTDIR)
		return 0;
	return tool_fail(
	    t, status_for(t->command, tool_status(error)), "%s", et.text);
}

int
tool_each_group(const struct tool *t, tool_group_cb *cb, void *ctx)
{
	struct replica_dirs list = {0}, list2 = {0};
	int status = visit_group(*t, cb, ctx), next;

	if (status == EX_CANTCREAT) /* a server uses all groups */
		return status;
	next = list_replicas(t, t->dir, &list);
	if (next == 0)
		next = list_replicas(t, t->dir2, &list2);
	status = status != 0 ? status : next;
	for (size_t i = 0; i < list.count; i++) {
		struct tool one = *t;

		one.dir = list.dir[i].path;
		one.dir2 = find_replica(&list2, &list.dir[i]);
		if (t->dir2 != NULL && one.dir2 == NULL)
			continue;
		(void)snprintf(one.prefix, sizeof(one.prefix),
		    "groups/%" PRIu32 "/", list.dir[i].group);
		next = visit_group(one, cb, ctx);
		status = status != 0 ? status : next;
	}
	replica_dirs_release(&list);
	replica_dirs_release(&list2);
	return status;
}

static int
run_cb(struct tool *t, void *ctx)
{
	(void)ctx;
	return t->command->run(t);
}

int
tool_main(int argc, char **argv)
{
	struct tool t = {.to = UINT64_MAX, .count = TAIL_COUNT};
	const struct tool_command *c = NULL;
	const char *env = getenv("RAFT_OUTPUT");
	unsigned used = 0;
	int status, error;

	(void)signal(SIGPIPE, SIG_IGN);
	(void)meter_init(NULL);
	t.output = default_output();
	if (env != NULL && env[0] != '\0' &&
	    output_format_by_name(env, &t.output) < 0)
		return fail_usage(
		    &t, "invalid output format in RAFT_OUTPUT", env);
	status = options_read(&t, argc, argv, &used);
	if (status < 0)
		status =
		    operands_read(&t, argc - optind, argv + optind, used, &c);
	if (status == EX_USAGE && !t.json_errors)
		program_suggest_help(
		    &program, program_named_command(&program, argc, argv));
	if (status >= 0)
		return status;
	if (t.dir == NULL)
		return c->run(&t);
	t.command = c;
	if ((c->options & OPTION_PROGRESS) != 0)
		meter_begin(c->name, 0);
	status = (c->options & EACH_GROUP) != 0 ? c->run(&t)
						: visit_group(t, run_cb, NULL);
	meter_end();
	if (owner_missed())
		fprintf(stderr, "raftwal: '%s': " OWNER_MISSED "\n", t.dir);
	/* A closed pipe is not an error, but a full disk is. */
	error = flush_output();
	if (error < 0)
		return tool_fail(
		    &t, EX_IOERR, "cannot write: %s", strerror(-error));
	return status;
}
