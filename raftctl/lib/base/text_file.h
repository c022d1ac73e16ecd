/*
 * text_file.h - read text files with different encodings and line ends.
 *
 * Some editors and systems write a byte-order mark, end lines with CRLF, or use
 * UTF-16.  This module removes the mark and replaces all line ends by newlines,
 * so that parsers see only newlines.  For UTF-16 and UTF-32, the user gets an
 * error that names the encoding.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_FILE_H
#define RAFTCTL_LIB_BASE_TEXT_FILE_H

#include <stddef.h>
#include <stdio.h>

#include "raftctl/lib/base/errtext.h"

/*
 * Return the length of the byte-order mark at the beginning of a text, or 0.
 * Return -EBADMSG if the text is UTF-16 or UTF-32.  This function needs only
 * the first four bytes of the text.
 */
int text_mark(const char *head, size_t len, struct errtext *);

/*
 * Remove the byte-order mark, replace CRLF and single CRs by newlines, and set
 * *len to the new length.  Return 0, or -EBADMSG if the text has another
 * encoding or contains a NUL.
 */
int text_clean(char *text, size_t *len, struct errtext *);

/*
 * Read a stream to its end.  Return the content, and set *len.  The buffer has
 * space for a NUL after the content, and the caller frees it.  After an error,
 * return NULL and set *error to -EFBIG if the content is longer than len_max,
 * or to -EIO or -ENOMEM.
 */
char *text_read_all(FILE *, size_t len_max, size_t *len, int *error);

/*
 * Read a whole file, clean it with text_clean(), and append a NUL.  "-" is
 * standard input.  The caller frees *text.
 *
 * Return 0; -EFBIG if the file is longer than len_max; -EBADMSG, see
 * text_clean(); -EIO if the file cannot be read; -ENOMEM; or the error of
 * fopen(3).  The error text contains the file name.
 */
int text_load(const char *path, size_t len_max, char **text, size_t *len,
    struct errtext *);

#endif
