/*
 * fault_commands.c - the commands of the faults(8) program.
 */
#include "faults/fault_commands.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

#include "faults/child_work.h"
#include "faults/kinds/fault.h"
#include "faults/lab/leader_word.h"
#include "faults/lab/spawn.h"
#include "faults/plan.h"
#include "faults/repro.h"
#include "faults/timed_faults.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/options.h"
#include "raftctl/lib/program/output/output.h"
#include "raftctl/lib/program/version.h"

#define EXIT_REFUSED 75
#define EXIT_TIME 124
#define ROUNDS_MAX 1000

struct options {
	struct lab lab;
	const char *lab_dir;
	bool really, all, dry_run, json, reset;
	uint64_t for_ms, seed, rounds;
	const char *kinds;
};

struct command {
	COMMAND_TEXTS;
	int (*run)(struct options *, int argc, char **argv);
};

static int cmd_heal(struct options *, int, char **);
static int cmd_list(struct options *, int, char **);
static int cmd_probe(struct options *, int, char **);
static int cmd_resume(struct options *, int, char **);
static int cmd_restart(struct options *, int, char **);
static int cmd_run(struct options *, int, char **);
static int cmd_nemesis(struct options *, int, char **);
static int cmd_repro(struct options *, int, char **);

static const struct command commands[] = {
    {"resume", "N", "resume server N if it is paused", cmd_resume},
    {"restart", "N", "start server N; if it is running, kill it first",
	cmd_restart},
    {"heal", "[--reset] [--all | ID ...]",
	"end all faults, or only the faults with these IDs", cmd_heal},
    {"list", "", "list the active faults; exit with status 1 if there are any",
	cmd_list},
    {"probe", "", "show which faults the lab supports and how each is injected",
	cmd_probe},
    {"run", "[--dry-run] FILE",
	"run the scenario (a timed list of faults) in FILE", cmd_run},
    {"nemesis", "--seed S --for D [--kinds K,...] [--dry-run]",
	"generate a random scenario of duration D and run it", cmd_nemesis},
    {"repro", "early-vote|no-joint [--rounds N] [-j]",
	"demonstrate how an unsafe option makes raftd lose a write", cmd_repro},
    {NULL, NULL, NULL, NULL},
};

static const struct program_option options[] = {
    {"lab", 'd', "DIR", "directory of the lab (default $RAFT_LAB)"},
    {"for", 0, "TIME", "end the fault after this time, such as 10s"},
    {"really", 0, NULL, "allow network faults on non-loopback addresses"},
    {"all", 0, NULL, "with heal: also remove leftover firewall rules"},
    {"reset", 0, NULL, "with heal: also reset inter-server connections"},
    {"seed", 0, "NUMBER", "with nemesis: random seed (default 0)"},
    {"kinds", 0, "KINDS", "with nemesis: fault names or categories to use"},
    {"dry-run", 0, NULL, "with run or nemesis: only print the scenario"},
    {"rounds", 0, "N", "with repro: number of repetitions (default 1)"},
    {"json", 'j', NULL, "with list, probe or repro: always print JSON"},
    {"help", 'h', NULL, "print this help"},
    {"version", 'V', NULL, "print the version"},
    {0},
};
enum {
	LAB,
	FOR,
	REALLY,
	ALL,
	RESET,
	SEED,
	KINDS,
	DRY_RUN,
	ROUNDS,
	JSON,
	HELP,
	VERSION
};

static const struct command_subject subjects[] = {
    {"partition", "network faults"},
    {"kill", "process faults"},
    {"demote", "member changes"},
    {"disk", "disk faults"},
    {"resume", "commands"},
    {0},
};

