/*
 * histline.c - parse a line of a history file.
 */
#include "loadgen/judge/history/histline.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/base64.h"
#include "raftctl/lib/base/text/json_escape.h"
#include "raftctl/lib/base/text/utf8.h"

struct cursor {
	const char *p, *end;
	uint8_t *out; /* next free byte of the scratch buffer */
	struct errtext *et;
};

struct span {
	const char *data;
	size_t len;
};

static const struct {
	const char *name;
	enum histline_field field;
	bool is_b64;
} fields[] = {
    {"index", HISTLINE_INDEX, false},
    {"time", HISTLINE_TIME, false},
    {"process", HISTLINE_PROCESS, false},
    {"type", HISTLINE_TYPE, false},
    {"f", HISTLINE_F, false},
    {"key", HISTLINE_KEY, false},
    {"key_b64", HISTLINE_KEY, true},
    {"value", HISTLINE_VALUE, false},
    {"value_b64", HISTLINE_VALUE, true},
    {"swapped", HISTLINE_SWAPPED, false},
    {"rev", HISTLINE_REV, false},
    {"group", HISTLINE_GROUP, false},
};
#define FIELDS_N (sizeof(fields) / sizeof(fields[0]))

static const char *const type_names[] = {"invoke", "ok", "fail", "info"};

static int
parse_error(struct cursor *c, const char *what)
{
	return errtext(c->et, -EBADMSG, "%s", what);
}

static void
skip_space(struct cursor *c)
{
	while (c->p < c->end && (*c->p == ' ' || *c->p == '\t' ||
				    *c->p == '\r' || *c->p == '\n'))
		c->p++;
}

static bool
accept_char(struct cursor *c, char ch)
{
	skip_space(c);
	if (c->p == c->end || *c->p != ch)
		return false;
	c->p++;
	return true;
}

static bool
accept_word(struct cursor *c, const char *word)
{
	size_t len = strlen(word);

	if ((size_t)(c->end - c->p) < len || memcmp(c->p, word, len) != 0)
		return false;
	c->p += len;
	return true;
}

static int
parse_escape(struct cursor *c)
{
	int n = json_escape_decode(&c->p, c->end, (char *)c->out);

	switch (n) {
	case JSON_ESCAPE_MISSING:
		return parse_error(c, "unterminated string");
	case JSON_ESCAPE_UNKNOWN:
		return parse_error(c, "unknown escape in a string");
	case JSON_ESCAPE_DIGITS:
		return parse_error(c, "invalid \\u escape");
	case JSON_ESCAPE_UNPAIRED:
		return parse_error(c, "unpaired surrogate in a string");
	default:
		c->out += n;
		return 0;
	}
}

static inline bool
is_plain_char(char ch)
{
	return ch >= 0x20 && ch < 0x7f && ch != '"' && ch != '\\';
}

/*
 * Parse the rest of a string; the opening quote is already consumed.  A scratch
 * buffer as long as the line is sufficient, because decoding an escape sequence
 * never makes the text longer.
 */
static int
parse_string_rest(struct cursor *c, struct span *s)
{
	const char *start = c->p;
	uint8_t *out = NULL;
	uint32_t code;
	size_t n;

	while (c->p < c->end && *c->p != '"') {
		if (out == NULL && is_plain_char(*c->p)) {
			c->p++;
			continue;
		}
		if (*c->p == '\\') {
			if (out == NULL) {
				out = c->out;
				n = (size_t)(c->p - start);
				memcpy(c->out, start, n);
				c->out += n;
			}
			c->p++;
			if (parse_escape(c) < 0)
				return -EBADMSG;
			continue;
		}
		if ((uint8_t)*c->p < 0x20)
			return parse_error(c, "control character in a string");
		n = utf8_decode(c->p, (size_t)(c->end - c->p), &code);
		if (n == 0)
			return parse_error(c, "invalid UTF-8 in a string");
		if (out != NULL) {
			memcpy(c->out, c->p, n);
			c->out += n;
		}
		c->p += n;
	}
	if (c->p == c->end)
		return parse_error(c, "unterminated string");
	s->data = out != NULL ? (const char *)out : start;
	s->len = (size_t)(out != NULL ? c->out - out : c->p - start);
	c->p++;
	return 0;
}

static int
parse_string(struct cursor *c, struct span *s)
{
	if (!accept_char(c, '"'))
		return parse_error(c, "expected a string");
	return parse_string_rest(c, s);
}

