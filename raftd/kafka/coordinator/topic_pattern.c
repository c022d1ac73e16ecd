/*
 * topic_pattern.c - find the topics whose whole names match a pattern.
 */
#include "raftd/kafka/coordinator/topic_pattern.h"

#include <stdlib.h>
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#define STEPS_PER_UNIT 250
#define UNITS_PER_NAME_MAX 400
#define HEAP_KIB 1024

struct topic_pattern {
	pcre2_code *code;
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
	PCRE2_SIZE at;
	int error;

	if (p != NULL && text.len <= TOPIC_PATTERN_LEN_MAX)
		p->code = pcre2_compile(text.p, text.len,
		    PCRE2_ANCHORED | PCRE2_ENDANCHORED | PCRE2_UTF |
			PCRE2_MATCH_INVALID_UTF | PCRE2_NEVER_BACKSLASH_C,
		    &error, &at, NULL);
	if (p != NULL && p->code != NULL)
		return p;
	free(p);
	return NULL;
}

void
topic_pattern_free(struct topic_pattern *p)
{
	if (p == NULL)
		return;
	pcre2_code_free(p->code);
	free(p->bits);
	free(p);
}

size_t
topic_pattern_size(const struct topic_pattern *p)
{
	size_t size = 0;

	(void)pcre2_pattern_info(p->code, PCRE2_INFO_SIZE, &size);
	return size;
}

/* Match with a low limit first, because PCRE2 does not report its steps. */
static int
match_name(const struct topic_pattern *p, struct mp_span name,
    pcre2_match_data *data, pcre2_match_context *limits, int64_t *budget)
{
	int result = PCRE2_ERROR_MATCHLIMIT;

	for (uint32_t units = 1;
	     units <= UNITS_PER_NAME_MAX && result == PCRE2_ERROR_MATCHLIMIT;
	     units *= 20) {
		(void)pcre2_set_match_limit(limits, units * STEPS_PER_UNIT);
		result =
		    pcre2_match(p->code, name.p, name.len, 0, 0, data, limits);
		*budget -= units;
	}
	return result;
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
	pcre2_match_context *limits = pcre2_match_context_create(NULL);
	pcre2_match_data *data = pcre2_match_data_create(1, NULL);
	bool has_memory;

	if (p->era != c->era) {
		p->era = c->era;
		p->tested = 0;
		p->bits_len = 0;
	}
	has_memory = limits != NULL && data != NULL && make_room(p, c->count);
	if (has_memory)
		(void)pcre2_set_heap_limit(limits, HEAP_KIB);
	for (; has_memory && *budget > 0 && p->tested < c->count; p->tested++) {
		const struct catalog_entry *e = c->entry[p->tested];
		const int result = match_name(p, e->name, data, limits, budget);

		if (result >= 0)
			p->bits[p->tested / 8] |= 1u << p->tested % 8;
		else if (result != PCRE2_ERROR_NOMATCH && e->id != 0 &&
			 catalog_allows(c, who, e))
			p->is_too_costly = true;
	}
	pcre2_match_data_free(data);
	pcre2_match_context_free(limits);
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
