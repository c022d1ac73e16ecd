/*
 * topic_pattern.c - find the topics whose whole names match a pattern.
 */
#include "raftd/kafka/coordinator/topic_pattern.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/kafka/protocol/pattern.h"

#define STEPS_PER_UNIT 1000

struct topic_pattern {
	struct pattern *compiled;
	uint64_t era;	 /* of the catalog */
	uint32_t tested; /* the entries before this index */
	uint8_t *bits;	 /* one for each entry */
	size_t bits_len;
	bool is_too_costly;
};

struct topic_pattern *
topic_pattern_new(struct mp_span text)
{
	struct topic_pattern *p = calloc(1, sizeof(*p));

	if (p != NULL && (p->compiled = pattern_new(
			      text, TOPIC_PATTERN_LEN_MAX, NULL)) != NULL)
		return p;
	free(p);
	return NULL;
}

void
topic_pattern_free(struct topic_pattern *p)
{
	if (p == NULL)
		return;
	pattern_free(p->compiled);
	free(p->bits);
	free(p);
}

size_t
topic_pattern_size(const struct topic_pattern *p)
{
	return pattern_size(p->compiled);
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
topic_pattern_search(struct topic_pattern *p, const struct topic_catalog *c,
    struct mp_span who, int64_t *budget)
{
	if (p->era != c->era) {
		p->era = c->era;
		p->tested = 0;
		p->bits_len = 0;
	}
	if (!make_room(p, c->count))
		return false;
	for (; *budget > 0 && p->tested < c->count; p->tested++) {
		const struct catalog_entry *e = c->entry[p->tested];
		size_t steps = 0;

		if (pattern_matches(p->compiled, e->name, &steps))
			p->bits[p->tested / 8] |= 1u << p->tested % 8;
		else if (pattern_has_given_up(p->compiled) && e->id != 0 &&
			 catalog_allows(c, who, e))
			p->is_too_costly = true;
		*budget -= (int64_t)(1 + steps / STEPS_PER_UNIT);
	}
	return p->tested == c->count;
}

bool
topic_pattern_has(const struct topic_pattern *p, uint32_t index)
{
	return index < p->tested && (p->bits[index / 8] >> index % 8 & 1) != 0;
}

bool
topic_pattern_is_too_costly(const struct topic_pattern *p)
{
	return p->is_too_costly;
}