/* Without a hint, a user who typed 'rm' might try 'remove'. */
static const struct command_hint hints[] = {
    {"rm del delete clear undo end cancel restore recover",
	"'heal' ends faults"},
    {"ls status show ps", "did you mean 'list'?"},
    {"latency lag slow", "did you mean 'delay' or 'disk slow'?"},
    {"drop", "did you mean 'loss'?"},
    {"bandwidth throttle", "did you mean 'rate'?"},
    {"split block", "did you mean 'partition' or 'isolate'?"},
    {"crash", "did you mean 'kill'?"},
    {"freeze suspend", "did you mean 'pause'?"},
    {"unpause", "did you mean 'resume'?"},
    {"start", "did you mean 'restart'?"},
    {"random chaos", "did you mean 'nemesis'?"},
    {"inject create", "begin with the fault, as in 'faults kill leader'"},
    {0},
};

static const struct program program = {.name = "faults",
    .usage = "faults [--lab DIR] [--really] [--for TIME] FAULT ...\n"
	     "       faults [--lab DIR] COMMAND ...",
    .tables = {{kinds, sizeof(*kinds)}, {commands, sizeof(*commands)}},
    .options = options,
    .subjects = subjects,
    .hints = hints,
    .notes =
	"A lab is a test cluster that was started with 'raftlab up'.\n"
	"Without --for, a fault lasts until you run 'faults heal'.\n"
	"KINDS is a comma-separated list of fault names or categories.\n"
	"The categories are network, process, disk, members and clients.\n"
	"LINKS selects packets: N (sent by server N), A>B (from A to B),\n"
	"or A,B|C|D (between two or more groups of servers, in both "
	"directions).\n"
	"In LINKS, the word 'clients' can replace the servers on one side.\n"
	"The word 'leader' can replace the ID of a server.\n"
	"In a shell, quote arguments that contain | or >.\n"};

static int
fail_unknown(const char *word)
{
	char text[PROGRAM_UNKNOWN_MAX];

	(void)fprintf(stderr, "faults: %s\n",
	    program_explain_unknown(&program, word, text));
	return EX_USAGE;
}

/*
 * Return true if a command or a fault has no use for an option.  The help of
 * the other options names their commands, see struct program.
 */
static bool
is_useless(int option, const char *name)
{
	const bool is_fault = kind_by_name(kinds, name) != NULL;
	const bool injects = is_fault || strcmp(name, "nemesis") == 0;

	if (option == REALLY)
		return !injects && strcmp(name, "run") != 0 &&
		       strcmp(name, "probe") != 0;
	return (option == FOR && !injects) ||
	       (option == LAB && strcmp(name, "repro") == 0);
}

static int
print_help(const char *command)
{
	struct program_option useful[sizeof(options) / sizeof(*options)] = {
	    {0}};
	struct program shown = program;
	size_t count = 0;

	if (command != NULL && program_find_command(&program, command) == NULL)
		return fail_unknown(command);
	for (int i = 0; options[i].name != NULL; i++)
		if (command == NULL || !is_useless(i, command))
			useful[count++] = options[i];
	shown.options = useful;
	program_print_help(&shown, command, NULL);
	return 0;
}

static int
fail_usage(const char *why, const char *word)
{
	(void)fprintf(stderr, "faults: %s%s%s%s\n", why,
	    word != NULL ? " '" : "", word != NULL ? word : "",
	    word != NULL ? "'" : "");
	return EX_USAGE;
}

static int
status_of(int err)
{
	static const struct {
		int err, status;
	} table[] = {{-EINVAL, EX_USAGE}, {-ENOENT, EX_NOINPUT},
	    {-EBADMSG, EX_DATAERR}, {-EPERM, EX_NOPERM}, {-EACCES, EX_NOPERM},
	    {-EBUSY, EXIT_REFUSED}, {-ESRCH, EXIT_REFUSED},
	    {-ENOTSUP, EX_CONFIG}, {-ETIMEDOUT, EXIT_TIME}};

	for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++)
		if (table[i].err == err)
			return table[i].status;
	return EX_OSERR;
}

static int
report_error(int err, const struct errtext *et)
{
	(void)fprintf(stderr, "faults: %s\n",
	    et->text[0] != '\0' ? et->text : strerror(-err));
	return status_of(err);
}

