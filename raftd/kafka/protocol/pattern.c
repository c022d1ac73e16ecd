/*
 * pattern.c - compile a pattern.  The syntax is that of RE2's syntax page.
 */
#include "raftd/kafka/protocol/pattern.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/kafka/protocol/pattern_steps.h"

#define DEPTH_MAX 1000	/* of groups, as in RE2 */
#define REPEAT_MAX 1000 /* as in RE2 */
#define CODE_POINT_MAX 0x10ffff
#define NONE (-1)

/*
 * Each flag has the bit at the position of its letter.  U (ungreedy) is
 * ignored, because it cannot change whether a whole name matches.
 */
#define FLAG_LETTERS "imsU"
enum { FLAG_CASELESS = 1, FLAG_LINES = 2, FLAG_DOT_ALL = 4 };

/* An open group, with the indexes of its steps. */
struct open_group {
	int32_t first, branch;
	int32_t jump; /* jump that ends the previous branch, or NONE */
	unsigned outer_flags;
};

struct parser {
	const uint8_t *p, *end;
	const char *error;
	struct pattern *out;
	int32_t steps_max;
	/* first step of the last item; NONE: nothing can be repeated here */
	int32_t item;
	unsigned flags, depth;
	struct mp_buf class_text; /* in the syntax of PCRE2 */
	struct open_group group[DEPTH_MAX + 1];
};

/* ---- input --------------------------------------------------------------- */

static bool
fail(struct parser *s, const char *error)
{
	if (s->error == NULL)
		s->error = error;
	return false;
}

static int
peek(const struct parser *s)
{
	return s->p < s->end ? *s->p : NONE;
}

static bool
take(struct parser *s, const char *text)
{
	const size_t len = strlen(text);

	if ((size_t)(s->end - s->p) < len || memcmp(s->p, text, len) != 0)
		return false;
	s->p += len;
	return true;
}

/* Take one of the characters, and return its index in the list, or NONE. */
static int
take_one_of(struct parser *s, const char *list)
{
	const char *found = peek(s) > 0 ? strchr(list, peek(s)) : NULL;

	s->p += found != NULL;
	return found != NULL ? (int)(found - list) : NONE;
}

/* Take up to `most` digits.  Return NONE if no digit follows. */
static int32_t
take_number(struct parser *s, int base, int most)
{
	int32_t n = NONE;

	for (; most > 0 && isxdigit(peek(s)); most--, s->p++) {
		const int digit =
		    isdigit(*s->p) ? *s->p - '0' : (*s->p | 0x20) - 'a' + 10;

		if (digit >= base)
			break;
		if (n <= CODE_POINT_MAX) /* any higher number is invalid */
			n = (n == NONE ? 0 : n * base) + digit;
	}
	return n;
}

/* Take a name, and then the text `close`. */
static bool
take_name(struct parser *s, const char *close)
{
	const uint8_t *from = s->p;

	while (pattern_is_word(peek(s)))
		s->p++;
	return s->p > from && take(s, close);
}

/* Take the character after a backslash.  Return its code, or NONE. */
static int32_t
take_escaped(struct parser *s)
{
	const uint8_t *from = s->p;
	int32_t c = take_one_of(s, "afnrtv");

	if (c != NONE)
		return "\a\f\n\r\t\v"[c];
	if (take(s, "x{")) {
		c = take_number(s, 16, INT32_MAX);
		return take(s, "}") && c <= CODE_POINT_MAX ? c : NONE;
	}
	if (take(s, "x")) {
		c = take_number(s, 16, 2);
		return s->p == from + 3 ? c : NONE;
	}
	if (isdigit(peek(s))) { /* a lone 1 to 9 would be a backreference */
		c = take_number(s, 8, 3);
		return c == 0 || s->p > from + 1 ? c : NONE;
	}
	return s->p < s->end && *s->p < PATTERN_ASCII && !isalpha(*s->p)
		   ? *s->p++
		   : NONE;
}

/* ---- steps --------------------------------------------------------------- */

static bool
has_room(struct parser *s, int32_t more)
{
	return more <= s->steps_max - s->out->steps ||
	       fail(s, "too many repetitions");
}

static void
insert_step(struct parser *s, int32_t at, enum pattern_op op, int32_t arg)
{
	struct pattern_step *step = s->out->step + at;

	if (!has_room(s, 1))
		return;
	memmove(step + 1, step, (size_t)(s->out->steps++ - at) * sizeof(*step));
	*step = (struct pattern_step){op, arg};
}

static void
add_item(struct parser *s, enum pattern_op op, int32_t arg)
{
	s->item = s->out->steps;
	insert_step(s, s->item, op, arg);
}

