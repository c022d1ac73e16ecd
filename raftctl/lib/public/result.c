/*
 * result.c - the results of libraftkit.
 */
#include "raftctl/lib/public/result.h"

#include <stdlib.h>

#include "raftctl/lib/base/array.h"

/* Copy bytes, and append a NUL. */
static const char *
copy_bytes(char *to, struct mp_span from)
{
	if (from.len > 0)
		memcpy(to, from.p, from.len);
	to[from.len] = '\0';
	return to;
}

/* Append a record with copies of its key and value, which can be NULL. */
static int
add_row(struct raftkit_result *r, const struct raftkit_record *numbers,
    struct mp_span key, struct mp_span value)
{
	struct result_row *rows =
	    array_grow(r->rows, &r->cap, r->count + 1, sizeof(*rows));
	struct result_row row = {.record = *numbers};

	if (rows == NULL)
		return -ENOMEM;
	r->rows = rows;
	row.bytes = malloc(key.len + value.len + 2);
	if (row.bytes == NULL)
		return -ENOMEM;
	if (key.p != NULL)
		row.record.key = copy_bytes(row.bytes, key);
	row.record.key_len = key.len;
	if (value.p != NULL)
		row.record.value = copy_bytes(row.bytes + key.len + 1, value);
	row.record.value_len = value.len;
	rows[r->count++] = row;
	return 0;
}

int
result_add(struct raftkit_result *result, struct mp_span raw)
{
	struct mp_span key = {NULL, 0}, value = {NULL, 0};
	struct mp_cur c = mp_cur_span(raw);
	struct raftkit_record r = {0};
	struct mp_map m;

	if (mp_peek(&c) == MP_NIL)
		return add_row(result, &r, key, value);
	/* An event has `rev` in place of `mod_rev`. */
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "value", &value, SIZE_MAX) < 0 ||
	    mp_opt_u64(&m, "create_rev", &r.create_rev) < 0 ||
	    mp_opt_u64(&m, "version", &r.version) < 0 ||
	    mp_opt_u64(&m, "lease", &r.lease) < 0 ||
	    (mp_get_u64(&m, "mod_rev", &r.mod_rev) < 0 &&
		mp_get_u64(&m, "rev", &r.mod_rev) < 0))
		return -EPROTO;
	return add_row(result, &r, key, value);
}

int
result_add_holder(struct raftkit_result *result, struct mp_span raw)
{
	struct raftkit_record r = {.version = 1};
	struct mp_span name, text = mp_span("", 0);
	struct mp_cur c = mp_cur_span(raw);
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "name", &name, SIZE_MAX) < 0 ||
	    mp_opt_bytes(&m, "holder", &text, SIZE_MAX) < 0 ||
	    mp_get_u64(&m, "token", &r.mod_rev) < 0 ||
	    mp_get_u64(&m, "lease", &r.lease) < 0)
		return -EPROTO;
	r.create_rev = r.mod_rev;
	return add_row(result, &r, name, text);
}

int
result_move(struct raftkit_result *r, struct raftkit_result **out)
{
	struct raftkit_result *copy = malloc(sizeof(*copy));

	if (copy == NULL)
		return -ENOMEM;
	*copy = *r;
	*r = (struct raftkit_result){0};
	*out = copy;
	return 0;
}

void
result_release(struct raftkit_result *r)
{
	for (size_t i = 0; i < r->count; i++)
		free(r->rows[i].bytes);
	free(r->rows);
	mp_buf_release(&r->data);
	*r = (struct raftkit_result){0};
}

bool
result_clear(struct raftkit_result **out)
{
	if (out != NULL)
		*out = NULL;
	return out != NULL;
}

uint64_t
raftkit_result_rev(const struct raftkit_result *r)
{
	return r != NULL ? r->rev : 0;
}

size_t
raftkit_result_count(const struct raftkit_result *r)
{
	return r != NULL ? r->count : 0;
}

const struct raftkit_record *
raftkit_result_record(const struct raftkit_result *r, size_t index)
{
	return r != NULL && index < r->count ? &r->rows[index].record : NULL;
}

const void *
raftkit_result_data(const struct raftkit_result *r, size_t *len)
{
	if (len != NULL)
		*len = r != NULL ? r->data.len : 0;
	return r != NULL ? r->data.data : NULL;
}

void
raftkit_result_free(struct raftkit_result *r)
{
	if (r != NULL)
		result_release(r);
	free(r);
}
