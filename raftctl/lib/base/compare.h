/*
 * compare.h - compare numbers, also for qsort(3) and bsearch(3).
 */
#ifndef RAFTCTL_LIB_BASE_COMPARE_H
#define RAFTCTL_LIB_BASE_COMPARE_H

#include <stdint.h>
#include <string.h>

static inline uint64_t
min_u64(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static inline uint64_t
max_u64(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

/* Compare numbers, or structs that begin with one, even if unaligned. */
static inline int
compare_u64(const void *a, const void *b)
{
	uint64_t x, y;

	memcpy(&x, a, sizeof(x));
	memcpy(&y, b, sizeof(y));
	return x < y ? -1 : x > y;
}

static inline int
compare_u32(const void *va, const void *vb)
{
	uint32_t a = *(const uint32_t *)va, b = *(const uint32_t *)vb;

	return (a > b) - (a < b);
}

static inline int
compare_size(const void *va, const void *vb)
{
	size_t a = *(const size_t *)va, b = *(const size_t *)vb;

	return (a > b) - (a < b);
}

#endif