/* Repeat the last item.  If `max` is NONE, there is no upper limit. */
static void
repeat_item(struct parser *s, int32_t min, int32_t max)
{
	struct pattern *p = s->out;
	const int32_t len = p->steps - s->item;
	const int32_t copies = max != NONE ? max : min > 0 ? min : 1;
	const int32_t end =
	    s->item + copies * len + copies - min + (max == NONE);

	if (max == 0)
		p->steps = s->item;
	if (max == 0 || !has_room(s, end - p->steps))
		return;
	if (min == 0)
		insert_step(s, s->item, PATTERN_FORK, end - s->item);
	for (int32_t i = 1; i < copies; i++) {
		if (i >= min)
			insert_step(s, p->steps, PATTERN_FORK, end - p->steps);
		memcpy(p->step + p->steps, p->step + s->item + (min == 0),
		    (size_t)len * sizeof(p->step[0]));
		p->steps += len;
	}
	if (max == NONE)
		insert_step(s, p->steps, PATTERN_FORK, -len);
}

/* ---- classes ------------------------------------------------------------- */

static void
put_class_text(struct parser *s, const char *text)
{
	mp_put_raw(&s->class_text, text, strlen(text));
}

/* Append the closing bracket to class_text, and add it as a class. */
static void
add_class(struct parser *s)
{
	struct pattern *p = s->out;
	struct pattern_class *all =
	    reallocarray(p->classes, (size_t)p->class_count + 1, sizeof(*all));
	pcre2_code *code;
	size_t size = 0;
	PCRE2_SIZE at;
	int error;

	put_class_text(s, "]");
	if (all != NULL)
		p->classes = all;
	if (all == NULL || s->class_text.failed) {
		fail(s, "out of memory");
		return;
	}
	code = pcre2_compile(s->class_text.data, s->class_text.len,
	    PCRE2_ANCHORED | PCRE2_UTF |
		((s->flags & FLAG_CASELESS) != 0 ? PCRE2_CASELESS : 0),
	    &error, &at, NULL);
	mp_buf_reset(&s->class_text);
	if (code == NULL) {
		fail(s, "invalid character, range or class");
		return;
	}
	(void)pcre2_pattern_info(code, PCRE2_INFO_SIZE, &size);
	p->size += sizeof(*all) + size;
	all[p->class_count] = (struct pattern_class){.code = code};
	add_item(s, PATTERN_CLASS, p->class_count++);
}

/*
 * Take a character, and append it to class_text as a literal.  Return its code,
 * or NONE if it is invalid or a raw multibyte character.
 */
static int32_t
take_character(struct parser *s, bool is_quoted)
{
	const bool is_escaped = !is_quoted && take(s, "\\");
	char text[16];
	int32_t c;

	if (peek(s) >= PATTERN_ASCII) {
		const size_t len = pattern_char_len(s->p, s->end);

		mp_put_raw(&s->class_text, s->p, len);
		s->p += len;
		return NONE;
	}
	c = is_escaped ? take_escaped(s) : s->p < s->end ? *s->p++ : NONE;
	if (c == NONE)
		fail(s, is_escaped ? "invalid escape sequence" : "missing ]");
	(void)snprintf(text, sizeof(text), "\\x{%x}", (unsigned)c);
	put_class_text(s, text);
	return c;
}

/* Take a class such as \d or \p{Greek}, and append it to class_text. */
static bool
take_named_class(struct parser *s)
{
	const uint8_t *from = s->p;

	/* Unlike RE2, PCRE2 counts the vertical tab as white space. */
	if (take(s, "\\s") || take(s, "\\S")) {
		put_class_text(
		    s, from[1] == 's' ? "\\t\\n\\f\\r " : "\\S\\x0b");
		return true;
	}
	if (take(s, "\\p") || take(s, "\\P")) {
		if (take(s, "{^") || take(s, "{")
			? !take_name(s, "}")
			: take_one_of(s, "CLMNPSZ") == NONE)
			fail(s, "invalid name of a class");
	} else if (!take(s, "\\") || take_one_of(s, "dDwW") == NONE) {
		s->p = from;
		return false;
	}
	mp_put_raw(&s->class_text, from, (size_t)(s->p - from));
	/* PCRE2 ignores the flag i for Ll and Lu, so use L& (both cases). */
	if ((s->flags & FLAG_CASELESS) != 0 && !s->class_text.failed &&
	    s->p - from > 3 &&
	    (memcmp(s->p - 3, "Ll}", 3) == 0 ||
		memcmp(s->p - 3, "Lu}", 3) == 0))
		s->class_text.data[s->class_text.len - 2] = '&';
	return true;
}

