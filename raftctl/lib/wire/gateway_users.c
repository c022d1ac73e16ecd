/*
 * gateway_users.c - the users of a gateway, as it reports them to its raftd.
 */
#include "raftctl/lib/wire/gateway_users.h"

#include <errno.h>
#include <stdlib.h>

#define FIELDS 5

void
gateway_users_add(struct gateway_users *list, const struct gateway_user *u)
{
	if (list->count == list->cap) {
		const size_t cap = 2 * list->cap + 64;
		struct gateway_user *more =
		    reallocarray(list->user, cap, sizeof(*more));

		if (more == NULL)
			return;
		list->user = more;
		list->cap = cap;
	}
	list->user[list->count++] = *u;
}

static int
compare_names(const void *left, const void *right)
{
	const struct gateway_user *a = left, *b = right;
	const int order = mp_span_compare(a->from, b->from);

	return order != 0 ? order : mp_span_compare(a->who, b->who);
}

static int
compare_sizes(const void *left, const void *right)
{
	const struct gateway_user *a = left, *b = right;
	const uint64_t x = a->connections + a->groups;
	const uint64_t y = b->connections + b->groups;

	return x != y ? (x < y) - (x > y) : compare_names(a, b);
}

/* Leave one element for each user, the largest first. */
static void
merge_parts(struct gateway_users *list)
{
	struct gateway_user *last = list->user;

	qsort(list->user, list->count, sizeof(*last), compare_names);
	for (size_t i = 1; i < list->count; i++) {
		const struct gateway_user *u = &list->user[i];

		if (compare_names(last, u) != 0) {
			*++last = *u;
			continue;
		}
		last->connections += u->connections;
		last->groups += u->groups;
		if (last->program.len == 0)
			last->program = u->program;
	}
	list->count = (size_t)(last - list->user) + 1;
	qsort(list->user, list->count, sizeof(*last), compare_sizes);
}

static void
put_text(struct mp_buf *b, struct mp_span s)
{
	mp_put_bin(b, s.p,
	    s.len < GATEWAY_USER_TEXT_MAX ? s.len : GATEWAY_USER_TEXT_MAX);
}

void
gateway_users_put(struct mp_buf *b, struct gateway_users *list)
{
	if (list->count > 0)
		merge_parts(list);
	if (list->count > GATEWAY_USERS_MAX)
		list->count = GATEWAY_USERS_MAX;
	mp_put_array(b, (uint32_t)list->count);
	for (size_t i = 0; i < list->count; i++) {
		const struct gateway_user *u = &list->user[i];

		mp_put_array(b, FIELDS);
		put_text(b, u->who);
		put_text(b, u->from);
		put_text(b, u->program);
		mp_put_u64(b, u->connections);
		mp_put_u64(b, u->groups);
	}
}

void
gateway_users_release(struct gateway_users *list)
{
	free(list->user);
	*list = (struct gateway_users){0};
}

int
gateway_user_read(struct mp_cur *c, struct gateway_user *out)
{
	struct gateway_user u;
	uint32_t fields;

	if (mp_read_array(c, &fields) < 0 || fields != FIELDS ||
	    mp_read_bytes(c, &u.who) < 0 || mp_read_bytes(c, &u.from) < 0 ||
	    mp_read_bytes(c, &u.program) < 0 ||
	    mp_read_u64(c, &u.connections) < 0 || mp_read_u64(c, &u.groups) < 0)
		return -EPROTO;
	*out = u;
	return 0;
}
