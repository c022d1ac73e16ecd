/*
 * setting_lines.c - parse the lines of raftd.conf(5) and raftkit-client(5).
 */
#include "raftctl/lib/base/setting_lines.h"

#include <string.h>

#include "raftctl/lib/base/text_file.h"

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
		const int mark_len = text_mark(line, strlen(line), NULL);
		size_t indent;

		if (mark_len > 0)
			line += mark_len;
		indent = strspn(line, SPACES);
		line += indent;
		l->number++;
		l->is_indented = indent > 0;
		if (*line != '\0' && *line != '#' && *line != ';') {
			(void)cut_at(line, ';');
			return line;
		}
	}
	return NULL;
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
setting_unquote(char *value)
{
	const size_t len = strlen(value);

	if (len < 2 || (value[0] != '"' && value[0] != '\'') ||
	    value[len - 1] != value[0])
		return false;
	memmove(value, value + 1, len - 2);
	value[len - 2] = '\0';
	return true;
}
