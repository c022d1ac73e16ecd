/*
 * lincheck_html.h - write the result of a check as an HTML page.
 *
 * The page begins with the explanation of the conflict, and with one row for
 * each of its operations.  It uses no scripts and no external files.
 */
#ifndef LOADGEN_JUDGE_EXPLAIN_LINCHECK_HTML_H
#define LOADGEN_JUDGE_EXPLAIN_LINCHECK_HTML_H

#include "loadgen/judge/explain/conflict.h"

#include <stdio.h>

struct linhtml_view {
	const char *title; /* name of the history */
	const char *verdict;
	const char *why;		 /* reason for the verdict, or NULL */
	const struct conflict *conflict; /* NULL unless there is a violation */
};

/* Return 0 or -EIO. */
int linhtml_write(FILE *, const struct history *, const struct linhtml_view *);

#endif
