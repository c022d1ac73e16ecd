/*
 * fuzz_json_filter.c - filter arbitrary text as the operator filters responses.
 *
 * The result does not depend on how the text is split.  For a text that Jansson
 * accepts, it is the document without the same members.
 */
#include <assert.h>
#include <jansson.h>
#include <stdint.h>
#include <string.h>

#include "raftd/operator/api/json_filter.h"

static const char *const paths[] = {"a.b", "a.a.c", "c", NULL};

int LLVMFuzzerTestOneInput(const uint8_t *, size_t);

static struct json_filter
filter(const char *text, size_t len, size_t step, bool keeps_paths)
{
	struct json_filter f = {
	    .paths = paths, .keeps_paths = keeps_paths, .memory_max = SIZE_MAX};

	for (size_t i = 0; i < len; i += step)
		json_filter_add(&f, text + i, len - i < step ? len - i : step);
	return f;
}

/* Drop the members from a value whose outer keys are in `prefix`. */
static void
prune(json_t *value, const char *prefix, size_t depth, bool keeps_paths)
{
	const char *key;
	json_t *member;
	void *next;

	if (depth >= JSON_FILTER_DEPTH_MAX)
		return;
	for (size_t i = 0; i < json_array_size(value); i++)
		prune(json_array_get(value, i), prefix, depth + 1, keeps_paths);
	json_object_foreach_safe(value, next, key, member)
	{
		char path[JSON_FILTER_PATH_MAX], outer[sizeof(path) + 1];
		bool is_named = false, leads_to_named = false;

		(void)snprintf(path, sizeof(path), "%s%s", prefix, key);
		(void)snprintf(outer, sizeof(outer), "%s.", path);
		for (const char *const *p = paths; *p != NULL; p++) {
			is_named |= strcmp(*p, path) == 0;
			leads_to_named |=
			    strncmp(*p, outer, strlen(outer)) == 0;
		}
		if (leads_to_named)
			prune(member, outer, depth + 1, keeps_paths);
		else if (is_named != keeps_paths)
			(void)json_object_del(value, key);
	}
}

static void
check(const char *text, size_t len, bool keeps_paths)
{
	struct json_filter whole = filter(text, len, len, keeps_paths),
			   split = filter(text, len, 1 + len % 7, keeps_paths);
	json_t *wanted = json_loadb(text, len, JSON_REJECT_DUPLICATES, NULL);

	assert(whole.text.len == split.text.len &&
	       (whole.text.len == 0 || memcmp(whole.text.data, split.text.data,
					   whole.text.len) == 0));
	/*
	 * The API server escapes no letter in a key, and sends no NUL.  Jansson
	 * ignores a NUL after a number.
	 */
	if (wanted != NULL && memmem(text, len, "\\u00", 4) == NULL &&
	    memchr(text, '\0', len) == NULL) {
		json_t *got = json_loadb(
		    (const char *)whole.text.data, whole.text.len, 0, NULL);

		prune(wanted, "", 1, keeps_paths);
		assert(json_equal(got, wanted));
		json_decref(got);
	}
	json_decref(wanted);
	mp_buf_release(&whole.text);
	mp_buf_release(&split.text);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	check((const char *)data, size, false);
	check((const char *)data, size, true);
	return 0;
}
