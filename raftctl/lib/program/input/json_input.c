/*
 * json_input.c - convert JSON input to MessagePack.
 */
#include "raftctl/lib/program/input/json_input.h"

#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/base64.h"

int
json_input_put_base64(struct mp_buf *b, json_t *text)
{
	size_t len = json_string_length(text), n;
	uint8_t *out = malloc(BASE64_ROOM(len));
	int r = out == NULL
		    ? -ENOMEM
		    : base64_decode(json_string_value(text), len, out, &n);

	if (r == 0)
		mp_put_bin(b, out, n);
	free(out);
	return r;
}

static int put_json(struct mp_buf *, json_t *, int depth);

static int
put_json_object(struct mp_buf *b, json_t *j, int depth)
{
	const char *name;
	size_t len;
	json_t *v;
	int r = 0;

	mp_put_map(b, (uint32_t)json_object_size(j));
	json_object_foreach(j, name, v)
	{
		len = strlen(name);
		if (len > 4 && strcmp(name + len - 4, "_b64") == 0 &&
		    json_is_string(v)) {
			mp_put_strn(b, name, len - 4);
			r = json_input_put_base64(b, v);
		} else {
			mp_put_strn(b, name, len);
			r = put_json(b, v, depth + 1);
		}
		if (r < 0)
			return r;
	}
	return 0;
}

static int
put_json(struct mp_buf *b, json_t *j, int depth)
{
	size_t i;
	json_t *v;
	int r;

	/* Reserve two levels of nesting for the message's envelope and its
	 * `params` array. */
	if (depth > MP_DEPTH_MAX - 2)
		return -E2BIG;
	switch (json_typeof(j)) {
	case JSON_OBJECT:
		return put_json_object(b, j, depth);
	case JSON_ARRAY:
		mp_put_array(b, (uint32_t)json_array_size(j));
		json_array_foreach(j, i, v)
		{
			r = put_json(b, v, depth + 1);
			if (r < 0)
				return r;
		}
		return 0;
	case JSON_STRING:
		/* A string becomes bytes, which can include NULs. */
		mp_put_bin(b, json_string_value(j), json_string_length(j));
		return 0;
	case JSON_INTEGER:
		mp_put_i64(b, json_integer_value(j));
		return 0;
	case JSON_TRUE:
	case JSON_FALSE:
		mp_put_bool(b, json_is_true(j));
		return 0;
	case JSON_NULL:
		mp_put_nil(b);
		return 0;
	case JSON_REAL:
		/* Accept a float that is a whole number, because some programs
		 * write 3 as 3.0.  The limit is 2^53: a double represents all
		 * whole numbers up to that limit exactly. */
		if (fabs(json_real_value(j)) > 9007199254740992.0 ||
		    json_real_value(j) != floor(json_real_value(j)))
			return -EINVAL;
		mp_put_i64(b, (int64_t)json_real_value(j));
		return 0;
	}
	return -EINVAL;
}

int
json_input_put(struct mp_buf *b, json_t *j)
{
	return put_json(b, j, 0);
}

int
json_input_put_bytes(struct mp_buf *b, json_t *object, const char *name)
{
	json_t *v = json_object_get(object, name);
	char twin[64];

	if (v != NULL && !json_is_string(v))
		return -EINVAL;
	if (v != NULL) {
		mp_put_bin(b, json_string_value(v), json_string_length(v));
		return 0;
	}
	(void)snprintf(twin, sizeof(twin), "%s_b64", name);
	v = json_object_get(object, twin);
	if (v == NULL)
		return -ENOENT;
	return json_is_string(v) ? json_input_put_base64(b, v) : -EINVAL;
}
