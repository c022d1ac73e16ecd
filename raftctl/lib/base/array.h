/*
 * array.h - grow an array.
 */
#ifndef RAFTCTL_LIB_BASE_ARRAY_H
#define RAFTCTL_LIB_BASE_ARRAY_H

#include <stddef.h>
#include <stdlib.h>

#define ARRAY_CAP_MIN 16 /* elements */

/*
 * Reallocate the array if it has no space for `count` elements of `size` bytes.
 * *cap is the capacity in elements; it doubles until it is large enough.
 * Return the array, which may have moved.  If memory runs out, return NULL, and
 * leave the array and *cap unchanged.  If the array is NULL, *cap must be 0.
 * `count` must not be 0.
 */
static inline void *
array_grow(void *array, size_t *cap, size_t count, size_t size)
{
	size_t new_cap = *cap > ARRAY_CAP_MIN ? *cap : ARRAY_CAP_MIN;

	if (count <= *cap)
		return array;
	while (new_cap < count)
		if (__builtin_mul_overflow(new_cap, 2, &new_cap))
			return NULL;
	array = reallocarray(array, new_cap, size);
	if (array != NULL)
		*cap = new_cap;
	return array;
}

#endif
