/*
 * pattern_pcre2.c - match a pattern that is valid only in the syntax of PCRE2.
 */
#include "raftd/kafka/protocol/pattern_steps.h"

#define STEPS_PER_NAME_MAX 500000
#define NAMED_GROUPS_MAX 32 /* a step can copy all of them */
#define HEAP_KIB 1024

bool
pattern_pcre2_compile(struct pattern *p, struct mp_span text)
{
	uint32_t groups = UINT32_MAX;
	PCRE2_SIZE at;
	int error;

	p->whole = pcre2_compile(text.p, text.len,
	    PCRE2_ANCHORED | PCRE2_ENDANCHORED | PCRE2_UTF |
		PCRE2_MATCH_INVALID_UTF | PCRE2_NEVER_BACKSLASH_C |
		PCRE2_NO_AUTO_CAPTURE | PCRE2_AUTO_CALLOUT,
	    &error, &at, NULL);
	if (p->whole == NULL)
		return false;
	(void)pcre2_pattern_info(p->whole, PCRE2_INFO_CAPTURECOUNT, &groups);
	(void)pcre2_pattern_info(p->whole, PCRE2_INFO_SIZE, &p->size);
	p->match = pcre2_match_data_create(1, NULL);
	p->limits = pcre2_match_context_create(NULL);
	return groups <= NAMED_GROUPS_MAX && p->match != NULL &&
	       p->limits != NULL &&
	       pcre2_set_heap_limit(p->limits, HEAP_KIB) == 0;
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

bool
pattern_pcre2_matches(struct pattern *p, struct mp_span name, size_t *steps)
{
	size_t own = 0;
	int result;

	(void)pcre2_set_callout(p->limits, count_step_cb, &own);
	result =
	    pcre2_match(p->whole, name.p, name.len, 0, 0, p->match, p->limits);
	*steps += own;
	p->has_given_up = result < 0 && result != PCRE2_ERROR_NOMATCH;
	return result >= 0;
}
