/*
 * main.c - loadgen: create load, measure it, and check recorded histories.
 */
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#include "loadgen/conditions.h"
#include "loadgen/loadgen_commands.h"
#include "raftctl/lib/program/standard_streams.h"
#include "raftctl/lib/program/version.h"

struct command {
	const char *name;
	const char *args;
	const char *help;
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
    {"report", "[--faults FILE] -o FILE RUN ...",
	"plot the results of run, sweep or bench on an HTML page", cmd_report},
    {NULL, NULL, NULL, NULL},
};

static void
usage(FILE *to)
{
	const struct command *c;

	fprintf(to, "usage: loadgen [--help | --version] command ...\n");
	for (c = commands; c->name != NULL; c++)
		fprintf(to, "       loadgen %s %s\n", c->name, c->args);
	for (c = commands; c->name != NULL; c++)
		fprintf(to, "  %-8s %s\n", c->name, c->help);
}

int
main(int argc, char **argv)
{
	const struct command *c;

	streams_init();
	if (argc < 2) {
		usage(stderr);
		return EX_USAGE;
	}
	if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0) {
		usage(stdout);
		return 0;
	}
	if (strcmp(argv[1], "--version") == 0) {
		printf("loadgen %s\n", raftkit_version);
		return 0;
	}
	conditions_save_command(argc, argv);
	for (c = commands; c->name != NULL; c++)
		if (strcmp(argv[1], c->name) == 0)
			return c->run(argc - 1, argv + 1);
	fprintf(stderr, "loadgen: no such command: '%s'\n", argv[1]);
	usage(stderr);
	return EX_USAGE;
}
