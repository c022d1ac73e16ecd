/*
 * quick_start.c - quick_start.so: let jq 1.6 start ten times as fast.
 *
 * At each start, jq 1.6 compiles all the functions that are written in its own
 * language, in a time that grows with the square of their number.  Preloaded,
 * this library hides those that the program cannot call.  The program and the
 * remaining functions are unchanged, and so are the results.  If a needed
 * function were hidden, jq would refuse to compile the program.
 *
 * jq passes each text to the same function of its scanner: first the program
 * and its modules, and then its own functions.
 */
#include <ctype.h>
#include <dlfcn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The functions of other versions of jq start differently. */
#define FUNCTIONS_START "def halt_error: halt_error(5);\ndef error: error(.);\n"
/* The parser calls these functions for "break", "..", "=" and "|=". */
#define IMPLICIT_CALLS "error recurse _assign _modify"
#define DEFINITION "\ndef "

void *jq_yy_scan_bytes(const char *text, int len, void *scanner);

/* All text that can call a function. */
static char *callers;

static void
add_caller(const char *text, size_t len)
{
	char *old = callers;

	if (asprintf(&callers, "%s %.*s ", old != NULL ? old : IMPLICIT_CALLS,
		(int)len, text) < 0)
		abort();
	free(old);
}

static bool
is_in_name(char c)
{
	return isalnum((unsigned char)c) || c == '_';
}

/* Return true if a caller has the name with which the text starts. */
static bool
is_called(const char *text)
{
	const char *end = strchr(callers, '\0');
	size_t len = 0;

	while (is_in_name(text[len]))
		len++;
	for (const char *p = callers;
	     (p = memmem(p, (size_t)(end - p), text, len)) != NULL; p++) {
		if ((p == callers || !is_in_name(p[-1])) && !is_in_name(p[len]))
			return true;
	}
	return false;
}

/*
 * Replace unused definitions by blanks.  A function can only call itself and
 * earlier ones, so one pass from the end finds all callers.
 */
static void
hide_unused(char *text, size_t len)
{
	const size_t prefix_len = strlen(DEFINITION);
	size_t end = len;

	for (size_t at = len; at-- > 0;) {
		if (text[at] != '\n' ||
		    strncmp(text + at, DEFINITION, prefix_len) != 0)
			continue;
		if (is_called(text + at + prefix_len))
			add_caller(text + at, end - at);
		else
			memset(text + at + 1, ' ', end - at - 1);
		end = at;
	}
}

void *
jq_yy_scan_bytes(const char *text, int len, void *scanner)
{
	void *(*scan)(const char *, int, void *);
	char *copy = strndup(text, (size_t)len);
	void *buffer;

	*(void **)&scan = dlsym(RTLD_NEXT, "jq_yy_scan_bytes");
	if (scan == NULL || copy == NULL)
		abort();
	if (callers == NULL ||
	    strncmp(copy, FUNCTIONS_START, strlen(FUNCTIONS_START)) != 0) {
		add_caller(text, (size_t)len);
	} else if (!is_called("builtins")) {
		hide_unused(copy, strlen(copy));
		text = copy;
	}
	/* The scanner makes its own copy. */
	buffer = scan(text, len, scanner);
	free(copy);
	return buffer;
}
