/*
 * fuzz_pattern.c - compile the first line as a pattern, and match the rest.
 */
#include <stdint.h>
#include <string.h>

#include "raftd/kafka/protocol/pattern.h"

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = memchr(data, '\n', size);
	char why[PATTERN_WHY_MAX];
	struct pattern *p;
	size_t len;

	if (end == NULL)
		return 0;
	len = (size_t)(end - data);
	p = pattern_new(
	    data, len, size % 2 == 0 ? PATTERN_ASCII : PATTERN_UTF8, why);
	if (p != NULL)
		(void)pattern_matches(p, end + 1, size - len - 1);
	pattern_free(p);
	return 0;
}
