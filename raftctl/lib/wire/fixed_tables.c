/*
 * fixed_tables.c - a list that says how full the tables of fixed size are.
 */
#include "raftctl/lib/wire/fixed_tables.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

void
fixed_tables_add(struct fixed_tables *list, const char *name, uint64_t used,
    uint64_t limit, const char *remedy)
{
	struct fixed_table *t;

	assert(list->count < FIXED_TABLES_MAX);
	assert(strlen(name) < sizeof(t->name));
	assert(strlen(remedy) < sizeof(t->remedy));
	t = &list->row[list->count++];
	*t = (struct fixed_table){.used = used, .limit = limit > 0 ? limit : 1};
	(void)snprintf(t->name, sizeof(t->name), "%s", name);
	(void)snprintf(t->remedy, sizeof(t->remedy), "%s", remedy);
}

void
fixed_tables_put(struct mp_buf *b, const struct fixed_tables *list)
{
	mp_put_array(b, list->count);
	for (unsigned i = 0; i < list->count; i++) {
		mp_put_array(b, 4);
		mp_put_str(b, list->row[i].name);
		mp_put_u64(b, list->row[i].used);
		mp_put_u64(b, list->row[i].limit);
		mp_put_str(b, list->row[i].remedy);
	}
}

/* Read a text into a buffer that is filled with zeroes. */
static bool
read_row_text(struct mp_cur *c, char *text, size_t size)
{
	struct mp_span s;

	if (mp_read_bytes(c, &s) < 0 || s.len >= size)
		return false;
	memcpy(text, s.p, s.len);
	return true;
}

int
fixed_tables_read(struct mp_cur *c, struct fixed_tables *out)
{
	struct fixed_tables list = {.count = 0};
	uint32_t count, fields;

	if (mp_read_array(c, &count) < 0 || count > FIXED_TABLES_MAX)
		return -EPROTO;
	while (list.count < count) {
		struct fixed_table *t = &list.row[list.count++];

		if (mp_read_array(c, &fields) < 0 || fields != 4 ||
		    !read_row_text(c, t->name, sizeof(t->name)) ||
		    mp_read_u64(c, &t->used) < 0 ||
		    mp_read_u64(c, &t->limit) < 0 || t->limit == 0 ||
		    !read_row_text(c, t->remedy, sizeof(t->remedy)))
			return -EPROTO;
	}
	*out = list;
	return 0;
}
