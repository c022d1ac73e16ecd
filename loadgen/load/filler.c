/*
 * filler.c - random bytes that fill a value up to its size.
 */
#include "loadgen/load/filler.h"

#include <endian.h>
#include <string.h>

#include "raftctl/lib/base/splitmix.h"

#define WORD sizeof(uint64_t)

/* Return the i-th word of the filler. */
static uint64_t
filler_word(uint64_t number, uint64_t i)
{
	uint64_t z = number * SPLITMIX_STEP + i * 0xd1342543de82ef95u;

	return htole64(splitmix_hash(z));
}

void
filler_put(uint8_t *to, size_t len, uint64_t number)
{
	uint64_t w;
	size_t i;

	for (i = 0; i + WORD <= len; i += WORD) {
		w = filler_word(number, i / WORD);
		memcpy(to + i, &w, WORD);
	}
	w = filler_word(number, i / WORD);
	memcpy(to + i, &w, len - i);
}

bool
filler_matches(const uint8_t *value, size_t from, size_t len, uint64_t number)
{
	size_t i, n, skip;
	uint64_t w;

	for (i = from; i < len; i += n) {
		skip = i % WORD;
		n = WORD - skip < len - i ? WORD - skip : len - i;
		w = filler_word(number, i / WORD);
		if (memcmp(value + i, (const uint8_t *)&w + skip, n) != 0)
			return false;
	}
	return true;
}
