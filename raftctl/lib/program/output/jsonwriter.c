/*
 * jsonwriter.c - write JSON text from MessagePack and from single values.
 */
#include "raftctl/lib/program/output/jsonwriter.h"

#include <errno.h>
#include <jansson.h>
#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/lib/base/text/base64.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/utf8.h"
#include "raftctl/lib/wire/wire.h"

#define EXACT_INTEGER_MAX (UINT64_C(1) << 53) /* in jq and JavaScript */
#define VERBATIM_NAME_LEN_MAX 127	      /* our own names are short */
#define NUMBER_LEN_MAX 32
#define EACH_BYTE(n) (UINT64_C(0x0101010101010101) * (n))

/* Most pieces are a few bytes long, and the buffer has room for them. */
static inline void
put(struct mp_buf *b, const void *p, size_t len)
{
	if (len > 0 && len <= b->cap - b->len) {
		memcpy(b->data + b->len, p, len);
		b->len += len;
	} else
		mp_put_raw(b, p, len);
}

static inline void
put_text(struct mp_buf *b, const char *text)
{
	put(b, text, strlen(text));
}

/* ---- strings ------------------------------------------------------------- */

static inline uint64_t
load_word(const uint8_t *p)
{
	uint64_t word;

	memcpy(&word, p, sizeof(word));
	return word;
}

/* Return true if one of the eight bytes is less than n, which is below 128. */
static inline bool
has_byte_below(uint64_t word, uint8_t n)
{
	return ((word - EACH_BYTE(n)) & ~word & EACH_BYTE(0x80)) != 0;
}

/* Return the number of leading bytes that need no escape sequence. */
static inline size_t
plain_len(const uint8_t *p, size_t len)
{
	size_t i = 0;

	for (; len - i >= 8; i += 8) {
		const uint64_t word = load_word(p + i);

		if (has_byte_below(word, ' ') ||
		    has_byte_below(word ^ EACH_BYTE('"'), 1) ||
		    has_byte_below(word ^ EACH_BYTE('\\'), 1))
			break;
	}
	while (i < len && p[i] >= ' ' && p[i] != '"' && p[i] != '\\')
		i++;
	return i;
}

static void
put_escape(struct mp_buf *b, uint8_t c)
{
	static const char digits[] = "0123456789ABCDEF";
	static const char letters['\\' + 1] = {['"'] = '"',
	    ['\\'] = '\\',
	    ['\b'] = 'b',
	    ['\f'] = 'f',
	    ['\n'] = 'n',
	    ['\r'] = 'r',
	    ['\t'] = 't'};
	const char brief[] = {'\\', letters[c]};
	const char full[] = {
	    '\\', 'u', '0', '0', digits[c >> 4], digits[c & 15]};

	if (letters[c] != '\0')
		put(b, brief, sizeof(brief));
	else
		put(b, full, sizeof(full));
}

void
jsonwriter_put_string(struct mp_buf *b, struct mp_span s)
{
	put_text(b, "\"");
	for (size_t i = 0; i < s.len; i++) {
		const size_t n = plain_len(s.p + i, s.len - i);

		if (n > 0)
			put(b, s.p + i, n);
		i += n;
		if (i < s.len)
			put_escape(b, s.p[i]);
	}
	put_text(b, "\"");
}

void
jsonwriter_put_base64(struct mp_buf *b, struct mp_span s)
{
	uint8_t *to;

	put_text(b, "\"");
	to = mp_buf_reserve(b, BASE64_LEN(s.len) + 1);
	if (to == NULL)
		return;
	base64_encode(s.p, s.len, (char *)to);
	b->len += BASE64_LEN(s.len);
	put_text(b, "\"");
}

static void
put_hex(struct mp_buf *b, struct mp_span s)
{
	uint8_t *to;

	put_text(b, "\"");
	to = mp_buf_reserve(b, 2 * s.len + 1);
	if (to == NULL)
		return;
	(void)hex_encode(s.p, s.len, (char *)to);
	b->len += 2 * s.len;
	put_text(b, "\"");
}

/* The forms of a byte string.  Here, OUTPUT_AUTO means text. */
static const struct form {
	const char *suffix;
	void (*put)(struct mp_buf *, struct mp_span);
} forms[] = {
    [OUTPUT_AUTO] = {"", jsonwriter_put_string},
    [OUTPUT_BASE64] = {"_b64", jsonwriter_put_base64},
    [OUTPUT_HEX] = {"_hex", put_hex},
};

