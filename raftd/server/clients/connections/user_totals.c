/*
 * user_totals.c - a table with the load of each user.
 */
#include "raftd/server/clients/connections/user_totals.h"

#include <stdlib.h>
#include <string.h>

static int
compare_users(const struct user_total *a, const struct user_total *b)
{
	const int order = strcmp(a->from, b->from);

	return order != 0 ? order : strcmp(a->who, b->who);
}

RB_GENERATE_INTERNAL(
    user_total_tree, user_total, node, compare_users, [[maybe_unused]] static)

static void
remove_user(struct user_totals *t, struct user_total *u)
{
	RB_REMOVE(user_total_tree, &t->all, u);
	t->count--;
	free(u);
}

static double
count_entries(const struct user_total *u)
{
	double sum = 0;

	for (int f = LOAD_LEASES; f < LOAD_FIGURES; f++)
		sum += u->load.figure[f];
	return sum;
}

static void
make_room(struct user_totals *t)
{
	struct user_total *u, *least = NULL;
	double least_entries = 0;

	RB_FOREACH (u, user_total_tree, &t->all) {
		const double entries = count_entries(u);

		if (least == NULL || entries < least_entries ||
		    (entries <= least_entries && u->change < least->change)) {
			least = u;
			least_entries = entries;
		}
	}
	if (least != NULL)
		remove_user(t, least);
}

static void
set_names(struct user_total *u, const char *who, const char *from)
{
	*(char *)mempcpy(u->who, who, strnlen(who, sizeof(u->who) - 1)) = '\0';
	*(char *)mempcpy(u->from, from, strnlen(from, sizeof(u->from) - 1)) =
	    '\0';
}

struct user_total *
totals_get(struct user_totals *t, const char *who, const char *from, size_t max)
{
	struct user_total probe, *u;

	set_names(&probe, who, from);
	u = RB_FIND(user_total_tree, &t->all, &probe);
	if (u == NULL) {
		if (t->count >= max)
			make_room(t);
		u = calloc(1, sizeof(*u));
		if (u == NULL)
			return NULL;
		set_names(u, who, from);
		(void)RB_INSERT(user_total_tree, &t->all, u);
		t->count++;
	}
	u->change = ++t->changes;
	return u;
}

struct user_total *
totals_next(struct user_totals *t, struct user_total *u)
{
	return u == NULL ? RB_MIN(user_total_tree, &t->all)
			 : RB_NEXT(user_total_tree, &t->all, u);
}

void
totals_release(struct user_totals *t)
{
	struct user_total *u, *next;

	RB_FOREACH_SAFE (u, user_total_tree, &t->all, next)
		remove_user(t, u);
}
