/*
 * topic_pattern.c - find the topics whose whole names match a pattern.
 */
#include "raftd/kafka/coordinator/topic_pattern.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/kafka/protocol/pattern.h"

#define STEPS_PER_UNIT 2000

struct topic_pattern {
	uint64_t era;	 /* of the catalog */
	uint32_t tested; /* the entries before this index */
	uint8_t *bits;	 /* one for each entry */
	size_t bits_len;
	size_t len;
	uint8_t text[];
};

struct topic_pattern *
topic_pattern_new(struct mp_span text)
{
	char why[PATTERN_WHY_MAX];
	struct pattern *valid =
	    pattern_new(text.p, text.len, PATTERN_ASCII, why);
	struct topic_pattern *p =
	    valid != NULL ? calloc(1, sizeof(*p) + text.len) : NULL;

	pattern_free(valid);
	if (p != NULL)
		memcpy(p->text, text.p, p->len = text.len);
	return p;
}

void
topic_pattern_free(struct topic_pattern *p)
{
	if (p == NULL)
		return;
	free(p->bits);
	free(p);
}

static bool
make_room(struct topic_pattern *p, uint32_t count)
{
	const size_t len = count / 8 + 1;
	uint8_t *bits;

	if (len <= p->bits_len)
		return true;
	bits = realloc(p->bits, len);
	if (bits == NULL)
		return false;
	memset(bits + p->bits_len, 0, len - p->bits_len);
	p->bits = bits;
	p->bits_len = len;
	return true;
}

bool
topic_pattern_search(
    struct topic_pattern *p, const struct topic_catalog *c, int64_t *budget)
{
	char why[PATTERN_WHY_MAX];
	struct pattern *compiled;

	if (p->era != c->era) {
		p->era = c->era;
		p->tested = 0;
		p->bits_len = 0;
	}
	if (!make_room(p, c->count))
		return false;
	if (p->tested == c->count)
		return true;
	compiled = pattern_new(p->text, p->len, PATTERN_ASCII, why);
	for (; *budget > 0 && p->tested < c->count; p->tested++) {
		const struct mp_span name = c->entry[p->tested]->name;
		const size_t steps = pattern_match_steps(compiled, name.len);

		if (pattern_matches(compiled, name.p, name.len))
			p->bits[p->tested / 8] |= 1u << p->tested % 8;
		*budget -= (int64_t)(1 + steps / STEPS_PER_UNIT);
	}
	/* Pay last, or a large pattern would leave nothing for the names. */
	*budget -= (int64_t)(pattern_compile_steps(compiled) / STEPS_PER_UNIT);
	pattern_free(compiled);
	return p->tested == c->count;
}

bool
topic_pattern_has(const struct topic_pattern *p, uint32_t index)
{
	return index < p->tested && (p->bits[index / 8] >> index % 8 & 1) != 0;
}
