/*
 * pattern_steps.h - the compiled form of a pattern, see pattern.h.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_PATTERN_STEPS_H
#define RAFTD_KAFKA_PROTOCOL_PATTERN_STEPS_H

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
#include <stdint.h>

#include "raftd/kafka/protocol/pattern.h"

#define PATTERN_ASCII 128

/* Distances are relative, so that steps can be copied and moved. */
struct pattern_step {
	enum pattern_op {
		PATTERN_CHAR,  /* read the ASCII character `arg` */
		PATTERN_CLASS, /* read a character of that class */
		/* require \A, \z, \b or \B, or ^ or $ for a line */
		PATTERN_ASSERT,
		PATTERN_JUMP, /* continue at the distance `arg` */
		PATTERN_FORK, /* do so, and also continue with the next step */
	} op;
	int32_t arg;
};

struct pattern_class {
	pcre2_code *code;
	int8_t has[PATTERN_ASCII]; /* 1: yes; -1: no; 0: not tested yet */
};

struct pattern {
	/* A path matches if it leaves the last step. */
	struct pattern_step *step;
	struct pattern_class *classes;
	int32_t steps, class_count;
	size_t size;
	pcre2_match_data *match;
	int32_t *work; /* three arrays of steps + 1 elements */
	/* These replace the steps if only PCRE2 accepts the pattern. */
	pcre2_code *whole;
	pcre2_match_context *limits;
	bool has_given_up;
};

/* Fill a pattern that is all zero.  Return false if PCRE2 refuses the text. */
bool pattern_pcre2_compile(struct pattern *, struct mp_span text);
bool pattern_pcre2_matches(
    struct pattern *, struct mp_span name, size_t *steps);

/* Return the length of the first character of a text, which is not empty. */
static inline size_t
pattern_char_len(const uint8_t *p, const uint8_t *end)
{
	size_t len = 1;

	while (*p >= PATTERN_ASCII && p + len < end && (p[len] & 0xc0) == 0x80)
		len++;
	return len;
}

static inline bool
pattern_is_word(int c)
{
	return c == '_' || (c >= '0' && c <= '9') ||
	       ((c | 0x20) >= 'a' && (c | 0x20) <= 'z');
}

#endif