/* Take a class such as [:alpha:] in brackets, and append it to class_text. */
static bool
take_ascii_class(struct parser *s)
{
	const uint8_t *from = s->p;

	if ((!take(s, "[:^") && !take(s, "[:")) ||
	    memmem(s->p, (size_t)(s->end - s->p), ":]", 2) == NULL) {
		s->p = from;
		return false;
	}
	if (!take_name(s, ":]"))
		fail(s, "invalid name of a class");
	mp_put_raw(&s->class_text, from, (size_t)(s->p - from));
	return true;
}

/* Parse the text after "[".  Only a hyphen between characters makes a range. */
static void
parse_brackets(struct parser *s)
{
	put_class_text(s, take(s, "^") ? "[^" : "[");
	do {
		if (take_ascii_class(s) || take_named_class(s))
			continue;
		(void)take_character(s, false);
		if (s->end - s->p < 2 || s->p[1] == ']' || !take(s, "-"))
			continue;
		put_class_text(s, "-");
		(void)take_character(s, false);
	} while (s->error == NULL && !take(s, "]"));
	add_class(s);
}

static void
parse_character(struct parser *s, bool is_quoted)
{
	int32_t c = NONE;

	put_class_text(s, "[");
	if (is_quoted || !take_named_class(s))
		c = take_character(s, is_quoted);
	if (c == NONE || c >= PATTERN_ASCII ||
	    (s->flags & FLAG_CASELESS) != 0) {
		add_class(s);
		return;
	}
	mp_buf_reset(&s->class_text);
	add_item(s, PATTERN_CHAR, c);
}

/* ---- groups -------------------------------------------------------------- */

/* Take the text after "(?".  Return true if a group begins. */
static bool
take_group_head(struct parser *s)
{
	bool clears = false, has_flag = true;

	if (take(s, "P<") || take(s, "<"))
		return take_name(s, ">") ||
		       fail(s, "invalid or unsupported group");
	for (;;) {
		const int flag = take_one_of(s, FLAG_LETTERS);

		if (flag != NONE) {
			s->flags = clears ? s->flags & ~(1u << flag)
					  : s->flags | 1u << flag;
			has_flag = true;
		} else if (!clears && take(s, "-")) {
			clears = true;
			has_flag = false;
		} else if (has_flag && take(s, ")")) {
			return false;
		} else {
			return (has_flag && take(s, ":")) ||
			       fail(s, "invalid or unsupported group");
		}
	}
}

static void
open_group(struct parser *s)
{
	const struct open_group g = {
	    s->out->steps, s->out->steps, NONE, s->flags};

	if (take(s, "?") && !take_group_head(s))
		return;
	if (s->depth == DEPTH_MAX)
		fail(s, "too many nested groups");
	else
		s->group[++s->depth] = g;
	s->item = NONE;
}

/* Let the previous branch jump to the end of the current one. */
static void
end_branch(struct parser *s)
{
	const int32_t jump = s->group[s->depth].jump;

	if (jump != NONE)
		s->out->step[jump].arg = s->out->steps - jump;
}

static void
add_branch(struct parser *s)
{
	struct open_group *g = &s->group[s->depth];

	if (!has_room(s, 2))
		return;
	insert_step(s, g->branch, PATTERN_FORK, s->out->steps - g->branch + 2);
	end_branch(s);
	g->jump = s->out->steps;
	insert_step(s, g->jump, PATTERN_JUMP, 1);
	g->branch = s->out->steps;
	s->item = NONE;
}

static void
close_group(struct parser *s)
{
	if (s->depth == 0) {
		fail(s, "unexpected )");
		return;
	}
	end_branch(s);
	s->item = s->group[s->depth].first;
	s->flags = s->group[s->depth--].outer_flags;
}

/* ---- patterns ------------------------------------------------------------ */

/* Take a count, which has no leading zero. */
static int32_t
take_count(struct parser *s)
{
	return take(s, "0") ? 0 : take_number(s, 10, INT32_MAX);
}

/*
 * Take *, +, ? or counts in braces.  Return false for anything else, because a
 * brace without valid counts is an ordinary character.
 */
static bool
take_repetition(struct parser *s, int32_t *min, int32_t *max)
{
	const uint8_t *from = s->p;

	if (take_one_of(s, "*+?") != NONE) {
		*min = *from == '+';
		*max = *from == '?' ? 1 : NONE;
		return true;
	}
	if (take(s, "{") && (*min = take_count(s)) != NONE) {
		*max = take(s, ",") ? take_count(s) : *min;
		if (take(s, "}"))
			return true;
	}
	s->p = from;
	return false;
}

