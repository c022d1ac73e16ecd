/*
 * command_table.h - the commands of a program in one table, for its help, for
 * finding a command, and for the advice after a wrong one.
 *
 * Each program runs its commands with arguments of its own, so it defines the
 * type of the rows.  That type begins with COMMAND_TEXTS.  All tables end with
 * a row of NULLs.
 */
#ifndef RAFTCTL_LIB_PROGRAM_COMMAND_TABLE_H
#define RAFTCTL_LIB_PROGRAM_COMMAND_TABLE_H

#include <stddef.h>

#include "raftctl/lib/program/options.h"

/* The name, the operands for the usage text, and a description of one line. */
#define COMMAND_TEXTS const char *name, *args, *help

struct command_table {
	const void *rows; /* NULL: unused */
	size_t row_size;
};
#define COMMAND_TABLES_MAX 2

/* A heading in the list of commands, and the command that follows it. */
struct command_subject {
	const char *first, *title;
};

struct command_examples {
	const char *command, *lines;
};

/* Commands of similar tools, separated by blanks, and what to use instead. */
struct command_hint {
	const char *words, *advice;
};

struct program {
	const char *name;
	const char *usage; /* the text after "usage: " */
	struct command_table tables[COMMAND_TABLES_MAX];
	/* If the help of an option begins like "with save or load:", the help
	 * of the other commands omits it. */
	const struct program_option *options;
	/* The following may be NULL. */
	const struct command_subject *subjects;
	const struct command_examples *examples;
	const struct command_hint *hints;
	const char *notes; /* lines after the options */
};

/* Return the row of the command with this name, or NULL. */
const void *program_find_command(const struct program *, const char *name);
/* Return the first word after argv[0] that is a command, or NULL. */
const char *program_named_command(
    const struct program *, int argc, char *const argv[]);

/*
 * Print the help of an existing command, or of the program if `command` is
 * NULL.  `own` has the options of this command only, and may be NULL.
 */
void program_print_help(const struct program *, const char *command,
    const struct program_option *own);

/* Describe a word that is no command, with advice if possible.  Return text. */
#define PROGRAM_UNKNOWN_MAX 200
const char *program_explain_unknown(
    const struct program *, const char *word, char text[PROGRAM_UNKNOWN_MAX]);
/* Print to stderr how to get help.  `command` may be NULL. */
void program_suggest_help(const struct program *, const char *command);
/* Print both of the above for a word that is no command.  Return EX_USAGE. */
int program_fail_unknown(const struct program *, const char *word);

#endif
