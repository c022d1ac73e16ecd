/*
 * parse.c - parse the name of a fault and the arguments that several kinds of
 * faults share.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "faults/kinds/fault.h"

const struct kind *
kind_by_name(const struct kind *table, const char *name)
{
	for (const struct kind *k = table; k->name != NULL; k++)
		if (strcmp(k->name, name) == 0)
			return k;
	return NULL;
}

int
parse_count(
    const struct fault *f, int argc, int least, int most, struct errtext *et)
{
	if (argc >= least && argc <= most)
		return 0;
	return errtext(et, -EINVAL,
	    "wrong number of arguments, expected '%s%s%s'", f->kind->name,
	    f->kind->args[0] == '\0' ? "" : " ", f->kind->args);
}

int
parse_percent(const char *word, uint64_t *ppm, struct errtext *et)
{
	char *end;
	double v;

	if ((*word < '0' || *word > '9') && *word != '.')
		goto bad;
	v = strtod(word, &end);
	if (strcmp(end, "%") != 0 || !(v > 0 && v <= 100))
		goto bad;
	*ppm = (uint64_t)(v * 10000 + 0.5);
	return 0;
bad:
	return errtext(
	    et, -EINVAL, "'%s' is not a percentage such as 5%%", word);
}
