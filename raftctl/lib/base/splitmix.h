/*
 * splitmix.h - the pseudo-random numbers of SplitMix64.
 *
 * NOTE: seeds and stored data depend on these exact numbers.
 */
#ifndef RAFTCTL_LIB_BASE_SPLITMIX_H
#define RAFTCTL_LIB_BASE_SPLITMIX_H

#include <stdint.h>

#define SPLITMIX_STEP UINT64_C(0x9e3779b97f4a7c15)

static inline uint64_t
splitmix_hash(uint64_t x)
{
	x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
	x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
	return x ^ x >> 31;
}

/* Return the next number.  Any initial state is suitable, including 0. */
static inline uint64_t
splitmix_next(uint64_t *state)
{
	return splitmix_hash(*state += SPLITMIX_STEP);
}

#endif
