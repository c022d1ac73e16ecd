/*
 * user_counts.c - count what each user holds.
 */
#include "raftctl/lib/base/shares/user_counts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/shares/share.h"

static int
user_cmp(const struct user_count *a, const struct user_count *b)
{
	return a->id < b->id ? -1 : a->id > b->id;
}

RB_GENERATE_INTERNAL(
    user_tree, user_count, node, user_cmp, [[maybe_unused]] static)

static struct user_count *
find_user(struct user_counts *us, uint64_t id)
{
	return RB_FIND(user_tree, &us->all, &(struct user_count){.id = id});
}

uint32_t
users_count(struct user_counts *us, uint64_t id)
{
	const struct user_count *u = find_user(us, id);

	return u != NULL ? u->count : 0;
}

const struct user_count *
users_largest(const struct user_counts *us)
{
	struct user_tree all = us->all; /* RB_FOREACH takes no const */
	struct user_count *u, *largest = NULL;

	RB_FOREACH (u, user_tree, &all)
		if (largest == NULL || u->count > largest->count)
			largest = u;
	return largest;
}

struct user_count *
users_add(struct user_counts *us, uint64_t id, const char *address)
{
	struct user_count *u = find_user(us, id);

	if (u == NULL) {
		u = calloc(1, sizeof(*u) + strlen(address) + 1);
		if (u == NULL)
			return NULL;
		u->table = us;
		u->id = id;
		(void)stpcpy(u->address, address);
		(void)RB_INSERT(user_tree, &us->all, u);
	}
	u->count++;
	us->count++;
	return u;
}

struct user_count *
users_add_connection(struct user_counts *us, const char *address)
{
	return users_add(us, share_user_id("", address), address);
}

int
users_take(
    struct user_counts *us, uint64_t id, uint32_t max, struct user_count **out)
{
	if (!share_fits(SHARE_NEARLY_ALL, users_count(us, id), us->count, max))
		return -EBUSY;
	*out = users_add(us, id, "");
	return *out != NULL ? 0 : -ENOMEM;
}

void
users_remove(struct user_count *u)
{
	if (u == NULL)
		return;
	u->table->count--;
	if (--u->count > 0)
		return;
	RB_REMOVE(user_tree, &u->table->all, u);
	free(u);
}

const struct user_count *
eviction_find_loser(struct user_counts *us, const char *address)
{
	const uint32_t own = users_count(us, share_user_id("", address));
	const struct user_count *largest = users_largest(us);

	/* Nothing is free, so the connections of the largest take its place. */
	if (largest == NULL ||
	    !share_fits(SHARE_HALF, own + 1, 0, largest->count))
		return NULL;
	return largest;
}

void
eviction_keep_less_used(struct eviction_candidate *least, void *conn,
    uint64_t used_ns, bool is_idle)
{
	if (least->conn == NULL || is_idle > least->is_idle ||
	    (is_idle == least->is_idle && used_ns < least->used_ns))
		*least = (struct eviction_candidate){conn, used_ns, is_idle};
}