static void
parse_repetition(struct parser *s, int32_t min, int32_t max)
{
	int32_t unused;

	(void)take(s, "?"); /* a lazy repetition matches the same names */
	if (s->item == NONE)
		fail(s, "nothing to repeat");
	else if (min > REPEAT_MAX || max > REPEAT_MAX ||
		 (max != NONE && max < min))
		fail(s, "invalid repeat count");
	else if (take_repetition(s, &unused, &unused))
		fail(s, "nested repetition");
	else
		repeat_item(s, min, max);
}

static void
parse_item(struct parser *s)
{
	const bool has_lines = (s->flags & FLAG_LINES) != 0;
	int32_t min, max;

	if (take_repetition(s, &min, &max)) {
		parse_repetition(s, min, max);
	} else if (take(s, "(")) {
		open_group(s);
	} else if (take(s, "|")) {
		add_branch(s);
	} else if (take(s, ")")) {
		close_group(s);
	} else if (take(s, "[")) {
		parse_brackets(s);
	} else if (take(s, ".")) {
		put_class_text(
		    s, (s->flags & FLAG_DOT_ALL) != 0 ? "[\\s\\S" : "[^\\n");
		add_class(s);
	} else if (take(s, "^")) {
		add_item(s, PATTERN_ASSERT, has_lines ? '^' : 'A');
	} else if (take(s, "$")) {
		add_item(s, PATTERN_ASSERT, has_lines ? '$' : 'z');
	} else if (take(s, "\\A") || take(s, "\\z") || take(s, "\\b") ||
		   take(s, "\\B")) {
		add_item(s, PATTERN_ASSERT, s->p[-1]);
	} else if (take(s, "\\Q")) {
		while (s->error == NULL && s->p < s->end && !take(s, "\\E"))
			parse_character(s, true);
	} else {
		parse_character(s, false);
	}
}

static void
parse_pattern(struct parser *s)
{
	struct pattern *p = s->out;
	struct pattern_step *smaller;
	size_t room;

	while (s->error == NULL && s->p < s->end)
		parse_item(s);
	if (s->depth > 0)
		fail(s, "missing )");
	if (s->error != NULL)
		return;
	end_branch(s);
	room = (size_t)p->steps + 1;
	smaller = reallocarray(p->step, room, sizeof(*smaller));
	if (smaller != NULL)
		p->step = smaller;
	p->work = calloc(3 * room, sizeof(p->work[0]));
	p->match = pcre2_match_data_create(1, NULL);
	p->size += room * (sizeof(p->step[0]) + 3 * sizeof(p->work[0]));
	if (p->work == NULL || p->match == NULL)
		fail(s, "out of memory");
}

struct pattern *
pattern_new(struct mp_span text, size_t len_max, char why[PATTERN_WHY_MAX])
{
	struct parser s = {.p = text.p,
	    .end = text.p + text.len,
	    .out = calloc(1, sizeof(*s.out)),
	    .steps_max = (int32_t)(2 * len_max),
	    .item = NONE,
	    .group = {{.jump = NONE}}};

	if (s.out != NULL)
		s.out->step =
		    reallocarray(NULL, 2 * len_max, sizeof(s.out->step[0]));
	if (text.len > len_max) {
		s.p += len_max;
		fail(&s, "too long");
	} else if (s.out == NULL || s.out->step == NULL) {
		fail(&s, "out of memory");
	} else {
		parse_pattern(&s);
	}
	mp_buf_release(&s.class_text);
	if (s.error == NULL)
		return s.out;
	pattern_free(s.out);
	s.out = calloc(1, sizeof(*s.out));
	if (s.out != NULL && text.len <= len_max &&
	    pattern_pcre2_compile(s.out, text))
		return s.out;
	if (why != NULL)
		(void)snprintf(why, PATTERN_WHY_MAX,
		    "the pattern is invalid after %zu bytes: %s",
		    (size_t)(s.p - text.p), s.error);
	pattern_free(s.out);
	return NULL;
}

void
pattern_free(struct pattern *p)
{
	if (p == NULL)
		return;
	for (int32_t i = 0; i < p->class_count; i++)
		pcre2_code_free(p->classes[i].code);
	pcre2_code_free(p->whole);
	pcre2_match_context_free(p->limits);
	pcre2_match_data_free(p->match);
	free(p->classes);
	free(p->step);
	free(p->work);
	free(p);
}

size_t
pattern_size(const struct pattern *p)
{
	return p->size;
}

bool
pattern_has_given_up(const struct pattern *p)
{
	return p->has_given_up;
}
