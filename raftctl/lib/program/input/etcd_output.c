/*
 * etcd_output.c - recognize and convert the output of `etcdctl get -w json`.
 */
#include "raftctl/lib/program/input/etcd_output.h"

#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"

static json_t *
parse_joined(const char *a, size_t a_len, const char *b, size_t b_len)
{
	struct mp_buf text;
	json_t *j = NULL;

	mp_buf_init(&text);
	mp_put_raw(&text, a, a_len);
	mp_put_raw(&text, b, b_len);
	/* The IDs in the header can exceed 2^63. */
	if (!text.failed)
		j = json_loadb((const char *)text.data, text.len,
		    JSON_DECODE_INT_AS_REAL, NULL);
	mp_buf_release(&text);
	return j;
}

/* Return true if `j` has only fields of a RangeResponse. */
static bool
has_only_known_fields(json_t *j)
{
	static const char *const fields[] = {"header", "kvs", "more", "count"};
	size_t known = 0;

	for (size_t i = 0; i < sizeof(fields) / sizeof(fields[0]); i++)
		known += json_object_get(j, fields[i]) != NULL;
	return known == json_object_size(j);
}

json_t *
etcd_output_parse_head(const char *text, size_t len)
{
	return parse_joined(text, len, "]}", 2);
}

bool
etcd_output_is_head(const char *text, size_t len)
{
	bool is_head;
	json_t *j;

	if (memmem(text, len, "\"kvs\"", 5) == NULL)
		return false;
	j = etcd_output_parse_head(text, len);
	is_head = json_is_object(json_object_get(j, "header")) &&
		  json_is_array(json_object_get(j, "kvs")) &&
		  has_only_known_fields(j);
	json_decref(j);
	return is_head;
}

json_t *
etcd_output_parse_tail(const char *text, size_t len)
{
	static const char head[] = "{\"kvs\":[";

	return parse_joined(head, sizeof(head) - 1, text, len);
}

bool
etcd_output_is_empty(json_t *j)
{
	return json_is_object(json_object_get(j, "header")) &&
	       json_object_get(j, "kvs") == NULL && has_only_known_fields(j);
}

json_t *
etcd_output_convert(json_t *kv)
{
	json_t *value = json_object_get(kv, "value");

	return json_pack("{s:O*, s:o, s:O*}", "key_b64",
	    json_object_get(kv, "key"), "value_b64",
	    value != NULL ? json_incref(value) : json_string(""), "lease",
	    json_object_get(kv, "lease"));
}

void
etcd_pages_read(struct etcd_pages *p, json_t *j)
{
	json_t *count = json_object_get(j, "count");

	/* etcdctl prints numbers, but etcd's JSON interface prints strings. */
	if (json_is_number(count))
		p->count = json_number_value(count);
	else if (json_is_string(count))
		p->count = strtod(json_string_value(count), NULL);
}

void
etcd_pages_end(struct etcd_pages *p, bool has_more)
{
	/* A script can have removed the count. */
	const bool has_count = p->count > 0 || p->keys == 0;
	const double gap = has_count ? p->left - p->count : 0;

	if (gap >= 1)
		p->missing += gap < UINT32_MAX ? (uint64_t)gap : UINT32_MAX;
	p->left = has_more && p->count > 0 ? p->count - (double)p->keys : 0;
	p->count = 0;
	p->keys = 0;
}
