/*
 * units.c - parse numbers, durations and sizes.
 */
#include "raftctl/lib/base/units.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>

#define SECOND_NS UINT64_C(1000000000)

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

struct unit {
	const char *name;
	uint64_t factor;
};

static int
parse_scaled(const char *s, const struct unit *units, size_t count, uint64_t *v)
{
	const char *end;
	uint64_t n;

	if (parse_digits(s, &n, &end) < 0)
		return -EINVAL;
	for (size_t i = 0; i < count; i++) {
		if (strcmp(end, units[i].name) != 0)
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

/*
 * Parse a duration, and return it in multiples of `tick_ns`, which must divide
 * a millisecond.
 */
static int
parse_duration(const char *s, uint64_t tick_ns, uint64_t *v)
{
	static const struct unit units[] = {{"d", 86400 * SECOND_NS},
	    {"h", 3600 * SECOND_NS}, {"m", 60 * SECOND_NS}, {"s", SECOND_NS},
	    {"ms", 1000000}, {"us", 1000}};
	const size_t count = sizeof(units) / sizeof(units[0]);
	uint64_t sum = 0, n;
	size_t i = 0, len;

	do {
		if (parse_digits(s, &n, &s) < 0)
			return *s >= '0' && *s <= '9' ? -ERANGE : -EINVAL;
		/* Each unit must be smaller than the previous one. */
		len = strcspn(s, "0123456789");
		while (i < count && (strlen(units[i].name) != len ||
					strncmp(s, units[i].name, len) != 0))
			i++;
		if (i == count)
			return -EINVAL;
		if (units[i].factor < tick_ns) {
			if (n % (tick_ns / units[i].factor) != 0)
				return -EINVAL;
			n /= tick_ns / units[i].factor;
		} else if (__builtin_mul_overflow(
			       n, units[i].factor / tick_ns, &n)) {
			return -ERANGE;
		}
		if (__builtin_add_overflow(sum, n, &sum))
			return -ERANGE;
		s += len;
		i++;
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

int
units_size(const char *s, uint64_t *v)
{
	static const struct unit units[] = {{"", 1}, {"B", 1}, {"K", 1 << 10},
	    {"M", 1 << 20}, {"G", 1 << 30}, {"T", 1ull << 40}};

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
