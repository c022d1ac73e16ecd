/*
 * text_file.c - read text files with different encodings and line ends.
 */
#include "raftctl/lib/base/text_file.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/array.h"

#define CHUNK_LEN 65536u

static bool
begins_with(const char *head, size_t len, const char *mark, size_t mark_len)
{
	return len >= mark_len && memcmp(head, mark, mark_len) == 0;
}

int
text_mark(const char *head, size_t len, struct errtext *et)
{
	const char *name = NULL;

	if (begins_with(head, len, "\xef\xbb\xbf", 3))
		return 3;
	if (begins_with(head, len, "\xff\xfe\0\0", 4) ||
	    begins_with(head, len, "\0\0\xfe\xff", 4))
		name = "UTF-32";
	/* UTF-16 without a byte-order mark: each ASCII character includes a
	 * zero byte. */
	else if (begins_with(head, len, "\xff\xfe", 2) ||
		 begins_with(head, len, "\xfe\xff", 2) ||
		 (len >= 4 && head[0] != '\0' && head[1] == '\0' &&
		     head[2] != '\0' && head[3] == '\0') ||
		 (len >= 4 && head[0] == '\0' && head[1] != '\0' &&
		     head[2] == '\0' && head[3] != '\0'))
		name = "UTF-16";
	if (name == NULL)
		return 0;
	return errtext(
	    et, -EBADMSG, "the text is encoded as %s: save it as UTF-8", name);
}

int
text_clean(char *text, size_t *len, struct errtext *et)
{
	int mark = text_mark(text, *len, et);
	const char *from, *end = text + *len;
	unsigned line = 1;
	char *to = text;

	if (mark < 0)
		return mark;
	for (from = text + mark; from < end; from++) {
		if (*from == '\0')
			return errtext(
			    et, -EBADMSG, "line %u: contains a NUL byte", line);
		if (*from == '\r' && from + 1 < end && from[1] == '\n')
			continue;
		*to = *from == '\r' ? '\n' : *from;
		line += *to++ == '\n';
	}
	*len = (size_t)(to - text);
	return 0;
}

char *
text_read_all(FILE *f, size_t len_max, size_t *len, int *error)
{
	size_t cap = 0, n;
	char *text = array_grow(NULL, &cap, CHUNK_LEN, 1), *more;

	*len = 0;
	*error = text == NULL ? -ENOMEM : 0;
	while (*error == 0 && (n = fread(text + *len, 1, cap - *len, f)) > 0) {
		*len += n;
		if (*len > len_max) {
			*error = -EFBIG;
		} else if (*len == cap) {
			more = array_grow(text, &cap, cap + 1, 1);
			*error = more == NULL ? -ENOMEM : 0;
			text = more != NULL ? more : text;
		}
	}
	if (*error == 0 && ferror(f))
		*error = -EIO;
	if (*error == 0)
		return text;
	free(text);
	return NULL;
}

int
text_load(const char *path, size_t len_max, char **text, size_t *len,
    struct errtext *et)
{
	FILE *f = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
	struct errtext why = {""};
	size_t n;
	char *all;
	int error;

	if (f == NULL)
		return errtext(et, -errno, "cannot open '%.100s': %m", path);
	all = text_read_all(f, len_max, &n, &error);
	if (error == -EIO)
		(void)errtext(et, 0, "cannot read '%.100s': %m", path);
	else if (error < 0)
		(void)errtext(et, 0, "'%.100s': %s", path,
		    error == -EFBIG ? "the file is too long" : "out of memory");
	if (f != stdin)
		(void)fclose(f);
	if (error < 0)
		return error;
	error = text_clean(all, &n, &why);
	if (error < 0) {
		free(all);
		return errtext(et, error, "'%.100s': %.140s", path, why.text);
	}
	all[n] = '\0';
	*text = all;
	*len = n;
	return 0;
}
