/*
 * jsontext.h - read JSON objects from files.
 *
 * A file can contain one object per line, objects that extend over several
 * lines, or an array of objects.  The reader detects the format.  If it finds
 * text that is not an object, it returns the rest of that line in place of an
 * object.  The caller's parser then refuses this text and reports the reason.
 *
 * An object that wraps a long array can be read in parts, so that it need not
 * fit into memory.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_JSONTEXT_H
#define RAFTCTL_LIB_BASE_TEXT_JSONTEXT_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "raftctl/lib/base/errtext.h"

/* ---- text in memory ------------------------------------------------------ */

/* The head and the tail together are the object with an empty array. */
enum jsonsplit_part {
	JSONSPLIT_WHOLE,
	JSONSPLIT_HEAD, /* the text up to and including the array's '[' */
	JSONSPLIT_ITEM, /* an element of the array */
	JSONSPLIT_TAIL, /* the text from the array's ']' on */
};

struct jsonsplit {
	/* Called with the head if an object has an array as a member; only for
	 * the first such array.  Return true to get the object in parts.  NULL:
	 * all objects are returned whole. */
	bool (*is_wrapper_cb)(const char *head, size_t len);
	enum jsonsplit_part part; /* the part that is being read */
	bool has_array;		  /* is_wrapper_cb() has seen this object */
	uint64_t line;		  /* line of the next byte, counted from 0 */
	/* line on which the most recent object begins, counted from 1 */
	uint64_t begin;
	/* line on which the top-level array begins; 0: not inside such an
	 * array */
	uint64_t array;
	size_t scanned; /* bytes of the object that were processed */
	/* one bit per nesting level: 1 for an array, 0 for an object */
	uint64_t arrays;
	unsigned depth;
	char before; /* last byte that was not whitespace */
	bool in_string, escaped;
};

struct jsonsplit_object {
	const char *text;
	size_t len;
	enum jsonsplit_part part;
};

/*
 * Find the next object in text.  The caller sets `ended` if no more text
 * follows.  After each call, the caller must remove the first *used bytes from
 * the text.  Before the first call, the struct jsonsplit must be zero, except
 * for is_wrapper_cb.
 *
 * Return 1 if there is an object.  Return 0 if more text is needed or if the
 * text has ended.  Return -EBADMSG if the end of an array is missing.
 */
int jsonsplit_next(struct jsonsplit *, const char *text, size_t len, bool ended,
    struct jsonsplit_object *, size_t *used, struct errtext *);

/* ---- files --------------------------------------------------------------- */

/* Read up to len bytes.  Return their number, 0 at the end, or -errno. */
typedef ssize_t jsonreader_fill_cb(void *buf, size_t len, void *ctx);

struct jsonreader {
	jsonreader_fill_cb *fill;
	void *ctx;
	size_t len_max; /* maximum length of an object */
	struct jsonsplit split;
	char *buf;
	size_t cap, at, len;
	bool ended;
};

/* Read with read(2); ctx points to the file descriptor. */
jsonreader_fill_cb jsonreader_from_fd;

/*
 * Get the next object and return 1, or return 0 at the end of the input.  The
 * object is valid until the next call.  The caller must set `fill`, ctx and
 * len_max before the first call.
 *
 * Return -E2BIG if the object is longer than len_max.  Other possible errors
 * are -ENOMEM, -EBADMSG from jsonsplit_next(), and any error from fill().
 */
int jsonreader_next(
    struct jsonreader *, struct jsonsplit_object *, struct errtext *);
/* Return the line on which the most recent object begins. */
uint64_t jsonreader_line(const struct jsonreader *);
void jsonreader_release(struct jsonreader *);

/* ---- single values ------------------------------------------------------- */

/*
 * Parse a text with json_loadb(3).  The text begins in line `line` of its
 * file.  After an error, return NULL and an error text such as "line 3:
 * REASON".
 */
json_t *jsontext_parse(const char *text, size_t len, uint64_t line,
    size_t flags, struct errtext *);

/*
 * Convert human-readable text, such as a message or a file name, to a JSON
 * string.  Bytes that are not UTF-8 become '?', because json_string(3) would
 * refuse the whole text.
 */
json_t *jsontext_string(const char *);

/* Convert bytes to a JSON string in base64.  Return NULL if memory runs out. */
json_t *jsontext_base64(const uint8_t *, size_t len);
/* Same as jsontext_base64(), but in lower-case hexadecimal digits. */
json_t *jsontext_hex(const uint8_t *, size_t len);

/* Return an integer member of an object, or 0 if it is missing. */
json_int_t jsontext_integer(const json_t *object, const char *key);
/* Same as jsontext_integer(), but return 0 if the integer is negative. */
uint64_t jsontext_u64(const json_t *object, const char *key);

#endif
