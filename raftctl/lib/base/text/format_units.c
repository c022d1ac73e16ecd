/*
 * format_units.c - print sizes and durations.
 */
#include "raftctl/lib/base/text/format_units.h"

#include <stdio.h>

const char *
format_size(uint64_t bytes, char text[FORMAT_UNITS_MAX])
{
	const char *unit = "BKMGTPE";
	double size = (double)bytes;

	for (; bytes >= 1024; bytes /= 1024) {
		size /= 1024;
		unit++;
	}
	(void)snprintf(text, FORMAT_UNITS_MAX, "%.*f%c",
	    *unit != 'B' && size < 100, size, *unit);
	return text;
}

const char *
format_exact(uint64_t n, const struct unit *u, char text[FORMAT_UNITS_MAX])
{
	while (n % u->factor != 0)
		u++;
	(void)snprintf(text, FORMAT_UNITS_MAX, "%llu%s",
	    (unsigned long long)(n / u->factor), u->name);
	return text;
}
