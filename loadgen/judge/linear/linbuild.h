/*
 * linbuild.h - create a struct lin_problem.  Only linmodel.c and
 * lin_observers.c use these functions.
 *
 * An operation with unknown outcome may or may not have taken effect, and the
 * search must try both possibilities.  lin_observers.c finds the last event at
 * which the difference can matter.  Without this event, the search would have
 * to try both possibilities until the end of the history.
 */
#ifndef LOADGEN_JUDGE_LINEAR_LINBUILD_H
#define LOADGEN_JUDGE_LINEAR_LINBUILD_H

#include "loadgen/judge/linear/linmodel.h"

/* An operation that was not yet converted to a struct lin_op or lin_class. */
struct lin_raw {
	/* until resolve_states() has run, e.pre and e.post hold value indexes,
	 * not states */
	struct lin_effect e;
	uint64_t call, ret;
	size_t op;
	bool is_unknown;
};

/*
 * The completions of operations that compared the value of the key with a
 * target.  linmodel.h explains targets.
 */
struct lin_observation {
	/* first completion that saw the target, or HISTORY_NEVER */
	uint64_t first;
	uint64_t last;	     /* last completion that saw the target, or 0 */
	uint64_t last_nread; /* last completion that found a different value */
	/* The maximum of last_nread for this target and for the following
	 * targets that share more than lcp bytes with this one. */
	uint64_t nread_shared;
	/* after this event, the key certainly has a different value */
	uint64_t over;
	/* length of the prefix shared with the previous target */
	uint32_t lcp;
	/* first following target that shares at most lcp bytes with this one */
	uint32_t next;
	/* number of operations that can create a prefix of this target */
	uint32_t starters;
};

/* An appended value. */
struct lin_operand {
	uint32_t value;
	bool is_contained; /* a target contains this value, or may contain it */
	uint64_t last_seen, last_nread;
};

struct lin_builder {
	struct lin_problem *p;
	struct lin_raw *raws;
	uint32_t raws_n;
	bool by_bytes; /* targets are sorted by their bytes */
	/* indexed by target; the last element is for null */
	struct lin_observation *observations;
	struct lin_operand *operands; /* sorted by value */
	uint32_t operands_n;
	uint64_t last_seen_any, last_nread_any;
};

/* Allocate memory that lin_release() frees.  Return NULL if out of memory. */
void *lin_alloc(struct lin_problem *, size_t n, size_t size);

/*
 * Set the observations and operands of the builder.  The caller must have
 * resolved all states.  Return 0 or -ENOMEM.
 */
int lin_find_observations(struct lin_builder *);
/*
 * For each value that is created only once, find an event after which the key
 * no longer has that value.  Also follow chains of cas operations with unknown
 * outcome.  The caller must have set has_append and has_nread to their final
 * values.  Return 0 or -ENOMEM.
 */
int lin_find_ends(struct lin_builder *);
/* Return the operand for a value, or NULL if the value was never appended. */
struct lin_operand *lin_find_operand(
    const struct lin_builder *, uint32_t value);
/*
 * For an operation with this effect and an unknown outcome, return the last
 * completion that can depend on whether the operation took effect.
 *
 * Set *turns_junk if the operation counts as junk after that completion.  Junk
 * is a write whose value no operation sees.  Junk matters because it can
 * explain why a cas did not find the expected value.
 */
uint64_t lin_last_effect(
    const struct lin_builder *, const struct lin_effect *, bool *turns_junk);

/* Fill p->is_early.  Return 0 or -ENOMEM. */
int lin_find_early_targets(struct lin_builder *);

#endif
