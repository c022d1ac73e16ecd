/*
 * option.h - options and output files that several commands share.
 *
 * Some commands also accept the options of `loadgen run`.  These commands parse
 * their own options first, and pass the remaining arguments to
 * run_options_parse().
 */
#ifndef LOADGEN_OPTION_H
#define LOADGEN_OPTION_H

#include <stdio.h>

/*
 * Check whether argv[i] is the option `name`.  The value is either after a "="
 * or in the next argument.  Return the number of arguments that the option uses
 * (1 or 2), or 0 if argv[i] is not this option.  Set *value to the value, or to
 * NULL if the value is missing.
 */
int option_matches(char **argv, int i, const char *name, const char **value);

/*
 * Parse the value of an option as a number from `min` to `max`.  Return -1 if
 * the value is valid.  Otherwise print an error and return the exit status.
 */
int option_number(const char *name, const char *text, unsigned min,
    unsigned max, unsigned *out);

/*
 * Create a file, or use standard output if its name is "-".  Return NULL and
 * set errno after an error.
 */
FILE *option_create(const char *file);

/*
 * Flush standard output, and print an error if the result could not be written.
 * If printing has failed, the caller must pass a negative value in `failed`.
 * Return the exit status.  It is not an error if the reader has closed the
 * pipe.
 */
int option_end_output(int failed);

#endif
