/*
 * hex.h - convert hexadecimal digits in a test to bytes.
 */
#ifndef TESTS_COMMON_HEX_H
#define TESTS_COMMON_HEX_H

#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"

/* Replace the content of b by these bytes, two digits per byte. */
static inline void
hex_set(struct mp_buf *b, const char *hex)
{
	char digits[3] = "";
	uint8_t byte;

	mp_buf_reset(b);
	for (; *hex != '\0'; hex += 2) {
		memcpy(digits, hex, 2);
		byte = (uint8_t)strtoul(digits, NULL, 16);
		mp_put_raw(b, &byte, 1);
	}
}

#endif