static int
open_lab(struct options *o, const char *command, int *status)
{
	struct errtext et = {""};
	int ret = lab_open(&o->lab, o->lab_dir, &et);

	/* The firewall rules of a deleted lab may still exist. */
	if (ret == -ENOENT && o->all && strcmp(command, "heal") == 0 &&
	    lab_open_deleted(&o->lab, o->lab_dir) == 0)
		ret = 0;

	o->lab.really = o->really;
	if (ret < 0)
		*status = report_error(ret, &et);
	return ret;
}

/* ---- commands ------------------------------------------------------------ */

static int
heal_filtered(struct options *o, const struct fault_filter *filter, bool sweep,
    unsigned *ended)
{
	struct errtext et = {""};
	int ret = fault_end_all(&o->lab, filter, sweep, ended, &et);

	return ret < 0 ? report_error(ret, &et) : 0;
}

/* Parse the ID of a fault, with or without the "f" of the table of `list`. */
static int
parse_fault_id(const char *word, uint64_t *id)
{
	return units_u64(word + (word[0] == 'f'), id);
}

static int
heal_one(struct options *o, const char *word)
{
	struct fault_filter one = {0};
	unsigned ended;
	int status;

	(void)parse_fault_id(word, &one.id);
	status = heal_filtered(o, &one, false, &ended);
	if (status == 0 && ended == 0) {
		(void)fprintf(
		    stderr, "faults: no active fault has the ID %s\n", word);
		return 1;
	}
	return status;
}

static int
cmd_heal(struct options *o, int argc, char **argv)
{
	struct fault_filter all = {0};
	struct errtext et = {""};
	int ret, status = 0;
	unsigned ended;
	uint64_t id;

	if (o->all && argc > 0)
		return fail_usage(
		    "heal: --all cannot be combined with", argv[0]);
	if (o->lab.count == 0) {
		ret = fault_remove_rules(&o->lab, &et);
		return ret < 0 ? report_error(ret, &et) : 0;
	}
	if (argc == 0 && (ret = heal_filtered(o, &all, o->all, &ended)) != 0)
		return ret;
	for (int i = 0; i < argc; i++)
		if (parse_fault_id(argv[i], &id) < 0 || id == 0)
			return fail_usage("heal: invalid fault ID", argv[i]);
	for (int i = 0; i < argc; i++)
		if ((ret = heal_one(o, argv[i])) != 0)
			status = ret;
	if (o->reset && (ret = net_reset(&o->lab, &et)) < 0)
		return report_error(ret, &et);
	return status;
}

/* Format a time like "14:03:07". */
static void
put_time(uint64_t ms, char text[16])
{
	time_t at = (time_t)(ms / 1000);
	struct tm tm;

	if (ms == 0 || localtime_r(&at, &tm) == NULL ||
	    strftime(text, 16, "%H:%M:%S", &tm) == 0)
		(void)snprintf(text, 16, "-");
}

/* Print the IDs like f1, because `faults remove 1` would delete a server. */
static void
list_text(const struct lab_faults *s)
{
	static const struct output_column columns[] = {{"ID", "id"},
	    {"FAULT", "kind"}, {"SINCE", "since"}, {"UNTIL", "until"},
	    {"BY", "mechanism"}, {"WHAT", "detail"}, {0}};
	struct output_table table;

	output_begin(&table, OUTPUT_TEXT, columns);
	for (unsigned i = 0; i < s->count; i++) {
		const struct fault *f = &s->fault[i];
		char since[16], until[16];

		put_time(f->since_ms, since);
		put_time(f->until_ms, until);
		output_record(&table,
		    json_pack("{s:o, s:s, s:s, s:s, s:s, s:s}", "id",
			json_sprintf("f%llu", (unsigned long long)f->id),
			"kind", f->kind->name, "since", since, "until", until,
			"mechanism", f->mechanism, "detail", f->detail));
	}
	output_end(&table);
	(void)printf("\nEnd a fault with 'faults heal ID'.\n");
}

