/*
 * compare.h - compare numbers, for qsort(3) and bsearch(3).
 */
#ifndef LOADGEN_JUDGE_HISTORY_COMPARE_H
#define LOADGEN_JUDGE_HISTORY_COMPARE_H

#include <stddef.h>
#include <stdint.h>

static inline int
compare_u32(const void *va, const void *vb)
{
	uint32_t a = *(const uint32_t *)va, b = *(const uint32_t *)vb;

	return (a > b) - (a < b);
}

static inline int
compare_u64(const void *va, const void *vb)
{
	uint64_t a = *(const uint64_t *)va, b = *(const uint64_t *)vb;

	return (a > b) - (a < b);
}

static inline int
compare_size(const void *va, const void *vb)
{
	size_t a = *(const size_t *)va, b = *(const size_t *)vb;

	return (a > b) - (a < b);
}

#endif
