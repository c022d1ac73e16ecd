/*
 * fuzz_pattern.c - compile the first line as a pattern, and match the rest.
 *
 * Each character, and the end of the name, takes each step of the automaton at
 * most once.
 */
#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "raftd/kafka/protocol/pattern_steps.h"

#define LEN_MAX ((size_t)256)

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const uint8_t *end = memchr(data, '\n', size);
	char why[PATTERN_WHY_MAX];
	struct mp_span name;
	struct pattern *p;
	size_t steps = 0;

	if (end == NULL)
		return 0;
	name = mp_span(end + 1, size - (size_t)(end + 1 - data));
	p = pattern_new(mp_span(data, (size_t)(end - data)), LEN_MAX, why);
	if (p != NULL)
		(void)pattern_matches(p, name, &steps);
	assert(steps <= (name.len + 1) * (2 * LEN_MAX + 1) || p->whole != NULL);
	pattern_free(p);
	return 0;
}
