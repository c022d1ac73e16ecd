/*
 * json_filter.c - drop members from a JSON text while the text arrives.
 */
#include "raftd/operator/api/json_filter.h"

#include <string.h>

/* Jansson's memory for a container with one value, and for each further one. */
#define CONTAINER_BYTES 384
#define VALUE_BYTES 128

static void
put(struct json_filter *f, char c)
{
	if (f->mode == FILTER_DROP)
		return;
	mp_put_raw(&f->text, &c, 1);
	f->memory += 2;
}

static bool
ends_with(const struct json_filter *f, char c)
{
	return f->text.len > 0 && f->text.data[f->text.len - 1] == (uint8_t)c;
}

/* Decide about the member whose key is the last string of the text. */
static void
begin_member(struct json_filter *f)
{
	const size_t outer = f->outer_len[f->depth];
	const size_t len = f->text.len - f->string_at;
	bool is_named = false, leads_to_named = false;

	if (len >= 2 && outer + len < sizeof(f->path)) {
		/* Each key of this path has a dot after it. */
		memcpy(
		    f->path + outer, f->text.data + f->string_at + 1, len - 2);
		f->path[outer + len - 2] = '.';
		f->path_len = outer + len - 1;
		for (const char *const *p = f->paths; *p != NULL; p++) {
			const size_t own = strlen(*p);

			is_named |= own + 1 == f->path_len &&
				    memcmp(*p, f->path, own) == 0;
			leads_to_named |= own > f->path_len &&
					  memcmp(*p, f->path, f->path_len) == 0;
		}
	}
	if (leads_to_named && !is_named)
		return;
	f->member_depth = f->depth;
	f->mode = is_named == f->keeps_paths ? FILTER_COPY : FILTER_DROP;
	if (f->mode == FILTER_DROP) {
		f->text.len = f->string_at;
		f->memory -= 2 * len;
	}
}

static void
open_container(struct json_filter *f, char c)
{
	put(f, c);
	f->depth++;
	if (f->mode != FILTER_DROP)
		f->memory += CONTAINER_BYTES;
	if (f->mode == FILTER_SEARCH && f->depth < JSON_FILTER_DEPTH_MAX)
		f->outer_len[f->depth] = f->path_len;
}

static void
close_container(struct json_filter *f, char c)
{
	if (f->mode == FILTER_SEARCH && f->depth < JSON_FILTER_DEPTH_MAX)
		f->path_len = f->outer_len[f->depth];
	/* The last member was dropped. */
	if (f->mode == FILTER_SEARCH && ends_with(f, ','))
		f->string_at = --f->text.len;
	put(f, c);
	f->depth -= f->depth > 0;
}

static void
add_comma(struct json_filter *f)
{
	if (f->mode == FILTER_DROP || ends_with(f, '{') || ends_with(f, ','))
		return;
	put(f, ',');
	f->memory += VALUE_BYTES;
}

/* Handle a byte outside of a string. */
static void
add_syntax(struct json_filter *f, char c)
{
	if ((c == ',' || c == '}') && f->depth == f->member_depth)
		f->mode = FILTER_SEARCH;
	switch (c) {
	case ' ':
	case '\t':
	case '\r':
	case '\n':
		break;
	case '{':
	case '[':
		open_container(f, c);
		break;
	case '}':
	case ']':
		close_container(f, c);
		break;
	case ',':
		add_comma(f);
		break;
	case '"':
		f->in_string = true;
		f->string_at = f->text.len;
		put(f, c);
		break;
	default:
		if (c == ':' && f->mode == FILTER_SEARCH &&
		    f->depth < JSON_FILTER_DEPTH_MAX)
			begin_member(f);
		put(f, c);
	}
}

void
json_filter_add(struct json_filter *f, const char *data, size_t len)
{
	for (size_t i = 0; i < len && !f->is_full; i++) {
		if (f->in_string) {
			f->in_string = f->is_escaped || data[i] != '"';
			f->is_escaped = !f->is_escaped && data[i] == '\\';
			put(f, data[i]);
		} else {
			add_syntax(f, data[i]);
		}
		f->is_full = f->memory > f->memory_max || f->text.failed;
	}
}
