/*
 * fuzz_http.c - parse arbitrary bytes as the head of an HTTP request.
 *
 * The result must not depend on the size of the pieces in which the request
 * arrives.
 */
#include <assert.h>
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/server/monitor/http.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct http_request whole = {.path = ""}, part = {.path = ""};
	char *copy;
	int ret, some = 0;

	/* Allocate the exact size, so that a sanitizer detects reads after the
	 * end. */
	copy = malloc(size > 0 ? size : 1);
	assert(copy != NULL);
	if (size > 0)
		memcpy(copy, data, size);
	ret = http_parse(copy, size, &whole);
	assert(ret == 0 || ret == 1 || ret == -EPROTO);
	for (size_t n = 0; n <= size && size <= 256 && some == 0; n++)
		some = http_parse(copy, n, &part);
	if (size <= 256)
		assert(
		    some == ret && memcmp(&whole, &part, sizeof(whole)) == 0);
	assert(memchr(whole.path, '\0', sizeof(whole.path)) != NULL);
	for (const char *p = whole.path; *p != '\0'; p++)
		assert(*p > ' ' && *p < 0x7f && *p != '?');
	free(copy);
	return 0;
}
