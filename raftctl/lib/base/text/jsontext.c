/*
 * jsontext.c - read JSON objects from files.
 */
#include "raftctl/lib/base/text/jsontext.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/text/base64.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/utf8.h"

#define DEPTH_MAX 64
#define READ_LEN ((size_t)256 * 1024)

/* ---- text in memory ------------------------------------------------------ */

static bool
is_blank(char ch)
{
	return ch == ' ' || ch == '\t' || ch == '\r' || ch == '\n';
}

/*
 * Return true if JSON allows a nested object or array at this position.  An
 * opening bracket at any other position begins the next top-level object, which
 * means that the current object is unterminated.
 */
static bool
may_open(const struct jsonsplit *s)
{
	return s->before == ':' ||
	       ((s->arrays & 1) != 0 && (s->before == '[' || s->before == ','));
}

/*
 * Process the next byte of an object.  Return true if this byte shows that the
 * object is unterminated.  The byte is then not part of the object.
 */
static bool
process_char(struct jsonsplit *s, char ch)
{
	if (s->in_string) {
		/* A JSON string cannot contain a newline, so a newline here
		 * means that the closing quote is missing. */
		if (ch == '\n')
			return true;
		s->in_string = s->escaped || ch != '"';
		s->escaped = !s->escaped && ch == '\\';
		return false;
	}
	if (ch == '{' || ch == '[') {
		if (s->depth > 0 && (!may_open(s) || s->depth == DEPTH_MAX))
			return true;
		s->arrays = s->arrays << 1 | (ch == '[');
		s->depth++;
	} else if (ch == '}' || ch == ']') {
		s->arrays >>= 1;
		s->depth--;
	}
	s->in_string = ch == '"';
	if (!is_blank(ch))
		s->before = ch;
	return false;
}

/* Process a byte between objects.  Return true if an object starts here. */
static bool
pass_between(struct jsonsplit *s, char ch)
{
	if (is_blank(ch)) {
		s->line += ch == '\n';
		return false;
	}
	if (s->part == JSONSPLIT_ITEM) {
		if (ch == ']') {
			s->part = JSONSPLIT_TAIL;
			s->depth = 2;
			s->arrays = 1;
		}
		return ch != ',';
	}
	if (ch == '[' && s->array == 0) {
		s->array = s->line + 1;
		return false;
	}
	if (ch == ']' && s->array != 0) {
		s->array = 0;
		return false;
	}
	return ch != ',' || s->array == 0;
}

/* Return true if the processed text is the head of an object to split. */
static bool
is_head(struct jsonsplit *s, const char *text)
{
	if (s->is_wrapper_cb == NULL || s->part != JSONSPLIT_WHOLE ||
	    s->has_array || s->depth != 2 || (s->arrays & 1) == 0)
		return false;
	s->has_array = true;
	return s->is_wrapper_cb(text, s->scanned);
}

/*
 * Return the length of the JSON object at `text`, or 0 if more input is needed
 * to find the object's end.
 */
static size_t
find_end(struct jsonsplit *s, const char *text, size_t len)
{
	const char *newline;

	if (text[0] != '{' && s->part != JSONSPLIT_TAIL) {
		/* This is not an object.  Return the rest of the line. */
		newline = memchr(text + s->scanned, '\n', len - s->scanned);
		s->scanned = newline != NULL ? (size_t)(newline - text) : len;
		return newline != NULL ? s->scanned : 0;
	}
	while (s->scanned < len) {
		if (process_char(s, text[s->scanned]))
			return s->scanned;
		s->line += text[s->scanned++] == '\n';
		if (is_head(s, text))
			s->part = JSONSPLIT_HEAD;
		if (s->depth == 0 || s->part == JSONSPLIT_HEAD)
			return s->scanned;
	}
	return 0;
}

int
jsonsplit_next(struct jsonsplit *s, const char *text, size_t len, bool ended,
    struct jsonsplit_object *o, size_t *used, struct errtext *et)
{
	size_t at = 0, object_len;

	/* Skip the bytes of byte-order marks, which can arrive in pieces. */
	while (s->scanned == 0 && at < len &&
	       (memchr(TEXT_MARK, text[at], strlen(TEXT_MARK)) != NULL ||
		   !pass_between(s, text[at])))
		at++;
	*used = at;
	if (at == len && ended && s->part == JSONSPLIT_ITEM)
		return errtext(et, -EBADMSG,
		    "line %llu: the input ends inside an array",
		    (unsigned long long)s->line + 1);
	if (at == len)
		return !ended || s->array == 0
			   ? 0
			   : errtext(et, -EBADMSG,
				 "line %llu: the array that begins here has "
				 "no closing ']'",
				 (unsigned long long)s->array);
	if (s->scanned == 0)
		s->begin = s->line + 1;
	object_len = find_end(s, text + at, len - at);
	if (object_len == 0 && !ended)
		return 0;
	if (object_len == 0)
		object_len = len - at;
	*o = (struct jsonsplit_object){text + at, object_len, s->part};
	*used = at + object_len;
	s->scanned = 0;
	s->depth = 0;
	s->in_string = s->escaped = s->has_array = false;
	if (s->part == JSONSPLIT_HEAD)
		s->part = JSONSPLIT_ITEM;
	else if (s->part == JSONSPLIT_TAIL)
		s->part = JSONSPLIT_WHOLE;
	return 1;
}

