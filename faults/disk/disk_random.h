/*
 * disk_random.h - random numbers that depend only on a seed and a position.
 */
#ifndef FAULTS_DISK_DISK_RANDOM_H
#define FAULTS_DISK_DISK_RANDOM_H

#include <stdint.h>

#include "raftctl/lib/base/splitmix.h"

static inline uint64_t
draw(uint64_t seed, uint64_t place)
{
	return splitmix_hash(
	    seed * 0xd1342543de82ef95 + (place + 1) * SPLITMIX_STEP);
}

#endif
