/*
 * jsonwriter.h - write JSON text from MessagePack and from single values.
 *
 * The writer appends to a buffer and builds no tree.  Use it for output that
 * has a record per key, job or log entry.  Its text is what json_dumps(3) makes
 * of output_json() with JSON_COMPACT, but it does not merge repeated names.
 *
 * A function with the argument `name` writes a member of the open object, with
 * a comma if necessary.  If `name` is NULL, it writes only the value.  These
 * names must not need escape sequences.
 *
 * Errors: if memory runs out, text.failed is set.  The caller releases `text`.
 */
#ifndef RAFTCTL_LIB_PROGRAM_OUTPUT_JSONWRITER_H
#define RAFTCTL_LIB_PROGRAM_OUTPUT_JSONWRITER_H

#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

/* How to write a byte string in a member NAME. */
enum output_encoding {
	OUTPUT_AUTO,   /* as a string if it is UTF-8, else like OUTPUT_BASE64 */
	OUTPUT_BASE64, /* in the member NAME_b64 */
	OUTPUT_HEX,    /* in the member NAME_hex */
};

struct jsonwriter {
	struct mp_buf text;
	enum output_encoding encoding;
	int real_digits; /* significant digits of reals; 0: all */
	/*
	 * Accept any MessagePack, and write it as raftwal(8) describes: encoded
	 * str and bin become {"b64": ...} or {"hex": ...}, and integers above
	 * 2^53 become strings.  Names are reduced to printable ASCII.
	 */
	bool is_verbatim;
};

/* Append text unchanged, such as "}\n". */
void jsonwriter_raw(struct jsonwriter *, const char *text);
/* Begin an object.  End it with jsonwriter_raw(). */
void jsonwriter_begin(struct jsonwriter *, const char *name);
void jsonwriter_null(struct jsonwriter *, const char *name);
void jsonwriter_bool(struct jsonwriter *, const char *name, bool);
void jsonwriter_i64(struct jsonwriter *, const char *name, int64_t);
/* Write a number, or a string if it exceeds INT64_MAX. */
void jsonwriter_u64(struct jsonwriter *, const char *name, uint64_t);
/* Write an ID as a string, because parsers round large numbers; 0 as null. */
void jsonwriter_id(struct jsonwriter *, const char *name, uint64_t);
/* Write text as a string, or in base64 if it is not UTF-8. */
void jsonwriter_string(struct jsonwriter *, const char *name, const char *);
/* Write a member with a byte string, and add _b64 or _hex to its name. */
void jsonwriter_bytes(struct jsonwriter *, const char *name, struct mp_span,
    enum output_encoding);

/*
 * Convert the next value, whose depth mp_scan() must have checked.  Members of
 * type bin are written like jsonwriter_bytes(), and other str and bin like
 * jsonwriter_string().  Return 0, or -EPROTO with the text unchanged.
 */
int jsonwriter_value(struct jsonwriter *, const char *name, struct mp_cur *);
/*
 * Add the pairs of a map to the open object, and return like
 * jsonwriter_value().  Offer each pair to the callback, unless that is NULL.  A
 * callback that returns true has read the value and written its own member.
 */
typedef bool jsonwriter_member_cb(
    struct jsonwriter *, struct mp_span name, struct mp_cur *value, void *ctx);
int jsonwriter_members(
    struct jsonwriter *, struct mp_cur *, jsonwriter_member_cb *, void *ctx);

/* Append a quoted string.  Bytes above 127 are copied without a check. */
void jsonwriter_put_string(struct mp_buf *, struct mp_span);
/* Append a quoted string with the bytes in base64. */
void jsonwriter_put_base64(struct mp_buf *, struct mp_span);

#endif
