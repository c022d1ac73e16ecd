/*
 * topic_pattern.c - find the topics whose whole names match a pattern.
 */
#include "raftd/kafka/coordinator/topic_pattern.h"

#include <stdlib.h>
#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#define STEPS_PER_UNIT 500
#define STEPS_PER_NAME_MAX 500000
#define NAMED_GROUPS_MAX 32 /* a step can copy all of them */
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
	uint32_t groups = UINT32_MAX;
	PCRE2_SIZE at;
	int error;

	if (p != NULL && text.len <= TOPIC_PATTERN_LEN_MAX)
		p->code = pcre2_compile(text.p, text.len,
		    PCRE2_ANCHORED | PCRE2_ENDANCHORED | PCRE2_UTF |
			PCRE2_MATCH_INVALID_UTF | PCRE2_NEVER_BACKSLASH_C |
			PCRE2_NO_AUTO_CAPTURE | PCRE2_AUTO_CALLOUT,
		    &error, &at, NULL);
	if (p != NULL && p->code != NULL)
		(void)pcre2_pattern_info(
		    p->code, PCRE2_INFO_CAPTURECOUNT, &groups);
	if (groups <= NAMED_GROUPS_MAX)
		return p;
	topic_pattern_free(p);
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

/*
 * Count each item of the pattern that is tried, by its length.  PCRE2's own
 * limit counts only branches, and thousands of items can follow each of them.
 * An item of several characters can be a repeat, which can read the rest of the
 * name without a callout.
 */
static int
count_step_cb(pcre2_callout_block *item, void *ctx)
{
	const size_t len = item->next_item_length;
	const size_t rest = item->subject_length - item->current_position;
	size_t *steps = ctx;

	*steps += (1 + len) * (len > 1 ? 1 + rest / 2 : 1);
	return *steps > STEPS_PER_NAME_MAX ? PCRE2_ERROR_CALLOUT : 0;
}

static int
match_name(const struct topic_pattern *p, struct mp_span name,
    pcre2_match_data *data, pcre2_match_context *limits, int64_t *budget)
{
	size_t steps = 0;
	int result;

	(void)pcre2_set_callout(limits, count_step_cb, &steps);
	result = pcre2_match(p->code, name.p, name.len, 0, 0, data, limits);
	*budget -= (int64_t)(1 + steps / STEPS_PER_UNIT);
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
	for (; has_memory && !p->is_too_costly && *budget > 0 &&
	       p->tested < c->count;
	     p->tested++) {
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
	return p->is_too_costly || p->tested == c->count;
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
