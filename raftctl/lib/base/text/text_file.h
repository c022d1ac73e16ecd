/*
 * text_file.h - read the text that people save.
 *
 * Text is UTF-8, and its lines end with LF or CRLF.  Each line can begin with a
 * byte-order mark, because people join files.  Anything else is refused with
 * its line and cause.  No function guesses another encoding.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_TEXT_FILE_H
#define RAFTCTL_LIB_BASE_TEXT_TEXT_FILE_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "raftctl/lib/base/errtext.h"

#define TEXT_MARK "\xef\xbb\xbf"

enum text_kind {
	TEXT_PLAIN,
	TEXT_COMMENTED, /* the bytes after a '#' or ';' need not be UTF-8 */
	TEXT_BYTES,	/* a line can have any byte except NUL */
};

/* Check a line without its newline.  Return 0 or -EBADMSG. */
int text_check(const char *line, size_t len, enum text_kind, uint64_t number,
    struct errtext *);
/* Skip the marks of a line, and remove the CR of its end from *len. */
const char *text_trim(const char *line, size_t *len);
/* Check and trim the lines from `number` on, and append a NUL. */
int text_clean(
    char *text, size_t len, enum text_kind, uint64_t number, struct errtext *);

/*
 * Read the start of a file that a program has written, such as one in /proc.
 * The format gives its path.  Return buf, which is empty after an error.
 */
[[gnu::format(printf, 3, 4)]] char *text_peek(
    char *buf, size_t size, const char *format, ...);

/*
 * Read a stream to its end.  Return the content, and set *len.  The buffer has
 * space for a NUL after the content, and the caller frees it.  After an error,
 * return NULL and set *error to -EFBIG if the content is longer than len_max,
 * or to -EIO or -ENOMEM.
 */
char *text_read_all(FILE *, size_t len_max, size_t *len, int *error);

/*
 * Read a whole file, and clean it with text_clean().  "-" is standard input.
 * The caller frees *text.
 *
 * Return 0; -EFBIG if the file is longer than len_max; -EBADMSG, see
 * text_clean(); -EIO if the file cannot be read; -ENOMEM; or the error of
 * fopen(3).  The error text contains the file name.
 */
int text_load(const char *path, size_t len_max, enum text_kind, char **text,
    struct errtext *);

#endif
