/*
 * format_units.h - print sizes and durations.  Each function returns `text`.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_FORMAT_UNITS_H
#define RAFTCTL_LIB_BASE_TEXT_FORMAT_UNITS_H

#include <stdint.h>

#define FORMAT_UNITS_MAX 32

struct unit {
	const char *name;
	uint64_t factor;
};

/* Write a rounded size, such as "512B" or "1.5M". */
const char *format_size(uint64_t bytes, char text[FORMAT_UNITS_MAX]);
/* Write n in the first of the units that divides it.  One of them must. */
const char *format_exact(
    uint64_t n, const struct unit *, char text[FORMAT_UNITS_MAX]);

#endif
