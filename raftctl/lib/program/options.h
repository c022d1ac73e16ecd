/*
 * options.h - the options of a program in one table, for its help and for
 * getopt_long(3).
 *
 * A program with commands has two tables: the options of the command, and those
 * that are common to all commands.  If both tables use the same letter or name,
 * it means the option of the command.
 *
 * Long options can be abbreviated.  A new option never takes an abbreviation
 * away from a released one, see `precedence` in options.c.
 */
#ifndef RAFTCTL_LIB_PROGRAM_OPTIONS_H
#define RAFTCTL_LIB_PROGRAM_OPTIONS_H

#include <stdbool.h>
#include <stdio.h>

#define OPTIONS_MAX 96	      /* maximum number of options per table */
#define OPTIONS_ERROR_MAX 256 /* length of a message, with its NUL */

/* An option: --name, and also -letter unless `letter` is 0. */
struct program_option {
	const char *name; /* NULL: end of the table */
	int letter;
	const char *arg; /* NULL: no argument; "[N]": optional argument */
	const char *help;
};

void options_print(FILE *, const struct program_option *);
/*
 * Return true if the `len` bytes of `word` are `name` with at most one typo: a
 * wrong, missing or extra letter, or two swapped letters.
 */
bool options_is_typo(const char *word, size_t len, const char *name);

/*
 * Read the next option, and store its value in optarg.  Return the index of the
 * option in the table `own`, or OPTIONS_COMMON plus its index in the table
 * `common`.  Either table may be NULL.
 *
 * Return OPTIONS_END if there are no more options: the operands begin at
 * argv[optind].  Return OPTIONS_ERROR if the option is unknown or its value is
 * missing; in this case, `error` contains a message without a newline.
 *
 * If `anywhere` is true, accept options after operands, too.  If `error` is
 * NULL, print the message with warnx(3).
 */
enum { OPTIONS_END = -1, OPTIONS_ERROR = -2, OPTIONS_COMMON = 256 };
int options_next(const struct program_option *own,
    const struct program_option *common, bool anywhere, int argc, char **argv,
    char *error);

#endif
