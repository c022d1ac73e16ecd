/*
 * edn.c - parse EDN, the data format of Clojure, to the extent that recorded
 * histories use it.
 */
#include "loadgen/judge/history/edn.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/json_escape.h"

void
edn_init(struct edn *e, const char *text, size_t len, struct membudget *budget)
{
	memset(e, 0, sizeof(*e));
	e->p = text;
	e->end = text + len;
	e->line = 1;
	e->budget = budget;
}

void
edn_release(struct edn *e)
{
	membudget_free(e->budget, e->nodes, e->nodes_cap * sizeof(*e->nodes));
	e->nodes = NULL;
	e->nodes_cap = e->nodes_n = 0;
}

static bool
is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r' || c == '\n' || c == ',' ||
	       c == '\f';
}

bool
edn_skip(struct edn *e, bool in_line)
{
	for (; e->p < e->end; e->p++) {
		if (*e->p == '\n') {
			if (in_line)
				return false;
			e->line++;
		} else if (*e->p == ';') {
			while (e->p + 1 < e->end && e->p[1] != '\n')
				e->p++;
		} else if (!is_blank(*e->p)) {
			return true;
		}
	}
	return false;
}

static int
node_new(struct edn *e, uint32_t *at)
{
	struct edn_node *nodes;
	uint32_t cap;

	if (e->nodes_n == e->nodes_cap) {
		cap = e->nodes_cap != 0 ? e->nodes_cap * 2 : 64;
		nodes = cap == 0 ? NULL
				 : membudget_grow(e->budget, e->nodes,
				       e->nodes_cap * sizeof(*nodes),
				       cap * sizeof(*nodes));
		if (nodes == NULL)
			return -ENOMEM;
		e->nodes = nodes;
		e->nodes_cap = cap;
	}
	*at = e->nodes_n++;
	e->nodes[*at] =
	    (struct edn_node){EDN_NIL, "", 0, EDN_NONE, EDN_NONE, 0};
	return 0;
}

/*
 * Decode \uXXXX.  Clojure uses this escape sequence only for characters up to
 * U+FFFF.
 */
static bool
decode_unicode(struct edn *e, char **out)
{
	int cp = json_escape_unit(e->p + 1, e->end);

	if (cp < 0)
		return false;
	e->p += 5;
	*out += json_escape_to_utf8(*out, (uint32_t)cp);
	return true;
}

/*
 * Read a string, and decode it in place.  There is enough space, because an
 * escape sequence is never shorter than the character that it represents.
 */
static int
read_string(struct edn *e, struct edn_node *n, struct errtext *et)
{
	static const char from[] = "\"\\nrtbf", to[] = "\"\\\n\r\t\b\f";
	union {
		const char *from;
		char *to;
	} start = {e->p + 1};
	char *out = start.to;
	const char *at;

	for (e->p++; e->p < e->end && *e->p != '"';) {
		if (*e->p == '\n')
			e->line++;
		if (*e->p != '\\') {
			*out++ = *e->p++;
			continue;
		}
		if (++e->p == e->end)
			break;
		if (*e->p == 'u') {
			if (!decode_unicode(e, &out))
				return errtext(
				    et, -EBADMSG, "invalid \\u escape");
			continue;
		}
		at = memchr(from, *e->p, sizeof(from) - 1);
		if (at == NULL)
			return errtext(
			    et, -EBADMSG, "unknown escape in a string");
		*out++ = to[at - from];
		e->p++;
	}
	if (e->p == e->end)
		return errtext(et, -EBADMSG, "unterminated string");
	e->p++;
	n->type = EDN_STRING;
	n->text = start.from;
	n->len = (size_t)(out - start.to);
	return 0;
}

static void
read_atom(struct edn *e, struct edn_node *n)
{
	const char *start = e->p;

	if (*e->p == '\\' && e->p + 1 < e->end) /* a character */
		e->p += 2;
	while (e->p < e->end && !is_blank(*e->p) &&
	       memchr("()[]{}\";", *e->p, 8) == NULL)
		e->p++;
	n->type = EDN_ATOM;
	n->text = start;
	n->len = (size_t)(e->p - start);
	if (*start == ':') {
		n->type = EDN_KEYWORD;
		n->text++;
		n->len--;
	} else if (n->len == 3 && memcmp(start, "nil", 3) == 0) {
		n->type = EDN_NIL;
	}
}

static int read_form(struct edn *, uint32_t *at, struct errtext *);

static int
read_children(struct edn *e, uint32_t at, char closer, struct errtext *et)
{
	uint32_t child, last = EDN_NONE;
	const char *start = e->p;
	int err;

	if (++e->depth > EDN_DEPTH_MAX)
		return errtext(et, -EBADMSG, "a value is nested too deeply");
	for (e->p++;;) {
		if (!edn_skip(e, false))
			return errtext(et, -EBADMSG,
			    "a '%c' is missing at the end of the file", closer);
		if (*e->p == closer)
			break;
		err = read_form(e, &child, et);
		if (err < 0)
			return err;
		if (child == EDN_NONE)
			continue; /* a discarded form */
		if (last == EDN_NONE)
			e->nodes[at].first = child;
		else
			e->nodes[last].next = child;
		e->nodes[at].count++;
		last = child;
	}
	e->p++;
	e->depth--;
	e->nodes[at].type = closer == '}' ? EDN_MAP : EDN_LIST;
	e->nodes[at].text = start;
	e->nodes[at].len = (size_t)(e->p - start);
	return 0;
}

