/*
 * setting_lines.h - parse the lines of files in the INI format.
 *
 * These are raftd.conf(5), raftkit-client(5), and the files in ~/.aws.
 * The functions change the text in place.  Some values can contain '#' and
 * quotes, so the caller decides whether to remove those.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_SETTING_LINES_H
#define RAFTCTL_LIB_BASE_TEXT_SETTING_LINES_H

#include <stdbool.h>
#include <stddef.h>

/* To begin, set `rest` to the text, and the other members to zero. */
struct setting_lines {
	char *rest;
	unsigned number; /* of the current line, from 1 */
	size_t indent;
};

/*
 * Return the next line that is neither blank nor a comment, or NULL.  Remove
 * the whitespace around it, and a comment that begins with ';'.
 */
char *setting_next_line(struct setting_lines *);
/* Return the name in a line "[NAME]", or NULL for any other line. */
char *setting_find_title(char *line);
/*
 * Return the value of a line "NAME = VALUE" or "NAME: VALUE", or NULL for any
 * other line.  The line stays unchanged.
 */
char *setting_find_value(char *line, size_t *name_len);
/* Remove a comment of whitespace, '#' and any text.  Return true if found. */
bool setting_cut_comment(char *text);
bool setting_is_quoted(const char *value);
/* Remove the quotes around a value.  Return true if there were any. */
bool setting_unquote(char *value);

#endif
