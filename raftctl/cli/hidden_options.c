/*
 * hidden_options.c - global options that a command hides.
 */
#include "raftctl/cli/hidden_options.h"

#include <stdio.h>
#include <string.h>

static const struct program_option *
find_by_letter(const struct program_option *o, int letter)
{
	for (; letter != 0 && o->name != NULL; o++)
		if (o->letter == letter)
			return o;
	return NULL;
}

void
hidden_record_use(
    struct cli *cli, const struct program_option *o, const char *word)
{
	if (strncmp(word, "--", 2) != 0 &&
	    find_by_letter(cli_globals(), o->letter) != NULL)
		cli->hiding = o;
}

const char *
hidden_explain(const struct cli *cli)
{
	const struct program_option *o = cli->hiding;
	static char text[160];

	if (o == NULL)
		return "";
	(void)snprintf(text, sizeof(text),
	    "; after '%s', -%c means --%s: write --%s, or put -%c before '%s'",
	    cli->command->name, o->letter, o->name,
	    find_by_letter(cli_globals(), o->letter)->name, o->letter,
	    cli->command->name);
	return text;
}
