/*
 * fuzz_wire.c - parse arbitrary bytes as an error value.
 *
 * The result is always an error that can be encoded as a map or as a pair, and
 * that does not change when it is parsed again.
 */
#include <assert.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/wire.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct wire_error
encode_again(const struct wire_error *e, bool as_map)
{
	struct wire_error out;
	struct mp_buf b;

	mp_buf_init(&b);
	wire_put_error(&b, e, as_map);
	assert(!b.failed && mp_scan(b.data, b.len) == 0);
	memset(&out, 0x55, sizeof(out));
	wire_read_error(mp_span(b.data, b.len), &out);
	mp_buf_release(&b);
	return out;
}

/*
 * Check that the text ends within its array and contains no control characters.
 */
static void
check_text(const char *text, size_t cap)
{
	assert(memchr(text, '\0', cap) != NULL);
	for (; *text != '\0'; text++)
		assert((unsigned char)*text >= 0x20 && *text != 0x7f);
}

static void
check_error(const struct wire_error *e)
{
	struct wire_error map, pair;

	assert(e->status > WIRE_OK && e->status < WIRE_STATUS_COUNT);
	check_text(e->message, sizeof(e->message));
	check_text(e->leader, sizeof(e->leader));
	check_text(e->cause, sizeof(e->cause));
	map = encode_again(e, true);
	assert(map.status == e->status);
	/* The text of an error without a message is the name of its code. */
	assert(strcmp(map.message, e->message) == 0 || e->message[0] == '\0');
	assert(strcmp(map.leader, e->leader) == 0);
	assert(strcmp(map.cause, e->cause) == 0);
	pair = encode_again(e, false);
	assert(pair.status == e->status);
	assert(strcmp(pair.message, e->message) == 0);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct wire_error e, raw;

	wire_read_error(mp_span(data, size), &e);
	check_error(&e);
	/* The strings in the input may lack the final NUL. */
	memset(&raw, 0, sizeof(raw));
	raw.status = (enum wire_status)(size % (WIRE_STATUS_COUNT + 3));
	memcpy(raw.message, data,
	    size < sizeof(raw.message) ? size : sizeof(raw.message));
	memcpy(raw.cause, data,
	    size < sizeof(raw.cause) ? size : sizeof(raw.cause));
	e = encode_again(&raw, size % 2 == 0);
	check_error(&e);
	return 0;
}
