/*
 * json_filter.h - drop members from a JSON text while the text arrives.
 *
 * Jansson needs up to a hundred times the size of a text, and refuses all of it
 * because of one number.  A filter keeps such parts away from Jansson, and
 * limits the memory for the rest.  It does not validate the text.
 */
#ifndef RAFTD_OPERATOR_API_JSON_FILTER_H
#define RAFTD_OPERATOR_API_JSON_FILTER_H

#include <stdbool.h>
#include <stddef.h>

#include "raftctl/lib/wire/mp.h"

#define JSON_FILTER_PATH_MAX 128
#define JSON_FILTER_DEPTH_MAX 16 /* deeper members follow their parent */

/* Set the first three members, and zero the rest. */
struct json_filter {
	/* Keys that are joined by dots; arrays add no key.  NULL is last. */
	const char *const *paths;
	bool keeps_paths; /* drop all other members, instead of these */
	size_t memory_max;

	/* The result.  The caller releases the text. */
	struct mp_buf text;
	size_t memory; /* estimate for the text and its document together */
	bool is_full;  /* memory_max is exceeded, and the text is incomplete */

	enum { FILTER_SEARCH, FILTER_COPY, FILTER_DROP } mode;
	size_t depth, member_depth; /* the mode ends with that member */
	bool in_string, is_escaped;
	size_t string_at; /* start of the last string in the text */
	char path[JSON_FILTER_PATH_MAX];
	size_t path_len, outer_len[JSON_FILTER_DEPTH_MAX];
};

void json_filter_add(struct json_filter *, const char *data, size_t len);

#endif
