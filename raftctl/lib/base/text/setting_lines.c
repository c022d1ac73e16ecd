/*
 * setting_lines.c - parse the lines of files in the INI format.
 */
#include "raftctl/lib/base/text/setting_lines.h"

#include <string.h>

#define SPACES " \t\r\v\f"

/* End the text before a `sign` that follows whitespace, and trim its end. */
static bool
cut_at(char *text, char sign)
{
	char *end = text, *p;
	bool is_found;

	for (p = text; *p != '\0' && (*p != sign || p == end); p++)
		if (strchr(SPACES, *p) == NULL)
			end = p + 1;
	is_found = *p != '\0';
	*end = '\0';
	return is_found;
}

char *
setting_next_line(struct setting_lines *l)
{
	char *line;

	while ((line = strsep(&l->rest, "\n")) != NULL) {
		l->number++;
		l->indent = strspn(line, SPACES);
		line += l->indent;
		if (*line != '\0' && *line != '#' && *line != ';') {
			(void)cut_at(line, ';');
			return line;
		}
	}
	return NULL;
}

char *
setting_find_title(char *line)
{
	char *end = strchr(line, ']');

	if (line[0] != '[' || end == NULL)
		return NULL;
	*end = '\0';
	(void)cut_at(line, '\0');
	return line + 1 + strspn(line + 1, SPACES);
}

char *
setting_find_value(char *line, size_t *name_len)
{
	char *sign;

	*name_len = strcspn(line, "=:" SPACES);
	sign = line + *name_len + strspn(line + *name_len, SPACES);
	if (*sign != '=' && *sign != ':')
		return NULL;
	return sign + 1 + strspn(sign + 1, SPACES);
}

bool
setting_cut_comment(char *text)
{
	return cut_at(text, '#');
}

bool
setting_is_quoted(const char *value)
{
	return (value[0] == '"' || value[0] == '\'') && value[1] != '\0' &&
	       value[strlen(value) - 1] == value[0];
}

bool
setting_unquote(char *value)
{
	const size_t len = strlen(value);

	if (!setting_is_quoted(value))
		return false;
	memmove(value, value + 1, len - 2);
	value[len - 2] = '\0';
	return true;
}
