/*
 * random.h - pseudo-random numbers that are the same in each run.
 *
 * The caller stores the state, which alone determines the following numbers.
 */
#ifndef TESTS_COMMON_RANDOM_H
#define TESTS_COMMON_RANDOM_H

#include <stdint.h>

#include "raftctl/lib/base/splitmix.h"

/* Marsaglia's xorshift64.  The state must not be 0. */
static inline uint64_t
random_xor(uint64_t *state)
{
	*state ^= *state << 13;
	*state ^= *state >> 7;
	*state ^= *state << 17;
	return *state;
}

/* SplitMix64.  Any initial state is suitable, including 0, 1 and 2. */
static inline uint64_t
random_split(uint64_t *state)
{
	return splitmix_next(state);
}

#endif
