/*
 * command_table.c - find commands, print their help, and suggest commands.
 */
#include "raftctl/lib/program/command_table.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define HELP_WIDTH 80

struct texts {
	COMMAND_TEXTS;
};

/*
 * Return row number `n` of all tables together, and copy its texts.  Return
 * NULL after the last row.
 */
static const void *
get_row(const struct program *p, size_t n, struct texts *c)
{
	for (size_t i = 0; i < COMMAND_TABLES_MAX; i++)
		for (const char *row = p->tables[i].rows; row != NULL;
		     row += p->tables[i].row_size) {
			memcpy(c, row, sizeof(*c));
			if (c->name == NULL)
				break;
			if (n-- == 0)
				return row;
		}
	return NULL;
}

static const void *
find_row(const struct program *p, const char *name, struct texts *c)
{
	const void *row;

	for (size_t i = 0; (row = get_row(p, i, c)) != NULL; i++)
		if (strcmp(c->name, name) == 0)
			break;
	return row;
}

const void *
program_find_command(const struct program *p, const char *name)
{
	struct texts c;

	return find_row(p, name, &c);
}

const char *
program_named_command(const struct program *p, int argc, char *const argv[])
{
	for (int i = 1; i < argc; i++)
		if (program_find_command(p, argv[i]) != NULL)
			return argv[i];
	return NULL;
}

/* Return true if `word` is in a list that ends with a NUL or a colon. */
static bool
has_word(const char *list, const char *word)
{
	size_t len;

	for (; (len = strcspn(list, " ,:")) > 0;
	     list += len + strspn(list + len, " ,"))
		if (len == strlen(word) && strncmp(list, word, len) == 0)
			return true;
	return false;
}

/* ---- help ---------------------------------------------------------------- */

/* Return the length of the operands up to the next place to break the line. */
static int
measure_part(const char *args)
{
	const char *bar = strstr(args + 1, " | ");

	if (bar == NULL && strncmp(args, " | ", 3) != 0 &&
	    (bar = strstr(args, "] [")) != NULL)
		bar++;
	return bar == NULL ? (int)strlen(args) : (int)(bar - args);
}

/*
 * Print the operands of a command, starting at `column`.  If the line becomes
 * too long, break it between two alternatives or two optional parts.
 */
static void
print_args(const char *args, int column)
{
	int len;

	if (*args != '\0')
		column += printf(" ");
	for (; *args != '\0'; args += len) {
		len = measure_part(args);
		if (column + len > HELP_WIDTH)
			column = printf("\n       ") - 1;
		column += printf("%.*s", len, args);
	}
}

static void
print_examples(const struct command_examples *e, const char *command)
{
	int len;

	while (
	    e != NULL && e->command != NULL && strcmp(e->command, command) != 0)
		e++;
	if (e == NULL || e->command == NULL)
		return;
	printf("\nexamples:\n");
	for (const char *s = e->lines; *s != '\0';
	     s += len + (s[len] == '\n')) {
		len = (int)strcspn(s, "\n");
		printf("  %.*s\n", len, s);
	}
}

static bool
is_for_other_commands(const struct program_option *o, const char *command)
{
	static const char with[] = "with ";

	return strncmp(o->help, with, strlen(with)) == 0 &&
	       o->help[strlen(with)] != '-' &&
	       !has_word(o->help + strlen(with), command);
}

/* Print a common option, without the names that the command's options hide. */
static void
print_common_option(
    const struct program_option *common, const struct program_option *own)
{
	struct program_option row[2] = {*common};

	for (; own != NULL && own->name != NULL; own++) {
		if (strcmp(own->name, common->name) == 0)
			return;
		if (own->letter == common->letter)
			row[0].letter = 0;
	}
	options_print(stdout, row);
}

static void
print_command(
    const struct program *p, const char *name, const struct program_option *own)
{
	const bool has_own = own != NULL && own->name != NULL;
	struct texts c;
	const void *row = find_row(p, name, &c);

	assert(row != NULL);
	print_args(c.args, printf("usage: %s [OPTIONS] %s%s", p->name, name,
			       has_own ? " [OPTIONS]" : ""));
	printf("\n\n%s\n", c.help);
	if (has_own)
		printf("\noptions of %s:\n", name);
	options_print(stdout, own);
	printf("\noptions of %s:\n", p->name);
	for (const struct program_option *o = p->options; o->name != NULL; o++)
		if (!is_for_other_commands(o, name))
			print_common_option(o, own);
}

static void
print_overview(const struct program *p)
{
	const struct command_subject *subject = p->subjects;
	struct texts c;

	printf(
	    "usage: %s\n%s", p->usage, subject == NULL ? "\ncommands:\n" : "");
	for (size_t i = 0; get_row(p, i, &c) != NULL; i++) {
		if (subject != NULL && subject->first != NULL &&
		    strcmp(subject->first, c.name) == 0)
			printf("\n%s:\n", subject++->title);
		print_args(c.args, printf("  %s", c.name));
		printf("\n      %s\n", c.help);
	}
	printf("\noptions:\n");
	options_print(stdout, p->options);
}

void
program_print_help(const struct program *p, const char *command,
    const struct program_option *own)
{
	if (command == NULL)
		print_overview(p);
	else
		print_command(p, command, own);
	if (p->notes != NULL)
		printf("\n%s", p->notes);
	if (command != NULL)
		print_examples(p->examples, command);
}

/* ---- errors -------------------------------------------------------------- */

static const char *
find_advice(const struct command_hint *h, const char *word)
{
	for (; h != NULL && h->words != NULL; h++)
		if (has_word(h->words, word))
			return h->advice;
	return strcmp(word, "version") == 0 ? "did you mean '--version'?"
					    : NULL;
}

const char *
program_explain_unknown(
    const struct program *p, const char *word, char text[PROGRAM_UNKNOWN_MAX])
{
	const char *advice = find_advice(p->hints, word);
	const int len = snprintf(
	    text, PROGRAM_UNKNOWN_MAX, "unknown command '%.80s'", word);
	const size_t left = PROGRAM_UNKNOWN_MAX - (size_t)len;
	struct texts c;

	if (advice != NULL) {
		(void)snprintf(text + len, left, "; %s", advice);
		return text;
	}
	for (size_t i = 0; get_row(p, i, &c) != NULL; i++)
		if (options_is_typo(word, strlen(word), c.name)) {
			(void)snprintf(
			    text + len, left, "; did you mean '%s'?", c.name);
			break;
		}
	return text;
}

void
program_suggest_help(const struct program *p, const char *command)
{
	fprintf(stderr, "%s: try '%s%s%s --help'\n", p->name, p->name,
	    command == NULL ? "" : " ", command == NULL ? "" : command);
}

int
program_fail_unknown(const struct program *p, const char *word)
{
	char text[PROGRAM_UNKNOWN_MAX];

	fprintf(stderr, "%s: %s\n", p->name,
	    program_explain_unknown(p, word, text));
	program_suggest_help(p, NULL);
	return EX_USAGE;
}
