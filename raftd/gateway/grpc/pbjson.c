/*
 * pbjson.c - convert between Protocol Buffers and JSON.
 */
#include "raftd/gateway/grpc/pbjson.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "raftctl/lib/base/text/base64.h"
#include "raftctl/lib/base/text/json_escape.h"
#include "raftctl/lib/program/output/jsonwriter.h"

#define NAME_LEN_MAX 64
#define NUMBER_LEN_MAX 32

struct reader {
	const char *p, *end;
	struct errtext *et;
};

/* ---- tokens -------------------------------------------------------------- */

static bool
is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

static void
skip_blanks(struct reader *r)
{
	while (r->p < r->end && is_blank(*r->p))
		r->p++;
}

/* Skip whitespace.  If the next character is c, skip it and return true. */
static bool
skip_char(struct reader *r, char c)
{
	skip_blanks(r);
	if (r->p == r->end || *r->p != c)
		return false;
	r->p++;
	return true;
}

static bool
skip_word(struct reader *r, const char *word)
{
	size_t len = strlen(word);

	skip_blanks(r);
	if ((size_t)(r->end - r->p) < len || memcmp(r->p, word, len) != 0)
		return false;
	r->p += len;
	return true;
}

static int
set_parse_error(struct reader *r, const char *why)
{
	return errtext(r->et, -EINVAL,
	    "invalid JSON: %s (at %zu bytes before the end of the input)", why,
	    (size_t)(r->end - r->p));
}

/* Append the content of a string to b. */
static int
read_string(struct reader *r, struct mp_buf *b)
{
	const char *p, *run;
	char c[4];
	int n;

	if (!skip_char(r, '"'))
		return set_parse_error(r, "expected a string");
	for (p = run = r->p; p < r->end && *p != '"';) {
		if ((unsigned char)*p < ' ')
			return set_parse_error(
			    r, "control character in a string");
		if (*p != '\\') {
			p++;
			continue;
		}
		mp_put_raw(b, run, (size_t)(p - run));
		p++;
		n = json_escape_decode(&p, r->end, c);
		if (n < 0)
			return set_parse_error(
			    r, "invalid escape sequence in a string");
		mp_put_raw(b, c, (size_t)n);
		run = p;
	}
	if (p == r->end)
		return set_parse_error(r, "unterminated string");
	mp_put_raw(b, run, (size_t)(p - run));
	r->p = p + 1;
	return 0;
}

/* Read a short string, or a word without quotes such as a number. */
static int
read_word(struct reader *r, char *out, size_t size)
{
	struct mp_buf b;
	size_t len;
	int ret = 0;

	skip_blanks(r);
	mp_buf_init(&b);
	if (r->p < r->end && *r->p == '"') {
		ret = read_string(r, &b);
	} else {
		for (len = 0; r->p + len < r->end &&
			      (isalnum((unsigned char)r->p[len]) ||
				  strchr("+-.", r->p[len]) != NULL) &&
			      r->p[len] != '\0';
		     len++)
			;
		mp_put_raw(&b, r->p, len);
		r->p += len;
	}
	if (ret == 0 && (b.failed || b.len == 0 || b.len >= size ||
			    memchr(b.data, '\0', b.len) != NULL))
		ret = set_parse_error(r, "expected a number or a name, but it "
					 "is missing or too long");
	if (ret == 0) {
		memcpy(out, b.data, b.len);
		out[b.len] = '\0';
	}
	mp_buf_release(&b);
	return ret;
}

/* ---- JSON to message ----------------------------------------------------- */

/*
 * Return true if `given` equals `name` or its camelCase form.  For example,
 * rangeEnd matches range_end.
 */
static bool
is_name(const char *name, const char *given)
{
	if (strcmp(name, given) == 0)
		return true;
	for (; *name != '\0'; name++, given++) {
		char c = *name;

		if (c == '_' && name[1] != '\0')
			c = (char)toupper((unsigned char)*++name);
		if (c != *given)
			return false;
	}
	return *given == '\0';
}

static int
read_number(struct reader *r, const struct pb_rule *rule, uint64_t *out)
{
	char word[NUMBER_LEN_MAX], *end;

	if (read_word(r, word, sizeof(word)) < 0)
		return -EINVAL;
	for (int i = 0; rule->type == PB_ENUM && rule->names[i] != NULL; i++)
		if (strcasecmp(rule->names[i], word) == 0) {
			*out = (uint64_t)i;
			return 0;
		}
	errno = 0;
	*out = word[0] == '-' ? (uint64_t)strtoll(word, &end, 10)
			      : strtoull(word, &end, 10);
	if (errno != 0 || end == word || *end != '\0' ||
	    (rule->type == PB_INT && word[0] != '-' && *out > INT64_MAX) ||
	    (rule->type == PB_UINT && word[0] == '-'))
		return errtext(
		    r->et, -EINVAL, "%s: invalid value '%s'", rule->name, word);
	return 0;
}

