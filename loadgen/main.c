/*
 * main.c - loadgen: create load, measure it, and check recorded histories.
 */
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#include "loadgen/conditions.h"
#include "loadgen/loadgen_commands.h"
#include "raftctl/lib/program/command_table.h"
#include "raftctl/lib/program/standard_streams.h"
#include "raftctl/lib/program/version.h"

struct command {
	COMMAND_TEXTS;
	int (*run)(int argc, char **argv);
};

static const struct command commands[] = {
    {"run", "[-s ADDR,...] [options]",
	"put load on a cluster and measure throughput and latency", cmd_run},
    {"sweep", "[--clients N,... | --rate R,...] [options]",
	"measure the latency under increasing load, and plot it", cmd_sweep},
    {"check", "[options] HISTORY",
	"check whether recorded operations are linearizable", cmd_check},
    {"bench", "steady|failover|snapshot|reconfigure [options]",
	"start a cluster on this machine and benchmark it", cmd_bench},
    {"report", "[-o FILE [--faults FILE]] RUN ...",
	"compare the results of run, sweep or bench, as text or on a page",
	cmd_report},
    {NULL, NULL, NULL, NULL},
};

enum { HELP, VERSION };
static const struct program_option options[] = {
    [HELP] = {"help", 'h', NULL, "print this help; after COMMAND: its options"},
    [VERSION] = {"version", 'V', NULL, "print the version"},
    {0},
};

static const struct command_hint hints[] = {
    {"put write set", "did you mean 'run --mix put=1'?"},
    {"get read range", "did you mean 'run --load --mix get=1'?"},
    {"load start stress test", "did you mean 'run'?"},
    {"benchmark perf", "'run' measures your cluster, and 'bench' a new one"},
    {"steady failover snapshot reconfigure", "write 'bench' before it"},
    {"verify analyze validate", "did you mean 'check'?"},
    {"plot graph html compare", "did you mean 'report'?"},
    {0},
};

static const struct program program = {.name = "loadgen",
    .usage = "loadgen COMMAND [options] ...",
    .tables = {{commands, sizeof(*commands)}},
    .options = options,
    .hints = hints};

/* Print the help of the program, or let a command print its own. */
static int
print_help(char *name)
{
	char *argv[] = {name, (char[]){"--help"}, NULL};
	const struct command *c;

	if (name == NULL) {
		program_print_help(&program, NULL, NULL);
		return 0;
	}
	c = program_find_command(&program, name);
	return c != NULL ? c->run(2, argv)
			 : program_fail_unknown(&program, name);
}

/* Return true if a command has the word -h, unless it can be a value. */
static bool
has_short_help(int argc, char **argv)
{
	for (int i = 1; i < argc && strcmp(argv[i], "--") != 0; i++)
		if (strcmp(argv[i], "-h") == 0 && argv[i - 1][0] != '-')
			return true;
	return false;
}

static int
run_command(int argc, char **argv)
{
	const struct command *c = program_find_command(&program, argv[0]);
	int status;

	if (strcmp(argv[0], "help") == 0)
		return print_help(argv[1]);
	if (c == NULL)
		return program_fail_unknown(&program, argv[0]);
	if (has_short_help(argc, argv))
		return print_help(argv[0]);
	status = c->run(argc, argv);
	/* Some errors of `check` are JSON, so it prints this line itself. */
	if (status == EX_USAGE && c->run != cmd_check)
		program_suggest_help(&program, c->name);
	return status;
}

int
main(int argc, char **argv)
{
	char error[OPTIONS_ERROR_MAX];

	streams_init();
	conditions_save_command(argc, argv);
	if (argc > 1 && argv[1][0] != '-')
		return run_command(argc - 1, argv + 1);
	switch (options_next(options, NULL, false, argc, argv, error)) {
	case HELP:
		return print_help(NULL);
	case VERSION:
		printf("loadgen %s\n", raftkit_version);
		return 0;
	case OPTIONS_ERROR:
		fprintf(stderr,
		    "loadgen: %s\nloadgen: options follow the command, as in "
		    "'loadgen run --clients 8'\n",
		    error);
		break;
	default:
		fputs("loadgen: no command given\n", stderr);
	}
	program_suggest_help(&program, NULL);
	return EX_USAGE;
}