static int
decode_b64(struct cursor *c, const struct span *s, struct history_bytes *b)
{
	b->data = c->out;
	if (base64_decode(s->data, s->len, c->out, &b->len) < 0)
		return parse_error(c, "invalid base64");
	c->out += b->len;
	return 0;
}

static int
parse_bytes(struct cursor *c, bool is_b64, struct history_bytes *b)
{
	struct span s;

	if (parse_string(c, &s) < 0)
		return -EBADMSG;
	if (is_b64)
		return decode_b64(c, &s, b);
	b->data = s.data;
	b->len = s.len;
	return 0;
}

static int
parse_line_value(struct cursor *c, bool is_b64, struct history_bytes *b)
{
	skip_space(c);
	if (accept_word(c, "null")) {
		b->data = NULL;
		b->len = 0;
		return 0;
	}
	return parse_bytes(c, is_b64, b);
}

static int
parse_line_values(struct cursor *c, bool is_b64, struct histline *l)
{
	l->values_n = 1;
	if (!accept_char(c, '['))
		return parse_line_value(c, is_b64, &l->values[0]);
	l->values_n = 2;
	if (parse_line_value(c, is_b64, &l->values[0]) < 0)
		return -EBADMSG;
	if (!accept_char(c, ','))
		return parse_error(
		    c, "a list of values must have exactly two elements");
	if (parse_line_value(c, is_b64, &l->values[1]) < 0)
		return -EBADMSG;
	if (!accept_char(c, ']'))
		return parse_error(
		    c, "a list of values must have exactly two elements");
	return 0;
}

static int
parse_number(struct cursor *c, uint64_t *out)
{
	uint64_t v = 0;
	const char *start;

	skip_space(c);
	start = c->p;
	while (c->p < c->end && *c->p >= '0' && *c->p <= '9') {
		v = v * 10 + (uint64_t)(*c->p++ - '0');
		if (v > HISTLINE_NUMBER_MAX)
			return parse_error(c, "a number is too large");
	}
	if (c->p == start || (*start == '0' && c->p - start > 1) ||
	    (c->p < c->end && (*c->p == '.' || *c->p == 'e' || *c->p == 'E')))
		return parse_error(c, "expected an integer >= 0");
	*out = v;
	return 0;
}

static int
parse_bool(struct cursor *c, bool *out)
{
	skip_space(c);
	if (accept_word(c, "true"))
		*out = true;
	else if (accept_word(c, "false"))
		*out = false;
	else
		return parse_error(c, "expected true or false");
	return 0;
}

static int
parse_word(
    struct cursor *c, const char *const *names, unsigned n, unsigned *out)
{
	struct span s;
	unsigned i;

	if (parse_string(c, &s) < 0)
		return -EBADMSG;
	for (i = 0; i < n; i++) {
		if (strlen(names[i]) == s.len &&
		    memcmp(names[i], s.data, s.len) == 0) {
			*out = i;
			return 0;
		}
	}
	return parse_error(
	    c, "the field \"type\" or \"f\" has an unknown value");
}

static int
skip_number(struct cursor *c)
{
	const char *start;
	int part;

	if (c->p < c->end && *c->p == '-')
		c->p++;
	for (part = 0; part < 3; part++) {
		if (part == 1) {
			if (c->p == c->end || *c->p != '.')
				continue;
			c->p++;
		} else if (part == 2) {
			if (c->p == c->end || (*c->p != 'e' && *c->p != 'E'))
				continue;
			c->p++;
			if (c->p < c->end && (*c->p == '+' || *c->p == '-'))
				c->p++;
		}
		start = c->p;
		while (c->p < c->end && *c->p >= '0' && *c->p <= '9')
			c->p++;
		if (c->p == start ||
		    (part == 0 && *start == '0' && c->p - start > 1))
			return parse_error(c, "invalid JSON");
	}
	return 0;
}

/*
 * Skip a JSON value of any type.  To avoid recursion, the stack `closers` holds
 * the closing character of each open array or object.
 */
