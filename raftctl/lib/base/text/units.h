/*
 * units.h - parse numbers, durations and sizes.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_UNITS_H
#define RAFTCTL_LIB_BASE_TEXT_UNITS_H

#include <stddef.h>
#include <stdint.h>

/*
 * These functions return 0, or -EINVAL if the text contains anything except
 * the number and the unit.
 */

int units_u64(const char *, uint64_t *);
/*
 * Parse a duration of raftkit(7), such as "250ms" or "1h30m".  The result must
 * be a whole number.  Return -ERANGE if it needs more than 64 bits.  Reduce it
 * to INT64_MAX, so that callers can add the time of a clock.
 */
int units_duration_ms(const char *, uint64_t *);
int units_duration_ns(const char *, uint64_t *);
/* Parse "64K" "8M" "1G" "1T" "2MiB" "100B", or a number of bytes. */
int units_size(const char *, uint64_t *);

/*
 * Return the first item of a comma-separated list, without surrounding
 * whitespace.  Set *len to its length, and advance *list to the comma after the
 * item, or to the end.
 */
const char *units_item(const char **list, size_t *len);

#endif