static void
list_json(const struct lab_faults *s)
{
	for (unsigned i = 0; i < s->count; i++) {
		json_t *j = fault_json(&s->fault[i], s->fault[i].until_ms);

		(void)json_dumpf(j, stdout, JSON_COMPACT);
		(void)putchar('\n');
		json_decref(j);
	}
}

static int
cmd_list(struct options *o, int argc, char **argv)
{
	static struct lab_faults s;
	struct errtext et = {""};
	int ret;

	if (argc > 0)
		return fail_usage("list: unexpected argument", argv[0]);
	s.lab = o->lab;
	ret = faults_lock(&s, &et);
	if (ret < 0)
		return report_error(ret, &et);
	faults_unlock(&s);
	if (s.count == 0)
		return 0;
	if (o->json)
		list_json(&s);
	else
		list_text(&s);
	return fflush(stdout) != 0 || ferror(stdout) ? EX_IOERR : 1;
}

static void
probe_line(const struct options *o, const char *kind, const char *mechanism,
    bool ok, const char *why)
{
	json_t *j;

	if (!o->json) {
		(void)printf("%-3s  %-9s %s%s%s\n", ok ? "yes" : "no",
		    mechanism, kind, ok ? "" : ": ", ok ? "" : why);
		return;
	}
	j = json_pack("{s:s s:s s:b s:s}", "kind", kind, "mechanism", mechanism,
	    "ok", (int)ok, "detail", why);
	(void)json_dumpf(j, stdout, JSON_COMPACT);
	(void)putchar('\n');
	json_decref(j);
}

static void
probe_disks(const struct options *o)
{
	bool has_strace = child_is_executable("strace");
	const char *why = "";

	if (access("/dev/fuse", F_OK) < 0)
		why = "/dev/fuse is missing: run 'modprobe fuse'";
	else if (!o->lab.disk)
		why = "needs a lab that was started with 'raftlab up --disk "
		      "SIZE'";
	else if (geteuid() != 0)
		why = "needs root";
	if (!o->lab.disk)
		probe_line(o, "disk slow, disk eio", "strace", has_strace,
		    has_strace ? "" : "strace is not installed");
	probe_line(o,
	    o->lab.disk ? "disk"
			: "disk full, disk stall, disk corrupt, disk torn, "
			  "disk powerloss",
	    "fuse", *why == '\0', why);
}

static int
cmd_probe(struct options *o, int argc, char **argv)
{
	struct errtext why = {""};
	bool is_tbf = o->lab.netns[0] != '\0', has_net;

	if (argc > 0)
		return fail_usage("probe: unexpected argument", argv[0]);
	has_net = net_filters(&o->lab, &why) == 0;
	probe_line(o, "partition isolate oneway cut bridge ring loss reset",
	    "iptables", has_net, why.text);
	probe_line(
	    o, "delay dup reorder corrupt", "nfqueue", has_net, why.text);
	if (is_tbf) {
		why.text[0] = '\0';
		has_net = net_usable(&o->lab, &why) == 0;
	}
	probe_line(o, "rate", is_tbf ? "tbf" : "nfqueue", has_net, why.text);
	why.text[0] = '\0';
	has_net = has_net && net_clients(&o->lab, &why) == 0;
	probe_line(o, "clients", "iptables", has_net,
	    has_net ? ""
		    : "needs root and a lab that was started with 'raftlab up "
		      "--tcp'");
	probe_line(o, "kill stop pause", "signals", true, "");
	probe_line(o, "demote", "raftctl", true, "");
	probe_line(o, "add remove replace", "raftlab", true, "");
	probe_line(o, "cpu", cpu_mechanism(), true, "");
	probe_line(o, "clock", "preload", clock_usable(),
	    clock_usable() ? "" : "faults-clock.so is not installed");
	probe_disks(o);
	return 0;
}

/* Replace the word "leader" in the operands, and report the chosen server. */
static int
name_leader(const struct options *o, int argc, char **argv, struct errtext *et)
{
	unsigned id;
	int ret = leader_resolve(&o->lab, argc, argv, &id, et);

	if (ret == 0 && id != 0)
		(void)fprintf(stderr, "faults: the leader is server %u\n", id);
	return ret;
}

