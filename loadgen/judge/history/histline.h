/*
 * histline.h - parse a line of a history file, see loadgen-history(5).
 *
 * A history of a million operations has two million lines.  This parser is
 * faster than jansson, because it does not create a tree for each line.  The
 * parser is strict: it rejects invalid JSON, fields with the wrong type,
 * duplicate fields, and unknown values of "type" or "f".  Unknown fields are
 * skipped, but must be valid JSON.
 */
#ifndef LOADGEN_JUDGE_HISTORY_HISTLINE_H
#define LOADGEN_JUDGE_HISTORY_HISTLINE_H

#include "loadgen/judge/history/history.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HISTLINE_DEPTH_MAX 16
/* Largest integer that jq and other JSON tools represent exactly. */
#define HISTLINE_NUMBER_MAX ((UINT64_C(1) << 53) - 1)

enum histline_field {
	HISTLINE_INDEX = 1 << 0,
	HISTLINE_TIME = 1 << 1,
	HISTLINE_PROCESS = 1 << 2,
	HISTLINE_TYPE = 1 << 3,
	HISTLINE_F = 1 << 4,
	HISTLINE_KEY = 1 << 5,
	HISTLINE_VALUE = 1 << 6,
	HISTLINE_SWAPPED = 1 << 7,
	HISTLINE_REV = 1 << 8,
	HISTLINE_GROUP = 1 << 9,
};

enum histline_type {
	HISTLINE_INVOKE,
	HISTLINE_OK,
	HISTLINE_FAIL,
	HISTLINE_INFO
};

/*
 * The fields of a line.  Strings point into the line or into the scratch
 * buffer.
 */
struct histline {
	unsigned seen; /* bits of enum histline_field */
	enum histline_type type;
	enum history_f f;
	bool swapped;
	uint64_t index, time_ns, process, rev, group;
	struct history_bytes key;
	/* number of values: 2 for a cas, otherwise up to 1 */
	unsigned values_n;
	struct history_bytes values[2];
};

/*
 * A buffer for decoding strings that contain escapes or base64.  The parser
 * extends the buffer if necessary.
 */
struct histline_scratch {
	uint8_t *data;
	size_t cap;
};

/*
 * Parse a line.  The line need not end with NUL.  Return 0, -EBADMSG with the
 * reason, or -ENOMEM.  The result is valid until the line or the scratch buffer
 * changes.
 */
int histline_parse(const char *line, size_t len, struct histline_scratch *,
    struct histline *, struct errtext *);
void histline_scratch_release(struct histline_scratch *);

#endif