static const struct form *
select_form(struct mp_span s, enum output_encoding encoding)
{
	if (encoding == OUTPUT_AUTO && !utf8_is_valid(s.p, s.len))
		encoding = OUTPUT_BASE64;
	return &forms[encoding];
}

/* ---- numbers ------------------------------------------------------------- */

static void
put_digits(struct mp_buf *b, uint64_t n)
{
	char text[NUMBER_LEN_MAX];
	size_t at = sizeof(text);

	do
		text[--at] = (char)('0' + n % 10);
	while ((n /= 10) > 0);
	put(b, text + at, sizeof(text) - at);
}

static void
put_quoted_digits(struct mp_buf *b, uint64_t n)
{
	put_text(b, "\"");
	put_digits(b, n);
	put_text(b, "\"");
}

/* Reals are rare, and their form depends on the version of jansson. */
static int
put_real(struct jsonwriter *w, double d)
{
	char text[NUMBER_LEN_MAX];
	json_t *real;
	size_t len;

	if (!isfinite(d)) {
		put_text(&w->text, "null");
		return w->is_verbatim ? 0 : -EPROTO;
	}
	real = json_real(d);
	len = json_dumpb(real, text, sizeof(text),
	    JSON_ENCODE_ANY | JSON_REAL_PRECISION((size_t)w->real_digits));
	json_decref(real);
	if (len == 0 || len > sizeof(text))
		w->text.failed = true;
	else
		put(&w->text, text, len);
	return 0;
}

/* ---- members ------------------------------------------------------------- */

static void
put_comma(struct mp_buf *b)
{
	if (b->len > 0 && b->data[b->len - 1] != '{')
		put_text(b, ",");
}

static void
put_name(struct mp_buf *b, const char *name)
{
	if (name == NULL)
		return;
	put_comma(b);
	put_text(b, "\"");
	put_text(b, name);
	put_text(b, "\":");
}

/* Write a byte string after a name, and add the suffix to that name. */
static void
put_named_bytes(
    struct mp_buf *b, struct mp_span s, enum output_encoding encoding)
{
	const struct form *form = select_form(s, encoding);

	if (form != &forms[OUTPUT_AUTO] && !b->failed) {
		b->len -= strlen("\":");
		put_text(b, form->suffix);
		put_text(b, "\":");
	}
	form->put(b, s);
}

void
jsonwriter_raw(struct jsonwriter *w, const char *text)
{
	put_text(&w->text, text);
}

void
jsonwriter_begin(struct jsonwriter *w, const char *name)
{
	put_name(&w->text, name);
	put_text(&w->text, "{");
}

void
jsonwriter_null(struct jsonwriter *w, const char *name)
{
	put_name(&w->text, name);
	put_text(&w->text, "null");
}

void
jsonwriter_bool(struct jsonwriter *w, const char *name, bool value)
{
	put_name(&w->text, name);
	put_text(&w->text, value ? "true" : "false");
}

void
jsonwriter_i64(struct jsonwriter *w, const char *name, int64_t n)
{
	put_name(&w->text, name);
	if (n < 0)
		put_text(&w->text, "-");
	put_digits(&w->text, n < 0 ? -(uint64_t)n : (uint64_t)n);
}

void
jsonwriter_u64(struct jsonwriter *w, const char *name, uint64_t n)
{
	put_name(&w->text, name);
	if (n > (w->is_verbatim ? EXACT_INTEGER_MAX : INT64_MAX))
		put_quoted_digits(&w->text, n);
	else
		put_digits(&w->text, n);
}

void
jsonwriter_id(struct jsonwriter *w, const char *name, uint64_t id)
{
	put_name(&w->text, name);
	if (id == 0)
		put_text(&w->text, "null");
	else
		put_quoted_digits(&w->text, id);
}

void
jsonwriter_string(struct jsonwriter *w, const char *name, const char *text)
{
	const struct mp_span s = mp_span(text, strlen(text));

	put_name(&w->text, name);
	select_form(s, OUTPUT_AUTO)->put(&w->text, s);
}

void
jsonwriter_bytes(struct jsonwriter *w, const char *name, struct mp_span s,
    enum output_encoding encoding)
{
	put_name(&w->text, name);
	put_named_bytes(&w->text, s, encoding);
}

/* ---- MessagePack --------------------------------------------------------- */

