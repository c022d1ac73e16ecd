/*
 * main.c - raftstep: control a simulated cluster step by step.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftctl/lib/program/options.h"
#include "raftctl/lib/program/standard_streams.h"
#include "raftctl/lib/program/version.h"
#include "raftd/step/prompt.h"
#include "raftd/step/script.h"

enum { OPT_ECHO, OPT_REWRITE, OPT_HELP, OPT_VERSION };

static const struct program_option options[] = {
    [OPT_ECHO] = {"echo", 0, NULL,
	"print each command that is read from a pipe"},
    [OPT_REWRITE] = {"rewrite", 0, NULL,
	"update each FILE to expect the actual output"},
    [OPT_HELP] = {"help", 'h', NULL, "print this help"},
    [OPT_VERSION] = {"version", 'V', NULL, "print the version"},
    {NULL, 0, NULL, NULL},
};

static void
usage(void)
{
	(void)puts("usage: raftstep [--echo]\n"
		   "       raftstep [--rewrite] FILE ...\n");
	options_print(stdout, options);
	(void)puts("\nCommands at the prompt and in scenario files:");
	script_help(stdout);
}

static int
usage_error(const char *text)
{
	(void)fprintf(stderr, "raftstep: %s\nTry 'raftstep --help'.\n", text);
	return EX_USAGE;
}

/* Return true for the operand "help", unless a scenario has this name. */
static bool
is_help(const char *word)
{
	return word != NULL && strcmp(word, "help") == 0 &&
	       access(word, F_OK) < 0;
}

static int
run_files(char **path, bool rewrite)
{
	unsigned passed = 0, failed = 0;
	int ret;

	for (; *path != NULL; path++) {
		ret = scenario_run(*path, rewrite);
		if (ret < 0)
			return ret == -ENOENT ? EX_NOINPUT : EX_DATAERR;
		passed += ret == 1;
		failed += ret == 0;
	}
	(void)printf("%u passed, %u failed\n", passed, failed);
	return failed == 0 ? 0 : 1;
}

int
main(int argc, char *argv[])
{
	bool given[OPT_VERSION + 1] = {false};
	char error[OPTIONS_ERROR_MAX];
	int i;

	streams_init();
	while ((i = options_next(options, NULL, true, argc, argv, error)) >= 0)
		given[i] = true;
	if (i == OPTIONS_ERROR)
		return usage_error(error);
	if (given[OPT_HELP] || is_help(argv[optind])) {
		usage();
		return 0;
	}
	if (given[OPT_VERSION]) {
		(void)printf("raftstep %s\n", raftkit_version);
		return 0;
	}
	if (optind < argc)
		return given[OPT_ECHO]
			   ? usage_error("--echo cannot be used with files")
			   : run_files(argv + optind, given[OPT_REWRITE]);
	if (given[OPT_REWRITE])
		return usage_error("--rewrite requires at least one FILE");
	return isatty(STDIN_FILENO) ? prompt_terminal()
				    : prompt_pipe(given[OPT_ECHO]);
}
