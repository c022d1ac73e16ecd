/*
 * print.h - print the errors and the JSON lines of raftwal.
 */
#ifndef RAFTWAL_TOOL_PRINT_H
#define RAFTWAL_TOOL_PRINT_H

#include <jansson.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"

struct tool;

/* Print an error, as text or JSON, and return `status`. */
int tool_fail(const struct tool *, int status, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Print a warning to standard error, as JSON if the output is JSON. */
void tool_warn(const struct tool *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
/* Convert a negative errno value to an exit status. */
int tool_status(int error);
/*
 * Print the error of a command and return the exit status.  0 and -EPIPE are
 * not errors.
 */
int tool_finish(const struct tool *, int error, const struct errtext *);
/* Write an id as 32 hexadecimal digits to `text`, and return `text`. */
const char *tool_hex(const uint8_t id[16], char text[33]);
/*
 * Print an object on one line and free it.  -EPIPE: the reader has closed the
 * pipe.
 */
int tool_print_json(json_t *);
/*
 * Warn once if an entry or a key names REGISTRY_AUTH.  Call this function
 * before printing the entry or the key's value.
 */
void tool_warn_if_secret(const void *data, size_t len);

#endif
