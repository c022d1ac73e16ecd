/*
 * traceparent.c - read and write the text form of a trace context.
 */
#include "raftctl/lib/wire/traceparent.h"

#include <assert.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"

/* Offsets in VERSION-TRACE-PARENT-FLAGS.  Each field follows a dash. */
#define TRACE_AT 3
#define PARENT_AT (TRACE_AT + 2 * TRACE_ID_LEN + 1)
#define FLAGS_AT (PARENT_AT + HEX_U64_LEN + 1)
#define TEXT_LEN (FLAGS_AT + 2)

#define VERSION_INVALID 0xff
#define FLAG_SAMPLED 1

static bool
is_blank(uint8_t c)
{
	return c == ' ' || c == '\t';
}

static struct mp_span
trim_blanks(struct mp_span s)
{
	while (s.len > 0 && is_blank(s.p[0]))
		s = mp_span(s.p + 1, s.len - 1);
	while (s.len > 0 && is_blank(s.p[s.len - 1]))
		s.len--;
	return s;
}

struct trace_context
traceparent_parse(struct mp_span text)
{
	static const struct trace_context none;
	const struct mp_span s = trim_blanks(text);
	const char *p = (const char *)s.p;
	struct trace_context c;
	uint8_t version, flags;

	if (s.len < TEXT_LEN || p[TRACE_AT - 1] != '-' ||
	    p[PARENT_AT - 1] != '-' || p[FLAGS_AT - 1] != '-' ||
	    !hex_decode(p, 1, &version) ||
	    !hex_decode(p + TRACE_AT, TRACE_ID_LEN, c.trace) ||
	    !hex_decode_u64(p + PARENT_AT, &c.parent) ||
	    !hex_decode(p + FLAGS_AT, 1, &flags))
		return none;
	/* Trace Context, 3.2.4: a later version may append more fields. */
	if (version == VERSION_INVALID ||
	    (s.len > TEXT_LEN && (version == 0 || p[TEXT_LEN] != '-')))
		return none;
	if (memcmp(c.trace, none.trace, TRACE_ID_LEN) == 0 || c.parent == 0 ||
	    (flags & FLAG_SAMPLED) == 0)
		return none;
	return c;
}

struct trace_context
traceparent_read(struct mp_cur *cur)
{
	struct mp_span text;

	return mp_read_bytes(cur, &text) == 0 ? traceparent_parse(text)
					      : (struct trace_context){0};
}

void
traceparent_put(struct mp_buf *b, const struct trace_context *c)
{
	char text[TEXT_LEN] = "00-";

	assert(trace_is_sampled(c));
	(void)hex_encode(c->trace, TRACE_ID_LEN, text + TRACE_AT);
	text[PARENT_AT - 1] = '-';
	hex_encode_u64(c->parent, text + PARENT_AT);
	text[FLAGS_AT - 1] = '-';
	text[FLAGS_AT] = '0';
	text[FLAGS_AT + 1] = '0' + FLAG_SAMPLED;
	mp_put_strn(b, text, TEXT_LEN);
}