/*
 * Read a form that begins with '#': a set, a discarded form, or a form with a
 * tag.  The tag is skipped.
 */
static int
read_dispatch(struct edn *e, uint32_t *at, struct errtext *et)
{
	struct edn_node tag;
	uint32_t skipped;
	int err;

	e->p++;
	if (e->p < e->end && *e->p == '{') {
		err = node_new(e, at);
		if (err == 0)
			err = read_children(e, *at, '}', et);
		if (err == 0)
			e->nodes[*at].type = EDN_LIST;
		return err;
	}
	if (e->p < e->end && *e->p == '_') {
		e->p++;
		if (!edn_skip(e, false))
			return errtext(
			    et, -EBADMSG, "'#_' must be followed by a value");
		if (++e->depth > EDN_DEPTH_MAX)
			return errtext(
			    et, -EBADMSG, "a value is nested too deeply");
		err = read_form(e, &skipped, et);
		e->depth--;
		*at = EDN_NONE;
		return err;
	}
	if (e->p < e->end)
		read_atom(e, &tag);
	if (!edn_skip(e, false))
		return errtext(
		    et, -EBADMSG, "a tag must be followed by a value");
	if (++e->depth > EDN_DEPTH_MAX)
		return errtext(et, -EBADMSG, "a value is nested too deeply");
	err = read_form(e, at, et);
	e->depth--;
	return err;
}

/*
 * Read a form.  Set *at to the node of the form, or to EDN_NONE if the form is
 * discarded.
 */
static int
read_form(struct edn *e, uint32_t *at, struct errtext *et)
{
	const char *start = e->p;
	int err;

	if (*e->p == '#')
		return read_dispatch(e, at, et);
	err = node_new(e, at);
	if (err < 0)
		return errtext(et, err, "memory limit reached");
	switch (*e->p) {
	case '"':
		return read_string(e, &e->nodes[*at], et);
	case '{':
		err = read_children(e, *at, '}', et);
		if (err == 0 && e->nodes[*at].count % 2 != 0)
			return errtext(
			    et, -EBADMSG, "a map has a key without a value");
		return err;
	case '[':
		return read_children(e, *at, ']', et);
	case '(':
		return read_children(e, *at, ')', et);
	default:
		read_atom(e, &e->nodes[*at]);
		return e->p > start
			   ? 0
			   : errtext(et, -EBADMSG, "unexpected '%c'", *e->p);
	}
}

int
edn_read(struct edn *e, struct errtext *et)
{
	uint32_t at = EDN_NONE;
	int err = 0;

	while (err == 0 && at == EDN_NONE) {
		e->nodes_n = e->depth = 0;
		if (!edn_skip(e, false))
			return errtext(et, -EBADMSG, "unexpected end of file");
		err = read_form(e, &at, et);
	}
	/* Nodes of tags or discarded forms can precede the form, so copy the
	 * form to nodes[0]. */
	if (err == 0 && at != 0)
		e->nodes[0] = e->nodes[at];
	return err;
}

bool
edn_is(const struct edn_node *n, enum edn_type type, const char *text)
{
	return n != NULL && n->type == type && n->len == strlen(text) &&
	       memcmp(n->text, text, n->len) == 0;
}

const struct edn_node *
edn_get(const struct edn *e, uint32_t map, const char *keyword)
{
	uint32_t at = e->nodes[map].first;

	if (e->nodes[map].type != EDN_MAP)
		return NULL;
	for (; at != EDN_NONE; at = e->nodes[e->nodes[at].next].next)
		if (edn_is(&e->nodes[at], EDN_KEYWORD, keyword))
			return &e->nodes[e->nodes[at].next];
	return NULL;
}

const struct edn_node *
edn_at(const struct edn *e, const struct edn_node *list, uint32_t i)
{
	uint32_t at;

	if (list == NULL || list->type != EDN_LIST || i >= list->count)
		return NULL;
	for (at = list->first; i > 0; i--)
		at = e->nodes[at].next;
	return &e->nodes[at];
}

bool
edn_number(const struct edn_node *n, uint64_t *out)
{
	uint64_t v = 0;
	size_t i;

	if (n == NULL || n->type != EDN_ATOM || n->len == 0 || n->len > 18)
		return false;
	for (i = 0; i < n->len; i++) {
		if (n->text[i] < '0' || n->text[i] > '9')
			return false;
		v = v * 10 + (uint64_t)(n->text[i] - '0');
	}
	*out = v;
	return true;
}