static int put_value(struct jsonwriter *, struct mp_cur *);

/* Write a str or bin that has no name to mark its encoding. */
static void
put_unnamed_bytes(struct jsonwriter *w, struct mp_span s)
{
	const struct form *form =
	    select_form(s, w->is_verbatim ? w->encoding : OUTPUT_AUTO);

	if (!w->is_verbatim || form == &forms[OUTPUT_AUTO]) {
		form->put(&w->text, s);
		return;
	}
	put_text(&w->text, "{");
	put_name(&w->text, form->suffix + 1);
	form->put(&w->text, s);
	put_text(&w->text, "}");
}

/* Read a key of any type, and reduce it to a name in `room`. */
static int
read_verbatim_name(struct mp_cur *c, uint8_t *room, struct mp_span *name)
{
	struct mp_span key = {};

	if (mp_read_bytes(c, &key) < 0 && mp_skip(c) < 0)
		return -EPROTO;
	*name = mp_span(room, MIN(key.len, VERBATIM_NAME_LEN_MAX));
	for (size_t i = 0; i < name->len; i++)
		room[i] = key.p[i] >= ' ' && key.p[i] < 127 ? key.p[i] : '?';
	return 0;
}

static int
put_pair(
    struct jsonwriter *w, struct mp_cur *c, jsonwriter_member_cb *cb, void *ctx)
{
	uint8_t room[VERBATIM_NAME_LEN_MAX];
	struct mp_span name, bytes;

	if (w->is_verbatim ? read_verbatim_name(c, room, &name) < 0
			   : mp_read_bytes(c, &name) < 0 ||
				 !utf8_is_valid(name.p, name.len))
		return -EPROTO;
	if (cb != NULL && cb(w, name, c, ctx))
		return 0;
	put_comma(&w->text);
	jsonwriter_put_string(&w->text, name);
	put_text(&w->text, ":");
	if (w->is_verbatim || mp_peek(c) != MP_BIN)
		return put_value(w, c);
	if (mp_read_bytes(c, &bytes) < 0)
		return -EPROTO;
	put_named_bytes(&w->text, bytes, w->encoding);
	return 0;
}

int
jsonwriter_members(
    struct jsonwriter *w, struct mp_cur *c, jsonwriter_member_cb *cb, void *ctx)
{
	const size_t len = w->text.len;
	uint32_t count = 0;
	int error = mp_read_map(c, &count);

	for (uint32_t i = 0; error == 0 && i < count; i++)
		error = put_pair(w, c, cb, ctx);
	if (error < 0)
		w->text.len = len;
	return error;
}

static int
put_object(struct jsonwriter *w, struct mp_cur *c)
{
	int error;

	put_text(&w->text, "{");
	error = jsonwriter_members(w, c, NULL, NULL);
	put_text(&w->text, "}");
	return error;
}

static int
put_array(struct jsonwriter *w, struct mp_cur *c)
{
	uint32_t count = 0;
	int error = mp_read_array(c, &count);

	put_text(&w->text, "[");
	for (uint32_t i = 0; error == 0 && i < count; i++) {
		if (i > 0)
			put_text(&w->text, ",");
		error = put_value(w, c);
	}
	put_text(&w->text, "]");
	return error;
}

static int
put_value(struct jsonwriter *w, struct mp_cur *c)
{
	struct mp_span s;
	uint64_t u;
	int64_t i;
	double d;
	bool b;

	if (mp_read_u64(c, &u) == 0)
		jsonwriter_u64(w, NULL, u);
	else if (mp_read_nil(c) == 0)
		jsonwriter_null(w, NULL);
	else if (mp_read_bytes(c, &s) == 0)
		put_unnamed_bytes(w, s);
	else if (mp_read_bool(c, &b) == 0)
		jsonwriter_bool(w, NULL, b);
	else if (mp_read_i64(c, &i) == 0)
		jsonwriter_i64(w, NULL, i);
	else if (mp_read_double(c, &d) == 0)
		return put_real(w, d);
	else
		return mp_peek(c) == MP_MAP ? put_object(w, c)
					    : put_array(w, c);
	return 0;
}

int
jsonwriter_value(struct jsonwriter *w, const char *name, struct mp_cur *c)
{
	const size_t len = w->text.len;
	int error;

	put_name(&w->text, name);
	error = put_value(w, c);
	if (error < 0)
		w->text.len = len;
	return error;
}
