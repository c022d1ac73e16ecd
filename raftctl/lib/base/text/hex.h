/*
 * hex.h - convert bytes and numbers to hexadecimal digits and back.
 *
 * All functions are inline and call no library, so state machines can use them.
 * Only hex_value() accepts capital letters.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_HEX_H
#define RAFTCTL_LIB_BASE_TEXT_HEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HEX_DIGITS "0123456789abcdef"
#define HEX_U64_LEN 16

/* Return the value of a digit from 0-9 or a-f, or -1. */
static inline int
hex_lower_value(char c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Return the value of a digit from 0-9, a-f or A-F, or -1. */
static inline int
hex_value(char c)
{
	return c >= 'A' && c <= 'F' ? c - 'A' + 10 : hex_lower_value(c);
}

/* Write 2 * len digits and a NUL to `text`, and return `text`. */
static inline char *
hex_encode(const uint8_t *data, size_t len, char *text)
{
	for (size_t i = 0; i < len; i++) {
		text[2 * i] = HEX_DIGITS[data[i] >> 4];
		text[2 * i + 1] = HEX_DIGITS[data[i] & 15];
	}
	text[2 * len] = '\0';
	return text;
}

/*
 * Decode 2 * len digits to len bytes.  Return false at the first invalid
 * character, such as the NUL of a shorter text; `out` may then be partly set.
 */
static inline bool
hex_decode(const char *text, size_t len, uint8_t *out)
{
	for (size_t i = 0; i < len; i++) {
		int high = hex_lower_value(text[2 * i]), low;

		low = high < 0 ? -1 : hex_lower_value(text[2 * i + 1]);
		if (low < 0)
			return false;
		out[i] = (uint8_t)(high << 4 | low);
	}
	return true;
}

/* Write a number with leading zeros, and no NUL. */
static inline void
hex_encode_u64(uint64_t n, char text[HEX_U64_LEN])
{
	for (int i = HEX_U64_LEN - 1; i >= 0; i--, n /= 16)
		text[i] = HEX_DIGITS[n % 16];
}

/* Decode HEX_U64_LEN digits.  Return false at the first invalid character. */
static inline bool
hex_decode_u64(const char *text, uint64_t *out)
{
	uint64_t n = 0;

	for (int i = 0; i < HEX_U64_LEN; i++) {
		int digit = hex_lower_value(text[i]);

		if (digit < 0)
			return false;
		n = n << 4 | (uint64_t)digit;
	}
	*out = n;
	return true;
}

#endif