static int
parse_server(struct options *o, const char *what, int argc, char **argv,
    unsigned *id, int *status)
{
	struct errtext et = {""};
	int ret;

	if (argc != 1) {
		*status = argc == 0 ? fail_usage("missing server ID", NULL)
				    : fail_usage(what, argv[1]);
		return -EINVAL;
	}
	ret = name_leader(o, 1, argv, &et);
	if (ret == 0)
		ret = links_server(o->lab.count, argv[0], id, &et);
	if (ret < 0)
		*status = report_error(ret, &et);
	return ret;
}

static int
cmd_resume(struct options *o, int argc, char **argv)
{
	struct fault_filter filter = {.kind = "pause"};
	unsigned ended;
	int status;

	/* The others soon replace a paused leader, so the word would mean a
	 * server that is not paused. */
	if (argc == 1 && strcmp(argv[0], "leader") == 0)
		return fail_usage(
		    "resume: give the ID of the paused server, not", argv[0]);
	if (parse_server(o, "resume: unexpected argument", argc, argv,
		&filter.server, &status) < 0)
		return status;
	status = heal_filtered(o, &filter, false, &ended);
	if (status == 0 && ended == 0) {
		(void)fprintf(
		    stderr, "faults: server %s is not paused\n", argv[0]);
		return 1;
	}
	return status;
}

static int
cmd_restart(struct options *o, int argc, char **argv)
{
	struct fault_filter filter = {0};
	char *kill_it[] = {(char[]){"kill"}, NULL, NULL};
	struct errtext et = {""};
	unsigned ended, healed = 0;
	uint64_t id;
	int status, ret;

	if (parse_server(o, "restart: unexpected argument", argc, argv,
		&filter.server, &status) < 0)
		return status;
	for (int i = 0; i < 2; i++) {
		filter.kind = i == 0 ? "kill" : "stop";
		status = heal_filtered(o, &filter, false, &ended);
		if (status != 0)
			return status;
		healed += ended;
	}
	if (healed > 0)
		return 0;
	kill_it[1] = argv[0];
	ret = fault_begin(&o->lab, 2, kill_it, 0, false, &id, &et);
	if (ret == 0)
		ret = fault_end(&o->lab, id, &et);
	return ret < 0 ? report_error(ret, &et) : 0;
}

static int
run_plan(struct options *o, const struct plan *plan)
{
	struct errtext et = {""};
	unsigned refused = 0;
	int ret;

	if (o->dry_run) {
		plan_write(plan, stdout);
		return 0;
	}
	ret = run_scenario(&o->lab, plan, &refused, &et);
	if (ret < 0)
		return report_error(ret, &et);
	if (ret > 0)
		return 128 + ret;
	return refused > 0 ? 1 : 0;
}

/* Check an action under the assumption that server `id` is the leader. */
static int
check_with_leader(const struct lab *lab, const struct action *a, unsigned id,
    struct errtext *et)
{
	char copies[PLAN_WORDS_MAX][PLAN_WORD_LEN], *argv[PLAN_WORDS_MAX + 1];

	memcpy(copies, a->word, sizeof(copies));
	for (int i = 0; i < a->argc; i++)
		argv[i] = copies[i];
	argv[a->argc] = NULL;
	leader_replace(a->argc - 1, argv + 1, id);
	if (strcmp(argv[0], "heal") != 0)
		return fault_check(lab, a->argc, argv, et);
	if (a->argc == 1 && a->for_ms == 0)
		return 0;
	return errtext(
	    et, -EINVAL, "'heal' accepts no arguments in a scenario");
}

/*
 * Reject an invalid action before the scenario begins.  An action can name its
 * target as "leader", and any server may be the leader when the action runs.
 * Therefore accept the action if it is valid for at least one server.
 *
 * Accept faults that this lab or machine does not support, because the rest of
 * the scenario is still useful.  These faults fail when the scenario reaches
 * them.
 */
