/*
 * print.h - print the errors and the JSON lines of raftwal.
 */
#ifndef RAFTWAL_TOOL_SHOW_PRINT_H
#define RAFTWAL_TOOL_SHOW_PRINT_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/program/output/jsonwriter.h"

#define TOOL_FILE_MAX 128 /* size of a path below a data directory */

struct record;
struct tool;

/* Print an error, as text or JSON, and return `status`. */
int tool_fail(const struct tool *, int status, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
/* Print a warning to standard error, as text or JSON like an error. */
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
/* Return a writer with an open object, for tool_end_line(). */
struct jsonwriter tool_begin_line(const struct tool *);
/* Close the object, print it like tool_print_json(), and release the writer. */
int tool_end_line(struct jsonwriter *);
/*
 * Return the record to print.  Without --secrets, an entry that names
 * REGISTRY_AUTH becomes the command "secret" in `copy`.
 */
const struct record *tool_hide_secret(
    const struct tool *, const struct record *, struct record *copy);
/* Return true if the directory of the group has this file. */
bool tool_has_file(const struct tool *, const char *name);

#endif
