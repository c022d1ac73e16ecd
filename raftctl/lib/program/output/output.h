/*
 * output.h - print the results of commands: bytes, tables, JSON lines and
 * fields.
 *
 * Data goes to standard output, everything else to standard error.  If the
 * reader of a pipe exits, that is not an error: output_ok() returns false, and
 * the command exits with 0.
 *
 * A byte string in a field NAME is printed as a string if it is valid UTF-8.
 * Otherwise, it is printed in base64, in a field NAME_b64.  The option
 * --encoding can select the form NAME_b64 or NAME_hex for all byte strings.
 * These rules apply only to MessagePack values of type bin, because values of
 * type str are always text.
 */
#ifndef RAFTCTL_LIB_PROGRAM_OUTPUT_OUTPUT_H
#define RAFTCTL_LIB_PROGRAM_OUTPUT_OUTPUT_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "raftctl/lib/program/output/jsonwriter.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

enum output_format {
	OUTPUT_DEFAULT, /* default of the command */
	OUTPUT_TEXT,
	OUTPUT_JSON,
	OUTPUT_RAW,
	OUTPUT_FIELDS,
};

/* Return 0, or -EINVAL for an unknown name. */
int output_format_by_name(const char *, enum output_format *);
int output_encoding_by_name(const char *, enum output_encoding *);

/*
 * Convert a MessagePack value to a JSON tree.  Return NULL if the value is
 * invalid or if memory runs out.  To print many records, see jsonwriter.h.
 */
json_t *output_json(struct mp_span raw, enum output_encoding);
/*
 * Add bytes to an object.  If necessary, append _b64 or _hex to the name, see
 * above.  Return 0 or -ENOMEM.
 */
int output_set_bytes(
    json_t *object, const char *name, struct mp_span, enum output_encoding);
/* Return an error as JSON: code, exit, retry, message, cause and reason. */
json_t *output_error(const struct wire_error *);

struct output_column {
	const char *title;
	const char *path; /* such as "role" or "error.cause" */
};

/*
 * A series of records of the same kind.  In the formats "json" and "fields",
 * each record is printed immediately, as is each row in the format "raw".  A
 * text table is printed in parts of OUTPUT_ROWS_MAX rows, so that its memory is
 * bounded.  A later part can widen a column.  If it adds a column, the titles
 * are printed again.
 *
 * The format "raw" prints all columns in the order of the array `columns`.  Add
 * new columns at the end, because scripts select columns by number.
 * tests/release/columns lists the existing columns.  Text output omits columns
 * without values, and puts the error columns last.
 */
#define OUTPUT_ROWS_MAX 5000
#define OUTPUT_COLUMNS_MAX 24
struct output_table {
	enum output_format format;
	/* the last column's title is NULL */
	const struct output_column *columns;
	json_t *rows; /* not printed yet */
	bool any;
	/* width of each column in the printed rows; 0: not shown */
	size_t width[OUTPUT_COLUMNS_MAX];
	/* unless 0, text output cuts the last column to fit this line width */
	size_t line_width;
};

/*
 * Begin a series.  OUTPUT_DEFAULT means text on a terminal, and JSON otherwise.
 * Records without columns cannot form a table, and are printed as JSON.
 */
void output_begin(
    struct output_table *, enum output_format, const struct output_column *);
/*
 * Print a record, or keep it for later if the output is a text table.  Take
 * ownership of the caller's reference to the record.
 */
void output_record(struct output_table *, json_t *);
/* Return the columns that a UTF-8 text takes on a terminal. */
size_t output_text_width(const char *, size_t len);
/* Return the width that the unprinted rows have in text output. */
size_t output_width(const struct output_table *);
/* Print the rows of a text table that were kept.  More rows can follow. */
void output_print_rows(struct output_table *);
void output_end(struct output_table *);
void output_drop(struct output_table *); /* discard the unprinted rows */

/*
 * Do not wait for a slow reader of a pipe before output_flush(), so that a list
 * is read while the servers still have its revision.  From then on, print only
 * with the functions of this file.  Do not use this for endless output.
 */
void output_read_ahead(void);
/* Print bytes unchanged. */
void output_bytes(const void *, size_t len);
/*
 * Return the writer for the next JSON line, with an open object.  There is only
 * one.  output_end_line() closes the object and prints the line.  If memory has
 * run out, that counts as a failed write.
 */
struct jsonwriter *output_begin_line(enum output_encoding);
void output_end_line(struct jsonwriter *);
/* Return false if the reader has exited or a write has failed. */
bool output_ok(void);
/* Flush the output, and return output_ok(). */
bool output_flush(void);
/*
 * Return false if output_ok() returns false, or if the reader of a pipe has
 * exited.  Use this function in commands that may print nothing for a long
 * time: output_ok() detects the reader's exit only after a write.
 */
bool output_is_read(void);
/*
 * Flush the output and return 0.  If some output could not be written, return
 * the exit status for that error.  Only the first call prints the error.
 */
int output_close(void);
/* After output_close(), forget errors and unwritten bytes, as a new process. */
void output_reset(void);

/* Print the line "raftctl: TEXT" to stderr, without control characters. */
void output_message(const char *fmt, ...) __attribute__((format(printf, 1, 2)));

#endif
