/*
 * late_options.c - move options that follow operands before the operands.
 */
#include "raftctl/cli/late_options.h"

#include <ctype.h>
#include <getopt.h>
#include <string.h>

const struct command_form *
late_options_form(const struct command *c, const char *first)
{
	const struct command_form *f = c->forms;

	while (f->verb != NULL && strcmp(f->verb, first) != 0)
		f++;
	return f;
}

static bool
have_options_ended(const struct command_form *f, int operands)
{
	return f->options_end != 0 && operands >= f->options_end;
}

bool
late_options_allowed(const struct command_form *f, int operands)
{
	return !have_options_ended(f, operands) && operands + 1 != f->text_at;
}

/* Return true for "-x" and "--name", but not for "-" or a negative number. */
static bool
is_option(const struct command *c, const char *word)
{
	if (word[0] != '-' || word[1] == '\0')
		return false;
	for (const struct program_option *o = c->options; o->name != NULL; o++)
		if (o->letter == word[1])
			return true;
	return word[1] == '-' || isalpha((unsigned char)word[1]);
}

/*
 * Return the number of words of the option in argv[at]: 2 if the next word is
 * its argument, else 1.  Return 0 and set `error` if the option is invalid.
 */
static int
count_option_words(
    const struct command *c, int argc, char **argv, int at, char *error)
{
	optind = 0;
	do {
		if (options_next(c->options, cli_globals(), false,
			argc - at + 1, argv + at - 1, error) < 0)
			return 0;
	} while (optind == 1); /* more letters follow, as in -fj */
	return optind - 1;
}

/* Move argv[from] to the lower index `to`, and keep the order of the rest. */
static void
move_word(char **argv, int from, int to)
{
	char *word = argv[from];

	memmove(argv + to + 1, argv + to, (size_t)(from - to) * sizeof(*argv));
	argv[to] = word;
}

int
late_options_move(struct cli *cli, int argc, char **argv)
{
	const struct command *c = cli->command;
	const struct command_form *f;
	bool has_text = true;
	char error[OPTIONS_ERROR_MAX];
	int option, first, end, words;

	optind = 0;
	while ((option = options_next(
		    c->options, cli_globals(), false, argc, argv, error)) >= 0)
		/* `elect --observe NAME` has no value */
		if (option < OPTIONS_COMMON &&
		    strcmp(c->options[option].name, "observe") == 0)
			has_text = false;
	first = optind;
	if (option == OPTIONS_ERROR || first == argc ||
	    strcmp(argv[first - 1], "--") == 0)
		return -1;
	f = late_options_form(c, argv[first]);
	for (end = first; end < argc && strcmp(argv[end], "--") != 0; end++)
		continue;
	if (has_text && end - first == f->text_at)
		return -1;
	for (int at = first; at < end && !have_options_ended(f, at - first);) {
		if (!is_option(c, argv[at])) {
			at++;
			continue;
		}
		words = count_option_words(c, end, argv, at, error);
		if (words == 0)
			return cli_usage(cli, "%s", error);
		while (words-- > 0)
			move_word(argv, at++, first++);
	}
	return -1;
}
