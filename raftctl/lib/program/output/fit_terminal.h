/*
 * fit_terminal.h - fit text and tables of servers into the terminal's width.
 */
#ifndef RAFTCTL_LIB_PROGRAM_OUTPUT_FIT_TERMINAL_H
#define RAFTCTL_LIB_PROGRAM_OUTPUT_FIT_TERMINAL_H

#include "raftctl/lib/program/output/output.h"

/* Return the width of standard output, or SIZE_MAX if it is no terminal. */
size_t fit_width(void);
/* Print a line of text.  Break it at spaces. */
void fit_print_line(const char *text);
/*
 * Do the same as output_end().  For text on a terminal, print the errors below
 * the table, and omit columns until it fits.  `dispensable` has the paths of
 * these columns, the least important first, and ends with NULL.
 */
void fit_end_table(struct output_table *, const char *const *dispensable);

#endif
