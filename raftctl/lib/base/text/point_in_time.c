/*
 * point_in_time.c - parse a point in time that a user has written.
 */
#include "raftctl/lib/base/text/point_in_time.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "raftctl/lib/base/text/units.h"

#define DIGITS "0123456789"
#define SPACES " \t\n\v\f\r" /* strptime() skips them before a number */
#define EPOCH_S_MAX (UINT32_MAX * UINT64_C(1000))

/* Read an optional fraction of a second, and return the text after it. */
static const char *
read_fraction(const char *s, uint64_t *ms)
{
	uint64_t unit = 100;

	*ms = 0;
	if (*s == '.' || *s == ',')
		for (s++; *s >= '0' && *s <= '9'; s++, unit /= 10)
			*ms += unit * (uint64_t)(*s - '0');
	return s;
}

static int
parse_epoch(const char *s, uint64_t *ms)
{
	char *end;
	const uint64_t seconds = strtoull(s, &end, 10);

	if (strspn(s, DIGITS) == 0 || seconds > EPOCH_S_MAX ||
	    *read_fraction(end, ms) != '\0')
		return -EINVAL;
	*ms += seconds * 1000;
	return 0;
}

/* Parse "Z", "UTC", "+01", "+01:00" or "-0130" as seconds east of Greenwich. */
static int
parse_zone(const char *s, time_t *east)
{
	struct tm tm = {0};

	s += *s == ' ';
	if (strcasecmp(s, "Z") != 0 && strcasecmp(s, "UTC") != 0 &&
	    ((s = strptime(s, "%z", &tm)) == NULL || *s != '\0'))
		return -EINVAL;
	/* strptime() accepts up to 99 hours. */
	if (labs(tm.tm_gmtoff) >= 24L * 3600)
		return -EINVAL;
	*east = tm.tm_gmtoff;
	return 0;
}

/* Read a day that exists, and return the text after it, or NULL. */
static const char *
read_day(const char *s, struct tm *tm)
{
	const char *rest = strptime(s, "%Y-%m-%d", tm);
	struct tm normal = *tm;

	/* strptime() also accepts a year of two digits, and February 31. */
	if (rest == NULL || strspn(s + strspn(s, SPACES), DIGITS) != 4)
		return NULL;
	(void)timegm(&normal);
	return normal.tm_mday == tm->tm_mday ? rest : NULL;
}

/* Read the time after a day, and return the text after it, or NULL. */
static const char *
read_time_of_day(const char *s, struct tm *tm, uint64_t *ms)
{
	s = strptime(s + (*s == 'T' || *s == 't'), "%H:%M", tm);
	if (s == NULL || *s != ':')
		return s;
	s = strptime(s, ":%S", tm);
	return s != NULL ? read_fraction(s, ms) : NULL;
}

static int
parse_date(const char *s, uint64_t *ms)
{
	struct tm tm = {.tm_isdst = -1};
	uint64_t fraction = 0;
	time_t t, east;

	s = read_day(s, &tm);
	if (s != NULL && *s != '\0' && *s != 'Z')
		s = read_time_of_day(s, &tm, &fraction);
	if (s == NULL)
		return -EINVAL;
	if (*s == '\0')
		t = mktime(&tm);
	else if (parse_zone(s, &east) == 0)
		t = timegm(&tm) - east;
	else
		return -EINVAL;
	*ms = t < 0 ? 0 : (uint64_t)t * 1000 + fraction;
	return 0;
}

int
point_in_time_parse(const char *s, struct point_in_time *p)
{
	uint64_t ms;
	const bool is_age = units_duration_ms(s, &ms) == 0;

	if (!is_age &&
	    (*s == '@' ? parse_epoch(s + 1, &ms) : parse_date(s, &ms)) < 0)
		return -EINVAL;
	*p = (struct point_in_time){.is_age = is_age, .ms = ms};
	return 0;
}

uint64_t
point_in_time_ms(const struct point_in_time *p, uint64_t now_ms)
{
	if (!p->is_age)
		return p->ms;
	return p->ms < now_ms ? now_ms - p->ms : 0;
}
