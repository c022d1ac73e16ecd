/*
 * history.h - the values that a part of a model has had, by log index.
 *
 * A read is linearizable if its result was the value at some index since the
 * read began.  A value is a pair of numbers, and is {0, 0} at first.  A history
 * that is filled with zeroes is empty.
 */
#ifndef TESTS_SIM_HISTORY_H
#define TESTS_SIM_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct history_value {
	uint64_t a, b;
};

struct history {
	struct history_step {
		uint64_t index; /* valid from this index on */
		struct history_value value;
	} * step;
	size_t count, cap;
};

void history_release(struct history *);
/* Set the value from this index on.  Indexes must not decrease. */
void history_set(struct history *, uint64_t index, struct history_value);
struct history_value history_at(const struct history *, uint64_t index);
/* Raise *index to the next change.  Return false if there is none. */
bool history_advance(const struct history *, uint64_t *index);
/*
 * Raise *index to the first index at which the history has this value.  Return
 * false if it has not had the value since *index.
 */
bool history_find(
    const struct history *, struct history_value, uint64_t *index);

#endif
