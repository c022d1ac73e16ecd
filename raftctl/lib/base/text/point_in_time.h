/*
 * point_in_time.h - parse a point in time that a user has written.
 *
 * raftkit(7) describes the syntax.  The result can be an age, because each
 * program has its own idea of the present, such as the clock of a server.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_POINT_IN_TIME_H
#define RAFTCTL_LIB_BASE_TEXT_POINT_IN_TIME_H

#include <stdbool.h>
#include <stdint.h>

struct point_in_time {
	bool is_age;
	uint64_t ms; /* the age, or else the time since 1970 */
};

/* Return 0, or -EINVAL.  A date before 1970 counts as the start of 1970. */
int point_in_time_parse(const char *, struct point_in_time *);
/* Return the milliseconds since 1970, or 0 if an age reaches further back. */
uint64_t point_in_time_ms(const struct point_in_time *, uint64_t now_ms);

#endif
