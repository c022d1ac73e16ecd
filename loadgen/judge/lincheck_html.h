/*
 * lincheck_html.h - write the result of a check as an HTML page.  The page
 * shows the operations on a time line, and marks the operations that conflict.
 *
 * The page uses no scripts and no external files.  Text from clients is
 * escaped, and bytes that are not printable become \xNN.
 */
#ifndef LOADGEN_JUDGE_LINCHECK_HTML_H
#define LOADGEN_JUDGE_LINCHECK_HTML_H

#include "loadgen/judge/history.h"

#include <stdio.h>

/*
 * The window contains the operations that conflict.  The page also shows up to
 * this many operations on the same key before the window, and as many after it.
 */
#define LINHTML_CONTEXT_MAX 50
/* Maximum number of operations on the page. */
#define LINHTML_OPS_MAX 2000

struct linhtml_view {
	const char *title; /* name of the history */
	const char *verdict;
	const char *why; /* reason for the verdict, or NULL */
	/* conflicting operations, sorted by invocation; if there are none,
	 * the page has no time line */
	const size_t *window;
	size_t window_n;
	/* the operation in the window that cannot be explained */
	size_t culprit;
};

/* Return 0, -ENOMEM or -EIO. */
int linhtml_write(FILE *, const struct history *, const struct linhtml_view *);

#endif
