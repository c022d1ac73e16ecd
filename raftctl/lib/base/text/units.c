/*
 * units.c - parse numbers, durations and sizes.
 */
#include "raftctl/lib/base/text/units.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "raftctl/lib/base/text/format_units.h"
#include "raftctl/lib/base/time_units.h"

#define DIGITS "0123456789"

/* Parse the digits at s, and set *end to the text after them. */
static int
parse_digits(const char *s, uint64_t *v, const char **end)
{
	const char *p = s;
	uint64_t n = 0;

	for (; *p >= '0' && *p <= '9'; p++)
		if (__builtin_mul_overflow(n, 10, &n) ||
		    __builtin_add_overflow(n, (uint64_t)(*p - '0'), &n))
			return -EINVAL;
	if (p == s)
		return -EINVAL;
	*v = n;
	*end = p;
	return 0;
}

static int
parse_scaled(const char *s, const struct unit *units, size_t count, uint64_t *v)
{
	const char *end;
	uint64_t n;

	if (parse_digits(s, &n, &end) < 0)
		return -EINVAL;
	for (size_t i = 0; i < count; i++) {
		if (strcasecmp(end, units[i].name) != 0)
			continue;
		if (__builtin_mul_overflow(n, units[i].factor, &n))
			return -EINVAL;
		*v = n;
		return 0;
	}
	return -EINVAL;
}

int
units_u64(const char *s, uint64_t *v)
{
	static const struct unit units[] = {{"", 1}};

	return parse_scaled(s, units, 1, v);
}

/* Read the unit of a duration.  Return it in nanoseconds, or 0 if unknown. */
static uint64_t
read_time_unit(const char **s)
{
	static const struct unit units[] = {{"w", 604800 * SECOND_NS},
	    {"d", 86400 * SECOND_NS}, {"h", 3600 * SECOND_NS},
	    {"m", 60 * SECOND_NS}, {"min", 60 * SECOND_NS}, {"s", SECOND_NS},
	    {"ms", 1000000}, {"us", 1000}};
	const char *name = *s;
	const size_t len = strcspn(name, DIGITS);

	*s += len;
	for (size_t i = 0; i < sizeof(units) / sizeof(units[0]); i++)
		if (strlen(units[i].name) == len &&
		    strncmp(name, units[i].name, len) == 0)
			return units[i].factor;
	return 0;
}

/* Convert the digits after a decimal point, unless that needs rounding. */
static int
parse_fraction(const char *s, uint64_t unit_ns, uint64_t *ns)
{
	for (*ns = 0; *s >= '0' && *s <= '9'; s++) {
		unit_ns = unit_ns % 10 == 0 ? unit_ns / 10 : 0;
		if (unit_ns == 0 && *s != '0')
			return -EINVAL;
		*ns += unit_ns * (uint64_t)(*s - '0');
	}
	return 0;
}

/*
 * Parse a duration, and return it in multiples of `tick_ns`, which must divide
 * a millisecond.
 */
static int
parse_duration(const char *s, uint64_t tick_ns, uint64_t *v)
{
	uint64_t sum = 0, previous_ns = UINT64_MAX;

	do {
		uint64_t n, unit_ns, fraction_ns;
		const char *fraction = "";

		if (parse_digits(s, &n, &s) < 0)
			return *s >= '0' && *s <= '9' ? -ERANGE : -EINVAL;
		if (*s == '.' && strspn(s + 1, DIGITS) > 0) {
			fraction = s + 1;
			s = fraction + strspn(fraction, DIGITS);
		}
		unit_ns = read_time_unit(&s);
		if (unit_ns == 0 || unit_ns >= previous_ns ||
		    parse_fraction(fraction, unit_ns, &fraction_ns) < 0 ||
		    fraction_ns % tick_ns != 0)
			return -EINVAL;
		if (unit_ns < tick_ns) {
			if (n % (tick_ns / unit_ns) != 0)
				return -EINVAL;
			n /= tick_ns / unit_ns;
		} else if (__builtin_mul_overflow(n, unit_ns / tick_ns, &n)) {
			return -ERANGE;
		}
		if (__builtin_add_overflow(sum, n, &sum) ||
		    __builtin_add_overflow(sum, fraction_ns / tick_ns, &sum))
			return -ERANGE;
		previous_ns = unit_ns;
	} while (*s != '\0');
	*v = sum < INT64_MAX ? sum : INT64_MAX;
	return 0;
}

int
units_duration_ms(const char *s, uint64_t *v)
{
	return parse_duration(s, 1000000, v);
}

int
units_duration_ns(const char *s, uint64_t *v)
{
	return parse_duration(s, 1, v);
}

/*
 * Return true if the unit of a size can mean something else: "m" is a minute
 * in a duration, and a small "b" after a capital letter is a bit.
 */
static bool
is_ambiguous_size(const char *unit)
{
	return strcmp(unit, "m") == 0 ||
	       (*unit >= 'A' && *unit <= 'Z' && strchr(unit, 'b') != NULL);
}

int
units_size(const char *s, uint64_t *v)
{
	static const struct unit units[] = {{"", 1}, {"B", 1}, {"K", 1 << 10},
	    {"M", 1 << 20}, {"G", 1 << 30}, {"T", 1ull << 40}, {"KiB", 1 << 10},
	    {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"TiB", 1ull << 40},
	    {"KB", 1 << 10}, {"MB", 1 << 20}, {"GB", 1 << 30},
	    {"TB", 1ull << 40}};

	if (is_ambiguous_size(s + strspn(s, DIGITS)))
		return -EINVAL;
	return parse_scaled(s, units, sizeof(units) / sizeof(units[0]), v);
}

const char *
units_item(const char **list, size_t *len)
{
	const char *item = *list + strspn(*list, " \t");

	*list += strcspn(*list, ",");
	while (item < *list && ((*list)[-1] == ' ' || (*list)[-1] == '\t'))
		(*list)--;
	*len = (size_t)(*list - item);
	*list += strcspn(*list, ",");
	return item;
}
