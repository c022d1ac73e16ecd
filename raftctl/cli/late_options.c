/*
 * late_options.c - move options that follow operands before the operands.
 */
#include "raftctl/cli/late_options.h"

#include <ctype.h>
#include <getopt.h>
#include <limits.h>
#include <string.h>

/* Commands that are not listed accept options after any operand. */
static const struct rule {
	const char *command;
	/* Further words belong to a command that lacks its "--".  With 0, the
	 * command accepts no late options. */
	int operands_max;
	/* The second operand is any text, and can look like an option. */
	bool has_text;
} rules[] = {
    {"put", 2, true},
    {"append", 2, true},
    {"ask", 2, true},
    {"elect", 2, true},
    {"lock", 1, false},
    {"watch", 1, false},
    {"tail", 1, false},
    {"replicate", 1, false},
    /* a late option could also be a key to delete */
    {"del", 0, false},
    {"complete", 0, false},
};

static struct rule
find_rule(const struct command *c)
{
	for (size_t i = 0; i < sizeof(rules) / sizeof(rules[0]); i++)
		if (strcmp(rules[i].command, c->name) == 0)
			return rules[i];
	return (struct rule){c->name, INT_MAX, false};
}

bool
late_options_allowed(const struct command *c, int operands)
{
	struct rule r = find_rule(c);

	return operands <= r.operands_max && !(r.has_text && operands == 1);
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
	struct rule r = find_rule(c);
	char error[OPTIONS_ERROR_MAX];
	int option, first, end, words;

	optind = 0;
	while ((option = options_next(
		    c->options, cli_globals(), false, argc, argv, error)) >= 0)
		/* `elect --observe NAME` has no value */
		if (option < OPTIONS_COMMON &&
		    strcmp(c->options[option].name, "observe") == 0)
			r.has_text = false;
	first = optind;
	if (option == OPTIONS_ERROR || first == argc ||
	    strcmp(argv[first - 1], "--") == 0)
		return -1;
	if (strcmp(c->name, "wait") == 0 && strcmp(argv[first], "key") == 0)
		r.has_text = true;
	for (end = first; end < argc && strcmp(argv[end], "--") != 0; end++)
		continue;
	if (r.has_text && end - first == 2)
		return -1;
	/* In `job add QUEUE VALUE`, the third operand is any text. */
	if (strcmp(c->name, "job") == 0 && strcmp(argv[first], "add") == 0 &&
	    end - first == 3)
		return -1;
	for (int at = first; at < end && at - first <= r.operands_max;) {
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