static int
read_bytes(struct reader *r, const struct pb_rule *rule, struct mp_buf *b)
{
	struct mp_buf text;
	uint8_t *room;
	size_t len = 0;
	int ret;

	mp_buf_init(&text);
	ret = read_string(r, &text);
	if (ret == 0 && rule->type == PB_TEXT) {
		pb_put_item(b, rule->number, mp_span(text.data, text.len));
	} else if (ret == 0 && text.len == 0) {
		pb_put_item(b, rule->number, mp_span("", 0));
	} else if (ret == 0) {
		room = malloc(BASE64_ROOM(text.len));
		if (room == NULL || text.failed)
			ret = errtext(r->et, -ENOMEM, "out of memory");
		else if (base64_decode(
			     (const char *)text.data, text.len, room, &len) < 0)
			ret = errtext(
			    r->et, -EINVAL, "%s: invalid base64", rule->name);
		else
			pb_put_item(b, rule->number, mp_span(room, len));
		free(room);
	}
	mp_buf_release(&text);
	return ret;
}

static int read_object(
    struct reader *, const struct pb_schema *, struct mp_buf *, unsigned depth);

static int
read_value(struct reader *r, const struct pb_rule *rule, struct mp_buf *b,
    unsigned depth)
{
	uint64_t n = 0;
	size_t begun;
	int ret = 0;

	switch (rule->type) {
	case PB_MESSAGE:
		begun = pb_begin(b, rule->number);
		ret = read_object(r, rule->message, b, depth + 1);
		pb_end(b, begun);
		return ret;
	case PB_BYTES:
	case PB_TEXT:
		return read_bytes(r, rule, b);
	case PB_BOOL:
		if (skip_word(r, "true"))
			n = 1;
		else if (!skip_word(r, "false"))
			return errtext(r->et, -EINVAL,
			    "%s: must be true or false", rule->name);
		break;
	case PB_INT:
	case PB_UINT:
	case PB_UINT32:
	case PB_ENUM:
		ret = read_number(r, rule, &n);
		break;
	}
	if (ret == 0 && (n != 0 || rule->is_repeated)) {
		/* pb_put_u64() omits zeros, but a list must contain them. */
		if (n != 0)
			pb_put_u64(b, rule->number, n);
		else
			pb_put_item(b, rule->number, mp_span("", 1));
	}
	return ret;
}

static int
read_field(struct reader *r, const struct pb_schema *schema, struct mp_buf *b,
    unsigned depth)
{
	const struct pb_rule *rule;
	char name[NAME_LEN_MAX];
	int ret;

	if (read_word(r, name, sizeof(name)) < 0)
		return -EINVAL;
	for (rule = schema->rule; rule->name != NULL; rule++)
		if (is_name(rule->name, name))
			break;
	if (rule->name == NULL)
		return errtext(r->et, -EINVAL, "unknown field \"%s\"", name);
	if (!skip_char(r, ':'))
		return set_parse_error(r, "expected a colon");
	if (skip_word(r, "null"))
		return 0;
	if (!rule->is_repeated || !skip_char(r, '['))
		return read_value(r, rule, b, depth);
	if (skip_char(r, ']'))
		return 0;
	do {
		ret = read_value(r, rule, b, depth);
		if (ret < 0)
			return ret;
	} while (skip_char(r, ','));
	return skip_char(r, ']') ? 0 : set_parse_error(r, "unterminated list");
}

static int
read_object(struct reader *r, const struct pb_schema *schema, struct mp_buf *b,
    unsigned depth)
{
	int ret;

	if (depth == PB_DEPTH_MAX)
		return errtext(r->et, -E2BIG, "objects nested too deeply");
	if (!skip_char(r, '{'))
		return set_parse_error(r, "expected an object");
	if (skip_char(r, '}'))
		return 0;
	do {
		ret = read_field(r, schema, b, depth);
		if (ret < 0)
			return ret;
	} while (skip_char(r, ','));
	return skip_char(r, '}') ? 0
				 : set_parse_error(r, "unterminated object");
}

int
pbjson_read(const char *text, size_t len, const struct pb_schema *schema,
    struct mp_buf *b, struct errtext *et)
{
	struct reader r = {.et = et};
	int ret;

