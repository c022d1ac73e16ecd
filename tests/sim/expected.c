/*
 * expected.c - the responses that a model expects for the committed commands.
 */
#include "tests/sim/expected.h"

#include <stdio.h>

#include "tests/sim/alloc.h"
#include "tests/sim/prng.h"

#define FIELD_LEN_MAX 32

struct expected_response {
	uint64_t index;
	uint64_t command; /* hash */
	enum wire_status status;
	size_t end; /* of its pattern, which begins where the previous ends */
};

uint64_t
expected_hash(const uint8_t *p, size_t len)
{
	uint64_t h = len, w;

	for (; len >= 8; p += 8, len -= 8) {
		memcpy(&w, p, 8);
		h = prng_mix(h, w);
	}
	for (; len > 0; p++, len--)
		h = prng_mix(h, *p);
	return h;
}

/* ---- patterns ----------------------------------------------------------- */

static bool matches(struct mp_cur *want, struct mp_cur *got, char *field);

static bool
matches_map(struct mp_cur *want, struct mp_cur *got, char *field)
{
	struct mp_map map;
	uint32_t count;

	if (mp_read_map(want, &count) < 0 || mp_read_mapping(got, &map) < 0)
		return false;
	for (; count > 0; count--) {
		char name[FIELD_LEN_MAX] = "";
		struct mp_cur value;
		struct mp_span key;

		if (mp_read_bytes(want, &key) < 0 || key.len >= sizeof(name))
			abort();
		memcpy(name, key.p, key.len);
		if (mp_get(&map, name, &value) == 0 &&
		    matches(want, &value, field))
			continue;
		if (field[0] == '\0')
			memcpy(field, name, sizeof(name));
		return false;
	}
	return true;
}

static bool
matches_array(struct mp_cur *want, struct mp_cur *got, char *field)
{
	uint32_t count, got_count;

	if (mp_read_array(want, &count) < 0 ||
	    mp_read_array(got, &got_count) < 0 || count != got_count)
		return false;
	while (count > 0 && matches(want, got, field))
		count--;
	return count == 0;
}

/* Compare the next values.  Set field to the innermost one that differs. */
static bool
matches(struct mp_cur *want, struct mp_cur *got, char *field)
{
	enum mp_type type = mp_peek(want);
	struct mp_span a, b;
	uint64_t hash;

	if (type == MP_MAP)
		return matches_map(want, got, field);
	if (type == MP_ARRAY)
		return matches_array(want, got, field);
	if (type == MP_UINT && mp_read_bytes(got, &b) == 0)
		return mp_read_u64(want, &hash) == 0 &&
		       hash == expected_hash(b.p, b.len);
	/* The server and the model encode each value in its shortest form. */
	return mp_read_raw(want, &a) == 0 && mp_read_raw(got, &b) == 0 &&
	       a.len == b.len && memcmp(a.p, b.p, a.len) == 0;
}

const char *
expected_compare(struct mp_span pattern, struct mp_span result)
{
	static char field[FIELD_LEN_MAX];
	struct mp_cur want = mp_cur_span(pattern), got = mp_cur_span(result);

	field[0] = '\0';
	if (matches(&want, &got, field))
		return NULL;
	return field[0] != '\0' ? field : "result";
}

/* ---- responses ---------------------------------------------------------- */

void
expected_release(struct expected *e)
{
	free(e->response);
	mp_buf_release(&e->patterns);
}

void
expected_add(struct expected *e, uint64_t index, struct mp_span command,
    enum wire_status status)
{
	if (e->patterns.failed)
		abort();
	e->response =
	    grow_array(e->response, &e->cap, e->count, sizeof(e->response[0]));
	e->response[e->count++] = (struct expected_response){index,
	    expected_hash(command.p, command.len), status, e->patterns.len};
}

const char *
expected_find(const struct expected *e, struct mp_span command,
    enum wire_status status, struct mp_span result, uint64_t *index)
{
	uint64_t hash = expected_hash(command.p, command.len);
	const char *wrong = "outcome: it was not committed since it began";
	size_t i = e->count;

	while (i > 0 && e->response[i - 1].index > *index)
		i--;
	for (; i < e->count; i++) {
		const struct expected_response *r = &e->response[i];
		size_t at = i == 0 ? 0 : r[-1].end;

		if (r->command != hash)
			continue;
		wrong = r->status != status ? "status" : NULL;
		if (wrong == NULL && status == WIRE_OK)
			wrong = expected_compare(
			    mp_span(e->patterns.data + at, r->end - at),
			    result);
		if (wrong == NULL) {
			*index = r->index;
			break;
		}
	}
	return wrong;
}
