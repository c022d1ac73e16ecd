/*
 * cmd_complete.c - complete: print the completions of a word.
 */
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/commands.h"
#include "raftctl/command/complete.h"

static void
print_cb(const char *text, void *ctx)
{
	(void)ctx;
	output_bytes(text, strlen(text));
	output_bytes("\n", 1);
}

int
cmd_complete(struct cli *cli, int argc, char **argv)
{
	const char *quotes = getenv("RAFT_COMPLETE_QUOTES");

	(void)cli_next_option(cli, 1, argv);
	/* All arguments are words to complete, not options of this command. */
	complete_words(cli, argc - 1, argv + 1,
	    quotes != NULL && strcmp(quotes, "1") == 0, print_cb, NULL);
	return 0;
}
