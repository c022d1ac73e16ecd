/*
 * json_escape.h - decode the escape sequences of JSON strings (RFC 8259, 7).
 *
 * These functions are for parsers that read JSON without jansson.  They are
 * inline because a string can consist of escape sequences only.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_JSON_ESCAPE_H
#define RAFTCTL_LIB_BASE_TEXT_JSON_ESCAPE_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"

enum json_escape_error {
	JSON_ESCAPE_MISSING = -1,  /* the text ends after the backslash */
	JSON_ESCAPE_UNKNOWN = -2,  /* no sequence begins with this character */
	JSON_ESCAPE_DIGITS = -3,   /* \u without four hex digits */
	JSON_ESCAPE_UNPAIRED = -4, /* only one half of a surrogate pair */
};

/* Return the value of the four hex digits after \u, or -1. */
static inline int
json_escape_unit(const char *p, const char *end)
{
	int n = 0;

	if (end - p < 4)
		return -1;
	for (int i = 0; i < 4; i++) {
		int digit = hex_value(p[i]);

		if (digit < 0)
			return -1;
		n = n << 4 | digit;
	}
	return n;
}

/* Write a code point in UTF-8, and return the number of bytes: 1 to 4. */
static inline size_t
json_escape_to_utf8(char *out, uint32_t c)
{
	if (c < 0x80) {
		out[0] = (char)c;
		return 1;
	}
	if (c < 0x800) {
		out[0] = (char)(0xc0 | c >> 6);
		out[1] = (char)(0x80 | (c & 0x3f));
		return 2;
	}
	if (c < 0x10000) {
		out[0] = (char)(0xe0 | c >> 12);
		out[1] = (char)(0x80 | (c >> 6 & 0x3f));
		out[2] = (char)(0x80 | (c & 0x3f));
		return 3;
	}
	out[0] = (char)(0xf0 | c >> 18);
	out[1] = (char)(0x80 | (c >> 12 & 0x3f));
	out[2] = (char)(0x80 | (c >> 6 & 0x3f));
	out[3] = (char)(0x80 | (c & 0x3f));
	return 4;
}

/*
 * Decode the escape sequence that follows a backslash, and advance *p past the
 * sequence.  Return the number of bytes written to `out`, or an enum
 * json_escape_error.  The result is never longer than the sequence.
 */
static inline int
json_escape_decode(const char **p, const char *end, char *out)
{
	static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";
	const char *at = *p, *found;
	int high, low;

	if (at == end)
		return JSON_ESCAPE_MISSING;
	if (*at != 'u') {
		found = memchr(from, *at, sizeof(from) - 1);
		if (found == NULL)
			return JSON_ESCAPE_UNKNOWN;
		*out = to[found - from];
		*p = at + 1;
		return 1;
	}
	high = json_escape_unit(at + 1, end);
	if (high < 0)
		return JSON_ESCAPE_DIGITS;
	at += 5;
	if (high < 0xd800 || high > 0xdfff) {
		*p = at;
		return (int)json_escape_to_utf8(out, (uint32_t)high);
	}
	if (high > 0xdbff || end - at < 6 || at[0] != '\\' || at[1] != 'u')
		return JSON_ESCAPE_UNPAIRED;
	low = json_escape_unit(at + 2, end);
	if (low < 0xdc00 || low > 0xdfff)
		return JSON_ESCAPE_UNPAIRED;
	*p = at + 6;
	return (int)json_escape_to_utf8(
	    out, 0x10000u + ((uint32_t)(high - 0xd800) << 10) +
		     (uint32_t)(low - 0xdc00));
}

#endif