	if (len == 0)
		return 0;
	r.p = text;
	r.end = text + len;
	skip_blanks(&r);
	if (r.p == r.end)
		return 0;
	ret = read_object(&r, schema, b, 0);
	skip_blanks(&r);
	if (ret == 0 && r.p != r.end)
		ret = set_parse_error(&r, "unexpected text after the object");
	if (ret == 0 && b->failed)
		ret = errtext(et, -ENOMEM, "out of memory");
	return ret;
}

/* Examine the next character.  Return true if it ends the message. */
static bool
scan_char(struct pbjson_scan *s, char c)
{
	if (s->is_escaped)
		s->is_escaped = false;
	else if (s->is_in_string) {
		s->is_escaped = c == '\\';
		s->is_in_string = c != '"';
	} else if (c == '{')
		s->depth++;
	else if (s->depth == 0)
		return !is_blank(c);
	else if (c == '"')
		s->is_in_string = true;
	else if (c == '}')
		return --s->depth == 0;
	return false;
}

size_t
pbjson_find_end(struct pbjson_scan *s, const char *text, size_t len)
{
	while (s->len < len)
		if (scan_char(s, text[s->len++])) {
			len = s->len;
			*s = (struct pbjson_scan){.len = 0};
			return len;
		}
	return 0;
}

/* ---- message to JSON ----------------------------------------------------- */

static void
put_text(struct mp_buf *b, const char *text)
{
	mp_put_raw(b, text, strlen(text));
}

static void
write_value(
    const struct pb_rule *rule, const struct pb_field *f, struct mp_buf *b)
{
	char text[NUMBER_LEN_MAX];

	switch (rule->type) {
	case PB_MESSAGE:
		pbjson_write(pb_of(f->bytes), rule->message, b);
		return;
	case PB_BYTES:
		jsonwriter_put_base64(b, f->bytes);
		return;
	case PB_TEXT:
		jsonwriter_put_string(b, f->bytes);
		return;
	case PB_BOOL:
		put_text(b, f->n != 0 ? "true" : "false");
		return;
	case PB_ENUM:
		for (uint64_t i = 0; rule->names[i] != NULL; i++)
			if (i == f->n) {
				put_text(b, "\"");
				put_text(b, rule->names[i]);
				put_text(b, "\"");
				return;
			}
		(void)snprintf(text, sizeof(text), "%" PRIu64, f->n);
		break;
	case PB_UINT32:
		(void)snprintf(text, sizeof(text), "%" PRIu64, f->n);
		break;
	case PB_INT:
		(void)snprintf(
		    text, sizeof(text), "\"%" PRId64 "\"", (int64_t)f->n);
		break;
	case PB_UINT:
		(void)snprintf(text, sizeof(text), "\"%" PRIu64 "\"", f->n);
		break;
	}
	put_text(b, text);
}

/* Write a value, or all numbers of a packed list. */
static void
write_items(
    const struct pb_rule *rule, const struct pb_field *f, struct mp_buf *b)
{
	struct pb_field one = {.number = f->number};
	struct pb packed;
	bool first = true;

	if (!f->is_bytes || rule->type == PB_MESSAGE ||
	    rule->type == PB_BYTES || rule->type == PB_TEXT) {
		write_value(rule, f, b);
		return;
	}
	packed = pb_of(f->bytes);
	while (pb_next_number(&packed, &one.n) > 0) {
		if (!first)
			put_text(b, ",");
		write_value(rule, &one, b);
		first = false;
	}
}

/*
 * Append the message `m` to `b` as JSON.
 *
 * NOTE: the elements of a repeated field must be adjacent in `m`.  This is true
 * for all messages that this program writes.
 */
void
pbjson_write(struct pb m, const struct pb_schema *schema, struct mp_buf *b)
{
	const struct pb_rule *rule, *list = NULL;
	struct pb_field f;
	bool first = true;

	put_text(b, "{");
	while (pb_next(&m, &f) > 0) {
		rule = pb_rule_of(schema, f.number);
		if (rule == NULL)
			continue;
		if (list != NULL && rule != list)
			put_text(b, "]");
		if (!first)
			put_text(b, ",");
		if (rule != list) {
			put_text(b, "\"");
			put_text(b, rule->name);
			put_text(b, rule->is_repeated ? "\":[" : "\":");
		}
		write_items(rule, &f, b);
		list = rule->is_repeated ? rule : NULL;
		first = false;
	}
	put_text(b, list != NULL ? "]}" : "}");
}
