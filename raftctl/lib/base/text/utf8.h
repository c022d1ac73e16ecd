/*
 * utf8.h - decode and check UTF-8 (RFC 3629), in every locale.
 *
 * The functions are inline, because output in JSON checks each key and value.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_UTF8_H
#define RAFTCTL_LIB_BASE_TEXT_UTF8_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* Decode the first character.  Return its length, or 0 if it is invalid. */
static inline size_t
utf8_decode(const void *text, size_t len, uint32_t *code)
{
	const uint8_t *p = text;
	const size_t n = *p >= 0xf0 ? 4 : *p >= 0xe0 ? 3 : 2;
	uint32_t c = *p & (0x7fU >> n);

	*code = *p;
	if (*p < 0x80)
		return 1;
	if (*p < 0xc2 || *p > 0xf4 || n > len)
		return 0;
	for (size_t i = 1; i < n; i++) {
		if ((p[i] & 0xc0) != 0x80)
			return 0;
		c = c << 6 | (p[i] & 0x3fU);
	}
	if ((n == 3 && c < 0x800) || (n == 4 && c < 0x10000) || c > 0x10ffff ||
	    (c >= 0xd800 && c <= 0xdfff))
		return 0;
	*code = c;
	return n;
}

/* Return the number of bytes before the first invalid character. */
static inline size_t
utf8_valid_len(const void *text, size_t len)
{
	const uint8_t *p = text;
	size_t i = 0, n = 1;
	uint64_t word;
	uint32_t code;

	for (; n > 0 && i < len; i += n) {
		for (; len - i >= sizeof(word); i += sizeof(word)) {
			memcpy(&word, p + i, sizeof(word));
			if ((word & 0x8080808080808080) != 0)
				break;
		}
		while (i < len && p[i] < 0x80)
			i++;
		n = i < len ? utf8_decode(p + i, len - i, &code) : 0;
	}
	return i;
}

static inline bool
utf8_is_valid(const void *text, size_t len)
{
	return utf8_valid_len(text, len) == len;
}

/* Return the first character's length, or 0 if it is invalid or a control. */
static inline size_t
utf8_printable_len(const void *text, size_t len)
{
	uint32_t code;
	const size_t n = utf8_decode(text, len, &code);

	return code < 0x20 || (code >= 0x7f && code < 0xa0) ? 0 : n;
}

/* Move an offset back to the start of its character, to cut the text there. */
static inline size_t
utf8_start(const void *text, size_t at)
{
	const uint8_t *p = text;

	for (int i = 0; i < 3 && at > 0 && (p[at] & 0xc0) == 0x80; i++)
		at--;
	return at;
}

#endif