static int
check_action(const struct lab *lab, const struct action *a, struct errtext *et)
{
	struct errtext why = {""};

	for (unsigned id = 1; id <= lab->count; id++)
		if (check_with_leader(lab, a, id, &why) != -EINVAL)
			return 0;
	return errtext(et, -EBADMSG, "line %u: %s", a->line, why.text);
}

/*
 * If a fault of this kind will create a server, add that server to `lab` in
 * memory, so that later actions of the scenario can use its ID.
 */
static void
expect_server(struct lab *lab, const char *kind)
{
	const struct kind *k = kind_by_name(kinds, kind);

	if (k == NULL || k->order != UNDO_MEMBERS ||
	    strcmp(kind, "demote") == 0 || lab->count == LAB_SERVERS_MAX)
		return;
	lab->server[lab->count + 1] = lab->server[lab->count];
	lab->count++;
}

static int
check_plan(const struct lab *lab, const struct plan *plan, struct errtext *et)
{
	struct lab then = *lab;
	int ret = 0;

	for (unsigned i = 0; ret == 0 && i < plan->count; i++) {
		ret = check_action(&then, &plan->action[i], et);
		expect_server(&then, plan->action[i].word[0]);
	}
	return ret;
}

static int
cmd_run(struct options *o, int argc, char **argv)
{
	static struct plan plan;
	struct errtext et = {""};
	char *text;
	int ret;

	if (argc != 1)
		return fail_usage(
		    "run: expected exactly one scenario file", NULL);
	ret = text_load(argv[0], PLAN_TEXT_MAX, TEXT_COMMENTED, &text, &et);
	if (ret < 0 && ret != -EBADMSG && ret != -EIO && ret != -EFBIG) {
		(void)fprintf(stderr, "faults: %s\n", et.text);
		return EX_NOINPUT;
	}
	if (ret < 0)
		return report_error(ret == -EFBIG ? -EBADMSG : ret, &et);
	ret = plan_read(&plan, text, &et);
	free(text);
	if (ret == 0)
		ret = check_plan(&o->lab, &plan, &et);
	return ret < 0 ? report_error(ret, &et) : run_plan(o, &plan);
}

static int
cmd_nemesis(struct options *o, int argc, char **argv)
{
	static struct plan plan;
	const char *kinds_drawn[NEMESIS_KINDS_MAX], *words = o->kinds;
	struct nemesis n = {.seed = o->seed, .for_ms = o->for_ms};
	struct errtext et = {""}, why;
	bool has_net = net_usable(&o->lab, &why) == 0;
	int ret;

	if (argc > 0)
		return fail_usage("nemesis: unexpected argument", argv[0]);
	if (n.for_ms == 0)
		return fail_usage("nemesis: option --for is required", NULL);
	if (words == NULL)
		words = !has_net && !o->lab.disk ? "process"
			: !has_net		 ? "process,disk"
			: !o->lab.disk		 ? "network,process"
						 : "network,process,disk";
	ret = nemesis_kinds(words, kinds_drawn, &et);
	if (ret < 0)
		return report_error(ret, &et);
	n.servers = o->lab.count;
	for (unsigned id = 1; id <= o->lab.count; id++)
		if (!lab_has(&o->lab, id))
			n.removed |= 1u << id;
	n.kinds = kinds_drawn;
	nemesis_plan(&plan, &n);
	return run_plan(o, &plan);
}

struct repro_args {
	const char *name;
	const struct options *o;
};

static int
do_repro(void *ctx)
{
	const struct repro_args *a = ctx;
	struct errtext et = {""};
	int ret = repro_run(a->name,
	    a->o->rounds == 0 ? 1 : (unsigned)a->o->rounds, a->o->json, &et);

	return ret < 0 ? report_error(ret, &et) : ret;
}

/*
 * Run the demonstration in a child process.  The demonstration's cluster is
 * removed when the child exits.
 */
