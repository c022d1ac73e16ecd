/*
 * base64.c - encode and decode base64.
 */
#include "raftctl/lib/base/text/base64.h"

#include <errno.h>

void
base64_encode(const uint8_t *data, size_t len, char *to)
{
	static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
				     "abcdefghijklmnopqrstuvwxyz0123456789+/";
	uint32_t n;

	for (; len >= 3; len -= 3, data += 3) {
		n = (uint32_t)data[0] << 16 | (uint32_t)data[1] << 8 | data[2];
		*to++ = digits[n >> 18];
		*to++ = digits[n >> 12 & 63];
		*to++ = digits[n >> 6 & 63];
		*to++ = digits[n & 63];
	}
	if (len == 0)
		return;
	n = (uint32_t)data[0] << 16 | (len == 2 ? (uint32_t)data[1] << 8 : 0);
	to[0] = digits[n >> 18];
	to[1] = digits[n >> 12 & 63];
	to[2] = len == 2 ? digits[n >> 6 & 63] : '=';
	to[3] = '=';
}

static int
digit_value(char ch)
{
	if (ch >= 'A' && ch <= 'Z')
		return ch - 'A';
	if (ch >= 'a' && ch <= 'z')
		return ch - 'a' + 26;
	if (ch >= '0' && ch <= '9')
		return ch - '0' + 52;
	if (ch == '+' || ch == '-')
		return 62;
	return ch == '/' || ch == '_' ? 63 : -1;
}

int
base64_decode(const char *text, size_t len, uint8_t *out, size_t *out_len)
{
	size_t n = 0, digits = 0, padding = 0;
	uint32_t bits = 0;

	for (size_t i = 0; i < len; i++) {
		int d = digit_value(text[i]);

		if (text[i] == '\n' || text[i] == '\r' || text[i] == ' ' ||
		    text[i] == '\t')
			continue;
		if (text[i] == '=') {
			padding++;
			continue;
		}
		if (d < 0 || padding > 0)
			return -EINVAL;
		bits = bits << 6 | (uint32_t)d;
		if (digits++ % 4 == 0)
			continue;
		/* Store one byte.  The lowest 4, 2 or 0 bits are left over for
		 * the next byte. */
		out[n++] = (uint8_t)(bits >> (6 - 2 * ((digits - 1) % 4)));
	}
	/* If the remaining bits are not zero, the text was truncated. */
	if (digits % 4 == 1 ||
	    (padding > 0 && (padding > 2 || (digits + padding) % 4 != 0)) ||
	    (digits % 4 == 2 && (bits & 15) != 0) ||
	    (digits % 4 == 3 && (bits & 3) != 0))
		return -EINVAL;
	*out_len = n;
	return 0;
}