/* ---- files --------------------------------------------------------------- */

ssize_t
jsonreader_from_fd(void *buf, size_t len, void *ctx)
{
	const int *fd = ctx;
	ssize_t n;

	do {
		n = read(*fd, buf, len);
	} while (n < 0 && errno == EINTR);
	return n < 0 ? -errno : n;
}

/*
 * Move the unread text to the start of the buffer, enlarge the buffer if
 * necessary, and read more.
 */
static int
read_more(struct jsonreader *r, struct errtext *et)
{
	ssize_t n;
	char *more;

	if (r->at > 0)
		memmove(r->buf, r->buf + r->at, r->len - r->at);
	r->len -= r->at;
	r->at = 0;
	if (r->len > r->len_max)
		return errtext(et, -E2BIG,
		    "line %llu: the object is longer than %zu bytes",
		    (unsigned long long)r->split.begin, r->len_max);
	more = array_grow(r->buf, &r->cap, r->len + READ_LEN, 1);
	if (more == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	r->buf = more;
	n = r->fill(r->buf + r->len, READ_LEN, r->ctx);
	if (n < 0)
		return errtext(et, (int)n, "%s", strerror((int)-n));
	r->ended = n == 0;
	r->len += (size_t)n;
	return 0;
}

int
jsonreader_next(
    struct jsonreader *r, struct jsonsplit_object *o, struct errtext *et)
{
	size_t used;
	int ret;

	for (;;) {
		ret = r->buf == NULL
			  ? 0
			  : jsonsplit_next(&r->split, r->buf + r->at,
				r->len - r->at, r->ended, o, &used, et);
		if (r->buf != NULL && ret >= 0)
			r->at += used;
		if (ret != 0 || r->ended)
			return ret;
		ret = read_more(r, et);
		if (ret < 0)
			return ret;
	}
}

uint64_t
jsonreader_line(const struct jsonreader *r)
{
	return r->split.begin;
}

void
jsonreader_release(struct jsonreader *r)
{
	free(r->buf);
	r->buf = NULL;
}

/* ---- single values ------------------------------------------------------- */

json_t *
jsontext_parse(const char *text, size_t len, uint64_t line, size_t flags,
    struct errtext *et)
{
	json_error_t why = {.line = 1};
	json_t *j = json_loadb(text, len, flags, &why);
	const char *cause = why.text;

	if (j != NULL)
		return j;
	if (json_error_code(&why) == json_error_invalid_utf8)
		cause = "not UTF-8: save the file as UTF-8, or put binary data "
			"as base64 in a field whose name ends in _b64";
	if (why.line > 0)
		line += (uint64_t)why.line - 1;
	if (text_check(text, len, TEXT_BYTES, line, et) < 0)
		return NULL;
	(void)errtext(
	    et, 0, "line %llu: %.200s", (unsigned long long)line, cause);
	return NULL;
}

json_t *
jsontext_string(const char *text)
{
	json_t *j = json_string(text);
	char *clean;

	if (j != NULL || (clean = strdup(text)) == NULL)
		return j;
	for (size_t len = strlen(clean), i = 0;
	     (i += utf8_valid_len(clean + i, len - i)) < len;)
		clean[i] = '?';
	j = json_string(clean);
	free(clean);
	return j;
}

json_t *
jsontext_base64(const uint8_t *p, size_t len)
{
	char *text = malloc(BASE64_LEN(len) + 1);
	json_t *j;

	if (text == NULL)
		return NULL;
	base64_encode(p, len, text);
	j = json_stringn(text, BASE64_LEN(len));
	free(text);
	return j;
}

json_t *
jsontext_hex(const uint8_t *p, size_t len)
{
	char *text = malloc(len * 2 + 1);
	json_t *j;

	if (text == NULL)
		return NULL;
	j = json_stringn(hex_encode(p, len, text), len * 2);
	free(text);
	return j;
}

json_int_t
jsontext_integer(const json_t *object, const char *key)
{
	return json_integer_value(json_object_get(object, key));
}

uint64_t
jsontext_u64(const json_t *object, const char *key)
{
	json_int_t n = jsontext_integer(object, key);

	return n > 0 ? (uint64_t)n : 0;
}