static int
cmd_repro(struct options *o, int argc, char **argv)
{
	struct repro_args args = {.o = o};
	struct errtext et = {""};
	unsigned i = 0;
	int ret;

	if (argc != 1)
		return fail_usage(
		    "repro: expected 'early-vote' or 'no-joint'", NULL);
	while (repro_name(i) != NULL && strcmp(repro_name(i), argv[0]) != 0)
		i++;
	if (repro_name(i) == NULL)
		return fail_usage(
		    "repro: expected 'early-vote' or 'no-joint', but found",
		    argv[0]);
	args.name = argv[0];
	ret = child_work(do_repro, &args);
	return ret < 0 ? report_error(ret, &et) : ret;
}

/*
 * Check whether the operand of `remove` may mean a fault instead of a server.
 * Scripts remove servers while faults are active, so a number is only worth a
 * warning.  Return -1 to continue, or the exit status.
 */
static int
check_removal(const struct options *o, const char *word)
{
	static struct lab_faults s;
	struct errtext et = {""};
	uint64_t id;

	if (parse_fault_id(word, &id) < 0)
		return -1;
	if (word[0] == 'f') {
		(void)fprintf(stderr,
		    "faults: 'remove' deletes a server; to end this fault, run "
		    "'faults heal %s'\n",
		    word);
		return EX_USAGE;
	}
	s.lab = o->lab;
	if (faults_lock(&s, &et) < 0)
		return -1;
	faults_unlock(&s);
	for (unsigned i = 0; i < s.count; i++)
		if (s.fault[i].id == id)
			(void)fprintf(stderr,
			    "faults: warning: 'remove %s' deletes server %s; "
			    "'faults heal %s' ends the fault with this ID\n",
			    word, word, word);
	return -1;
}

static int
run_fault(struct options *o, int argc, char **argv)
{
	struct errtext et = {""};
	uint64_t id;
	int ret;

	if (strcmp(argv[0], "remove") == 0 && argc == 2 &&
	    (ret = check_removal(o, argv[1])) >= 0)
		return ret;
	/* "pause N TIME" is the same as "--for TIME pause N" */
	if (strcmp(argv[0], "pause") == 0 && argc == 3) {
		if (o->for_ms > 0)
			return fail_usage("pause: --for cannot be combined "
					  "with the duration argument",
			    argv[2]);
		if (units_duration_ms(argv[2], &o->for_ms) < 0 ||
		    o->for_ms == 0)
			return fail_usage("pause: invalid time", argv[2]);
		argc--;
	}
	ret = name_leader(o, argc - 1, argv + 1, &et);
	if (ret < 0)
		return report_error(ret, &et);
	if (o->for_ms > 0)
		ret = run_timed_fault(&o->lab, argc, argv, o->for_ms, &et);
	else
		ret = fault_begin(&o->lab, argc, argv, 0, false, &id, &et);
	if (ret < 0)
		return report_error(ret, &et);
	return ret > 0 ? 128 + ret : 0;
}

/* ---- options ------------------------------------------------------------- */

/* Handle one option.  Return -1 to continue, or the program's exit status. */
static int
take_option(struct options *o, int option)
{
	switch (option) {
	case LAB:
		o->lab_dir = optarg;
		return -1;
	case FOR:
		if (units_duration_ms(optarg, &o->for_ms) < 0 || o->for_ms == 0)
			return fail_usage("--for: invalid time", optarg);
		return -1;
	case REALLY:
		o->really = true;
		return -1;
	case ALL:
		o->all = true;
		return -1;
	case SEED:
		if (units_u64(optarg, &o->seed) < 0)
			return fail_usage("--seed: invalid number", optarg);
		return -1;
	case KINDS:
		o->kinds = optarg;
		return -1;
	case DRY_RUN:
		o->dry_run = true;
		return -1;
	case RESET:
		o->reset = true;
		return -1;
	case ROUNDS:
		if (units_u64(optarg, &o->rounds) < 0 || o->rounds == 0 ||
		    o->rounds > ROUNDS_MAX)
			return fail_usage("--rounds: expected a number from 1 "
					  "to 1000, but found",
			    optarg);
		return -1;
	case JSON:
		o->json = true;
		return -1;
	case VERSION:
		(void)printf("faults %s\n", raftkit_version);
		return 0;
	default:
		return EX_USAGE;
	}
}