static int
skip_value(struct cursor *c)
{
	char closers[HISTLINE_DEPTH_MAX];
	unsigned depth = 0;
	struct span s;

	for (;;) {
		skip_space(c);
		if (c->p == c->end)
			return parse_error(c, "invalid JSON");
		if (*c->p == '{' || *c->p == '[') {
			if (depth == HISTLINE_DEPTH_MAX)
				return parse_error(
				    c, "a value is nested too deeply");
			closers[depth++] = *c->p++ == '{' ? '}' : ']';
			if (!accept_char(c, closers[depth - 1])) {
				if (closers[depth - 1] == ']')
					continue;
				if (parse_string(c, &s) < 0 ||
				    !accept_char(c, ':'))
					return parse_error(c, "invalid JSON");
				continue;
			}
			depth--;
		} else if (*c->p == '"') {
			if (parse_string(c, &s) < 0)
				return -EBADMSG;
		} else if (!accept_word(c, "null") && !accept_word(c, "true") &&
			   !accept_word(c, "false")) {
			if (skip_number(c) < 0)
				return -EBADMSG;
		}
		while (depth > 0 && accept_char(c, closers[depth - 1]))
			depth--;
		if (depth == 0)
			return 0;
		if (!accept_char(c, ','))
			return parse_error(c, "invalid JSON");
		if (closers[depth - 1] == '}' &&
		    (parse_string(c, &s) < 0 || !accept_char(c, ':')))
			return parse_error(c, "invalid JSON");
	}
}

static int
parse_field(struct cursor *c, enum histline_field field, bool is_b64,
    struct histline *l)
{
	static const char *const f_names[] = {
	    "get", "put", "append", "delete", "cas"};
	unsigned n = 0;

	switch (field) {
	case HISTLINE_INDEX:
		return parse_number(c, &l->index);
	case HISTLINE_TIME:
		return parse_number(c, &l->time_ns);
	case HISTLINE_PROCESS:
		return parse_number(c, &l->process);
	case HISTLINE_REV:
		return parse_number(c, &l->rev);
	case HISTLINE_GROUP:
		return parse_number(c, &l->group);
	case HISTLINE_TYPE:
		if (parse_word(c, type_names, 4, &n) < 0)
			return -EBADMSG;
		l->type = (enum histline_type)n;
		return 0;
	case HISTLINE_F:
		if (parse_word(c, f_names, HISTORY_F_N, &n) < 0)
			return -EBADMSG;
		l->f = (enum history_f)n;
		return 0;
	case HISTLINE_KEY:
		return parse_bytes(c, is_b64, &l->key);
	case HISTLINE_VALUE:
		return parse_line_values(c, is_b64, l);
	case HISTLINE_SWAPPED:
		return parse_bool(c, &l->swapped);
	}
	return parse_error(c, "invalid JSON");
}

static int
parse_member(struct cursor *c, struct histline *l)
{
	struct span s;
	size_t i;

	if (parse_string(c, &s) < 0)
		return -EBADMSG;
	if (!accept_char(c, ':'))
		return parse_error(c, "expected ':'");
	for (i = 0; i < FIELDS_N; i++)
		if (strlen(fields[i].name) == s.len &&
		    memcmp(fields[i].name, s.data, s.len) == 0)
			break;
	if (i == FIELDS_N)
		return skip_value(c);
	if (l->seen & fields[i].field)
		return errtext(c->et, -EBADMSG, "'%s' repeats an earlier field",
		    fields[i].name);
	l->seen |= fields[i].field;
	return parse_field(c, fields[i].field, fields[i].is_b64, l);
}

int
histline_parse(const char *line, size_t len, struct histline_scratch *scratch,
    struct histline *l, struct errtext *et)
{
	struct cursor c;
	uint8_t *p;

	/* A base64 string with escapes is decoded twice and needs twice the
	 * space. */
	if (scratch->cap < len * 2 + 1) {
		p = realloc(scratch->data, len * 4 + 1);
		if (p == NULL)
			return -ENOMEM;
		scratch->data = p;
		scratch->cap = len * 4 + 1;
	}
	c.p = line;
	c.end = line + len;
	c.out = scratch->data;
	c.et = et;
	memset(l, 0, sizeof(*l));
	if (!accept_char(&c, '{'))
		return parse_error(&c, "expected a JSON object");
	if (!accept_char(&c, '}')) {
		do {
			if (parse_member(&c, l) < 0)
				return -EBADMSG;
		} while (accept_char(&c, ','));
		if (!accept_char(&c, '}'))
			return parse_error(&c, "expected '}'");
	}
	skip_space(&c);
	if (c.p != c.end)
		return parse_error(&c, "unexpected text after the JSON object");
	return 0;
}

void
histline_scratch_release(struct histline_scratch *scratch)
{
	free(scratch->data);
	scratch->data = NULL;
	scratch->cap = 0;
}
