/*
 * text_file.c - read the text that people save.
 */
#include "raftctl/lib/base/text/text_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/text/utf8.h"

#define CHUNK_LEN 65536u

const char *
text_trim(const char *line, size_t *len)
{
	while (*len >= strlen(TEXT_MARK) &&
	       memcmp(line, TEXT_MARK, strlen(TEXT_MARK)) == 0) {
		line += strlen(TEXT_MARK);
		*len -= strlen(TEXT_MARK);
	}
	while (*len > 0 && line[*len - 1] == '\r')
		--*len;
	return line;
}

static bool
has_comment(const char *line, size_t len)
{
	return memchr(line, '#', len) != NULL || memchr(line, ';', len) != NULL;
}

int
text_check(const char *line, size_t len, enum text_kind kind, uint64_t number,
    struct errtext *et)
{
	const char *cause;
	size_t valid;

	line = text_trim(line, &len);
	valid = kind == TEXT_BYTES ? len : utf8_valid_len(line, len);
	if (memchr(line, '\0', len) != NULL)
		cause = "contains a NUL byte: save it as UTF-8, not UTF-16";
	else if (kind != TEXT_BYTES && memchr(line, '\r', len) != NULL)
		cause = "contains a carriage return: end lines with LF or CRLF";
	else if (valid < len &&
		 (kind == TEXT_PLAIN || !has_comment(line, valid)))
		cause = "not UTF-8: save it as UTF-8, not Latin-1 or UTF-16";
	else
		return 0;
	return errtext(
	    et, -EBADMSG, "line %llu: %s", (unsigned long long)number, cause);
}

int
text_clean(char *text, size_t len, enum text_kind kind, uint64_t number,
    struct errtext *et)
{
	char *to = text;

	for (size_t at = 0; at < len; number++) {
		const char *line = text + at;
		const char *newline = memchr(line, '\n', len - at);
		size_t n =
		    newline != NULL ? (size_t)(newline - line) : len - at;

		if (text_check(line, n, kind, number, et) < 0)
			return -EBADMSG;
		at += n + 1;
		line = text_trim(line, &n);
		to = (char *)memmove(to, line, n) + n;
		if (newline != NULL)
			*to++ = '\n';
	}
	*to = '\0';
	return 0;
}

char *
text_peek(char *buf, size_t size, const char *format, ...)
{
	char path[PATH_MAX];
	ssize_t n = 0;
	va_list ap;
	int fd, len;

	va_start(ap, format);
	len = vsnprintf(path, sizeof(path), format, ap);
	va_end(ap);
	fd = len < PATH_MAX ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	if (fd >= 0) {
		n = read(fd, buf, size - 1);
		(void)close(fd);
	}
	buf[n > 0 ? n : 0] = '\0';
	return buf;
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
text_load(const char *path, size_t len_max, enum text_kind kind, char **text,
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
	error = text_clean(all, n, kind, 1, &why);
	if (error < 0) {
		free(all);
		return errtext(et, error, "'%.100s': %.140s", path, why.text);
	}
	*text = all;
	return 0;
}