/*
 * If the user gave an option that the command does not support, return the name
 * of the option.  Otherwise return NULL.
 */
static const char *
stray_option(const struct options *o, const char *name)
{
	bool is_nemesis = strcmp(name, "nemesis") == 0;

	if ((o->all || o->reset) && strcmp(name, "heal") != 0)
		return "--all or --reset";
	if ((o->kinds != NULL || o->seed != 0) && !is_nemesis)
		return "--seed or --kinds";
	if (o->dry_run && !is_nemesis && strcmp(name, "run") != 0)
		return "--dry-run";
	if (o->for_ms > 0 && is_useless(FOR, name))
		return "--for";
	if (o->rounds > 0 && strcmp(name, "repro") != 0)
		return "--rounds";
	if (o->json && strcmp(name, "repro") != 0 &&
	    strcmp(name, "list") != 0 && strcmp(name, "probe") != 0)
		return "-j";
	return NULL;
}

/*
 * getopt would read a clock offset such as "-5m" as an option.  No option of
 * this program begins with a digit.  Therefore put a mark before each word that
 * looks like a negative number, so that getopt treats the word as an operand.
 */
#define MARK '\001'

static int
mark_numbers(int argc, char **argv)
{
	for (int i = 1; i < argc; i++) {
		char *marked;

		if (argv[i][0] != '-' ||
		    (argv[i][1] != '.' &&
			(argv[i][1] < '0' || argv[i][1] > '9')))
			continue;
		/* the copy is never freed, because argv points to it */
		if (asprintf(&marked, "%c%s", MARK, argv[i]) < 0)
			return -ENOMEM;
		argv[i] = marked;
	}
	return 0;
}

static int
run_line(int argc, char **argv)
{
	static struct options o;
	const struct command *c;
	const char *stray;
	char why[64];
	int opt, status;

	if (mark_numbers(argc, argv) < 0)
		return EX_OSERR;
	while ((opt = options_next(options, NULL, true, argc, argv, NULL)) !=
	       OPTIONS_END) {
		if (opt == HELP)
			return print_help(
			    program_named_command(&program, argc, argv));
		if ((status = take_option(&o, opt)) >= 0)
			return status;
	}
	argc -= optind;
	argv += optind;
	for (int i = 0; i < argc; i++)
		argv[i] += argv[i][0] == MARK;
	if (argc == 0)
		return fail_usage("no command given", NULL);
	if (strcmp(argv[0], "help") == 0)
		return print_help(argv[1]);
	if (program_find_command(&program, argv[0]) == NULL)
		return fail_unknown(argv[0]);
	/* For the name of a fault, c is the empty last row. */
	for (c = commands; c->name != NULL && strcmp(c->name, argv[0]) != 0;
	     c++)
		continue;
	stray = stray_option(&o, argv[0]);
	if (stray != NULL) {
		(void)snprintf(
		    why, sizeof(why), "%.32s does not accept", argv[0]);
		return fail_usage(why, stray);
	}
	/* the `repro` command prints text instead of JSON even if standard
	 * output is not a terminal */
	if (c->run != cmd_repro && !isatty(STDOUT_FILENO))
		o.json = true;
	if (c->run != cmd_repro && open_lab(&o, argv[0], &status) < 0)
		return status;
	if (c->name == NULL)
		return run_fault(&o, argc, argv);
	return c->run(&o, argc - 1, argv + 1);
}

int
faults_main(int argc, char **argv)
{
	const int status = run_line(argc, argv);

	if (status == EX_USAGE)
		program_suggest_help(
		    &program, program_named_command(&program, argc, argv));
	return status;
}
