/*
 * assignors.c - the assignors "uniform" and "range".
 */
#include "raftd/kafka/coordinator/assignors.h"

#include <stdlib.h>
#include <string.h>

#include "raftd/kafka/coordinator/partition_owners.h"

#define STEPS_MAX 10000000 /* tests of a subscription while balancing */

const char *
assignors_choose(const struct group *g)
{
	const struct member *m;
	int lead = 0;

	TAILQ_FOREACH (m, &g->members, link)
		if (m->is_kip848)
			lead +=
			    mp_span_eq(member_protocol(g, m), ASSIGNOR_RANGE) -
			    mp_span_eq(member_protocol(g, m), ASSIGNOR_UNIFORM);
	return lead > 0 ? ASSIGNOR_RANGE : ASSIGNOR_UNIFORM;
}

/* ---- range --------------------------------------------------------------- */

/* Sort static members by instance ID, so that a restart changes no range. */
static int
compare_members(const void *a, const void *b)
{
	const struct member *x = *(struct member *const *)a;
	const struct member *y = *(struct member *const *)b;
	const int order = mp_span_compare(consumer_groups_text(&x->instance),
	    consumer_groups_text(&y->instance));

	return order != 0 ? order
			  : mp_span_compare(consumer_groups_text(&x->id),
				consumer_groups_text(&y->id));
}

static void
assign_ranges(struct owned_topic *t, struct member **member, unsigned members)
{
	uint32_t subscribers = 0, next = 0;

	for (unsigned i = 0; i < members; i++)
		subscribers += owners_is_subscribed(t, member[i]);
	for (unsigned i = 0; subscribers > 0 && next < t->count; i++) {
		if (!owners_is_subscribed(t, member[i]))
			continue;
		for (uint32_t n = (t->count - next - 1) / subscribers-- + 1;
		     n > 0; n--)
			t->partition[next++].target = member[i];
	}
	while (next < t->count)
		t->partition[next++].target = NULL;
}

static bool
run_range(struct group *g)
{
	struct member *member[GROUPS_MEMBERS_MAX], *m;
	unsigned count = 0;

	TAILQ_FOREACH (m, &g->members, link)
		member[count++] = m;
	qsort(member, count, sizeof(struct member *), compare_members);
	for (uint32_t i = 0; i < g->owners->topics; i++)
		assign_ranges(g->owners->topic[i], member, count);
	return true;
}

/* ---- uniform ------------------------------------------------------------- */

/* A partition, in the list of its target. */
struct item {
	const struct owned_topic *topic;
	struct owned_partition *partition;
	struct item *next;
};

struct load {
	struct member *member;
	struct item *items; /* those that the member does not own come first */
	uint32_t count;
};

struct balance {
	struct load load[GROUPS_MEMBERS_MAX]; /* sorted by count */
	unsigned members;
	int64_t steps_left;
};

static int
compare_loads(const void *a, const void *b)
{
	const struct load *x = a, *y = b;

	if (x->count != y->count)
		return x->count < y->count ? -1 : 1;
	return x->member->number < y->member->number ? -1 : 1;
}

/* Return the index of the first member with at least `count` partitions. */
static unsigned
search_count(const struct balance *b, uint32_t count)
{
	unsigned low = 0, high = b->members;

	while (low < high) {
		const unsigned middle = low + (high - low) / 2;

		if (b->load[middle].count < count)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

/* Change the count of a member by one, and keep the members sorted. */
static void
change_count(struct balance *b, unsigned at, bool grows)
{
	struct load l = b->load[at];
	const unsigned to = search_count(b, l.count + grows) - grows;

	l.count = grows ? l.count + 1 : l.count - 1;
	b->load[at] = b->load[to];
	b->load[to] = l;
}

static void
push_item(struct load *l, struct item *it)
{
	it->partition->target = l->member;
	it->next = l->items;
	l->items = it;
}

/* Give a partition to the subscriber that has the fewest. */
static void
place_item(struct balance *b, struct item *it)
{
	for (unsigned i = 0; i < b->members; i++)
		if (owners_is_subscribed(it->topic, b->load[i].member)) {
			push_item(&b->load[i], it);
			change_count(b, i, true);
			return;
		}
}

/* Move one partition of a member to a member that has at least two fewer. */
static bool
move_item(struct balance *b, unsigned from)
{
	const struct subscription *unfit = NULL;
	struct load *l = &b->load[from];

	for (unsigned to = 0;
	     b->load[to].count + 1 < l->count && --b->steps_left > 0; to++) {
		const struct member *m = b->load[to].member;
		struct item **link = &l->items, *it;

		if (m->subscription == unfit)
			continue;
		for (;
		     *link != NULL && !owners_is_subscribed((*link)->topic, m);
		     link = &(*link)->next)
			b->steps_left--;
		unfit = m->subscription;
		if ((it = *link) == NULL)
			continue;
		*link = it->next;
		push_item(&b->load[to], it);
		change_count(b, from, false);
		change_count(b, to, true);
		return true;
	}
	return false;
}

/*
 * Take partitions from the fullest members first, so that no member both gives
 * and gets.  Return true if a partition has moved.
 */
static bool
even_out(struct balance *b)
{
	bool has_moved = false;

	for (unsigned from = b->members; from > 0;)
		if (move_item(b, from - 1))
			has_moved = true;
		else
			from--;
	return has_moved;
}

/* Keep the valid targets that are, or are not, the owners already. */
static void
keep_targets(struct balance *b, struct item *item, uint32_t count, bool owns)
{
	for (uint32_t i = 0; i < count; i++) {
		struct owned_partition *p = item[i].partition;

		if (p->target == NULL || (p->target == p->owner) != owns)
			continue;
		if (!owners_is_subscribed(item[i].topic, p->target)) {
			p->target = NULL;
			continue;
		}
		b->load[p->target->number].count++;
		push_item(&b->load[p->target->number], &item[i]);
	}
}

static bool
run_uniform(struct group *g, struct balance *b, struct item *item)
{
	const struct owners *o = g->owners;
	bool has_moved = false;
	uint32_t count = 0;
	struct member *m;

	TAILQ_FOREACH (m, &g->members, link) {
		m->number = b->members++;
		b->load[m->number].member = m;
	}
	for (uint32_t i = 0; i < o->topics; i++)
		for (uint32_t n = 0; n < o->topic[i]->count; n++)
			item[count++] = (struct item){
			    o->topic[i], &o->topic[i]->partition[n], NULL};
	keep_targets(b, item, count, true);
	keep_targets(b, item, count, false);
	qsort(b->load, b->members, sizeof(b->load[0]), compare_loads);
	for (uint32_t i = 0; i < count; i++)
		if (item[i].partition->target == NULL)
			place_item(b, &item[i]);
	b->steps_left = STEPS_MAX;
	while (even_out(b))
		has_moved = true;
	return b->steps_left > 0 || !has_moved;
}

bool
assignors_run(struct group *g)
{
	struct balance *b;
	struct item *item;
	bool is_done;

	if (strcmp(assignors_choose(g), ASSIGNOR_RANGE) == 0)
		return run_range(g);
	b = calloc(1, sizeof(*b));
	item = calloc(g->owners->partitions + 1, sizeof(*item));
	is_done = b != NULL && item != NULL && run_uniform(g, b, item);
	free(item);
	free(b);
	return is_done;
}
