/*
 * new_members.c - read the members of a new cluster from the options.
 */
#include "raftsnap/restore/new_members.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/servers/endpoint.h"

#define ID_LEN_MAX 24

/* Return true if a blank and the "ID=" of another member follow. */
static bool
lacks_comma(const char *address)
{
	for (const char *p = address; (p = strchr(p, ' ')) != NULL; p++) {
		const size_t digits = strspn(p + 1, "0123456789");

		if (digits > 0 && p[1 + digits] == '=')
			return true;
	}
	return false;
}

static int
parse_member(
    const char *item, size_t len, struct new_member *m, struct errtext *et)
{
	char text[ID_LEN_MAX + sizeof(m->address)], *end;
	struct errtext why = {""};
	struct endpoint e;

	(void)snprintf(text, sizeof(text), "%.*s", (int)len, item);
	m->id = strtoull(text, &end, 10);
	if (len >= sizeof(text) || text[0] == '-' || m->id == 0 ||
	    m->id > INT64_MAX || *end != '=' || end[1] == '\0' ||
	    strlen(end + 1) >= sizeof(m->address))
		return errtext(et, -EINVAL,
		    "invalid value for --member: '%s': use ID=ADDR, such as "
		    "1=10.0.0.1:7000",
		    text);
	memcpy(m->address, end + 1, strlen(end + 1) + 1);
	if (lacks_comma(m->address))
		return errtext(
		    et, -EINVAL, "--member: a comma is missing in '%s'", text);
	if (endpoint_parse(m->address, strlen(m->address), &e, &why) < 0)
		return errtext(et, -EINVAL, "--member: %s", why.text);
	return 0;
}

/* Append the members of one option to m[], and raise *count. */
static int
parse_list(
    const char *list, struct new_member *m, unsigned *count, struct errtext *et)
{
	do {
		size_t len;
		const char *item = units_item(&list, &len);

		if (*count == TOOL_MEMBERS_MAX)
			return errtext(et, -E2BIG, "too many members, limit %d",
			    TOOL_MEMBERS_MAX);
		if (parse_member(item, len, &m[(*count)++], et) < 0)
			return -EINVAL;
	} while (*list++ != '\0');
	return 0;
}

static int
check_distinct(const struct new_member *m, unsigned count, struct errtext *et)
{
	for (unsigned i = 0; i < count; i++)
		for (unsigned k = 0; k < i; k++) {
			if (m[i].id == m[k].id)
				return errtext(et, -EINVAL,
				    "two members have the ID %llu",
				    (unsigned long long)m[i].id);
			if (strcmp(m[i].address, m[k].address) == 0)
				return errtext(et, -EINVAL,
				    "two members have the address '%s'",
				    m[i].address);
		}
	return 0;
}

static int
compare_members(const void *a, const void *b)
{
	const struct new_member *x = a, *y = b;

	return x->id < y->id ? -1 : x->id > y->id;
}

unsigned
new_members_read(struct new_member m[TOOL_MEMBERS_MAX])
{
	struct errtext et = {"no members: name each member of the new cluster "
			     "with --member ID=ADDR"};
	unsigned count = 0;
	int error = 0;

	for (unsigned i = 0; snaptool.member[i] != NULL && error == 0; i++)
		error = parse_list(snaptool.member[i], m, &count, &et);
	if (error == 0)
		error = check_distinct(m, count, &et);
	if (error < 0 || count == 0) {
		fprintf(stderr, "raftsnap: %s\n", et.text);
		return 0;
	}
	qsort(m, count, sizeof(m[0]), compare_members);
	return count;
}
