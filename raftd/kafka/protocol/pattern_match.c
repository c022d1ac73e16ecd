/*
 * pattern_match.c - match a name against a compiled pattern.
 */
#include <string.h>

#include "raftd/kafka/protocol/pattern_steps.h"

/* The steps that are reached at one position of the name. */
struct reached {
	int32_t *step, count;
	int32_t *mark, now; /* mark[step] is `now` if the step is listed */
};

static void
reach(struct reached *r, int32_t step)
{
	if (r->mark[step] == r->now)
		return;
	r->mark[step] = r->now;
	r->step[r->count++] = step;
}

static bool
holds_at(int32_t kind, struct mp_span name, size_t at)
{
	const int before = at > 0 ? name.p[at - 1] : '\n';
	const int after = at < name.len ? name.p[at] : '\n';

	switch (kind) {
	case 'A':
		return at == 0;
	case 'z':
		return at == name.len;
	case '^':
		return before == '\n';
	case '$':
		return after == '\n';
	default:
		return (pattern_is_word(before) != pattern_is_word(after)) ==
		       (kind == 'b');
	}
}

static bool
class_has(struct pattern *p, struct pattern_class *c, struct mp_span one)
{
	const bool is_ascii = one.p[0] < PATTERN_ASCII;
	bool has;

	if (is_ascii && c->has[one.p[0]] != 0)
		return c->has[one.p[0]] > 0;
	has = pcre2_match(c->code, one.p, one.len, 0, 0, p->match, NULL) >= 0;
	if (is_ascii)
		c->has[one.p[0]] = has ? 1 : -1;
	return has;
}

/* Add the steps that follow without reading a character. */
static void
follow_paths(
    const struct pattern *p, struct reached *r, struct mp_span name, size_t at)
{
	for (int32_t i = 0; i < r->count; i++) {
		const int32_t n = r->step[i];
		const struct pattern_step *s = &p->step[n];

		if (n == p->steps)
			continue;
		if (s->op == PATTERN_JUMP || s->op == PATTERN_FORK)
			reach(r, n + s->arg);
		if (s->op == PATTERN_FORK ||
		    (s->op == PATTERN_ASSERT && holds_at(s->arg, name, at)))
			reach(r, n + 1);
	}
}

/* Replace the steps with those after this character, and swap the lists. */
static void
read_character(
    struct pattern *p, struct reached *r, int32_t **spare, struct mp_span one)
{
	const struct reached before = *r;

	*r = (struct reached){*spare, 0, r->mark, r->now + 1};
	*spare = before.step;
	for (int32_t i = 0; i < before.count; i++) {
		const int32_t n = before.step[i];
		const struct pattern_step *s = &p->step[n];

		if (n < p->steps &&
		    ((s->op == PATTERN_CHAR && s->arg == one.p[0]) ||
			(s->op == PATTERN_CLASS &&
			    class_has(p, &p->classes[s->arg], one))))
			reach(r, n + 1);
	}
}

static bool
follow_steps(struct pattern *p, struct mp_span name, size_t *steps)
{
	const size_t room = (size_t)p->steps + 1;
	struct reached r = {p->work, 0, p->work + room, 1};
	int32_t *spare = p->work + 2 * room;
	size_t at = 0, len;

	memset(r.mark, 0, room * sizeof(r.mark[0]));
	reach(&r, 0);
	for (;; at += len) {
		follow_paths(p, &r, name, at);
		*steps += (size_t)r.count;
		if (at == name.len || r.count == 0)
			return r.mark[p->steps] == r.now;
		len = pattern_char_len(name.p + at, name.p + name.len);
		read_character(p, &r, &spare, mp_span(name.p + at, len));
	}
}

bool
pattern_matches(struct pattern *p, struct mp_span name, size_t *steps)
{
	return p->whole != NULL ? pattern_pcre2_matches(p, name, steps)
				: follow_steps(p, name, steps);
}
