/*
 * find_leader.c - find the leader among the addresses of a load.
 */
#include "loadgen/load/find_leader.h"

/* The link sends no operations, and finder_poll() checks its state. */
static void
up_cb(struct link *l)
{
	(void)l;
}

static void
down_cb(struct link *l, const char *why)
{
	(void)l, (void)why;
}

static void
answer_cb(struct link *l, const struct frame *f, uint64_t now_ns)
{
	(void)l, (void)f, (void)now_ns;
}

void
finder_init(struct leader_finder *f, const struct link_set *set)
{
	f->set = *set;
	f->set.leader_only = true;
	f->set.up_cb = up_cb;
	f->set.down_cb = down_cb;
	f->set.answer_cb = answer_cb;
	f->next_ns = 0;
	f->pass = 0;
	link_init(&f->link, &f->set, 0);
}

void
finder_release(struct leader_finder *f)
{
	link_release(&f->link);
}

bool
finder_poll(struct leader_finder *f, uint64_t now_ns)
{
	struct link *l = &f->link;
	bool is_found = l->state == LINK_UP;

	if (now_ns < f->next_ns)
		return false;
	if (!is_found && l->failures / f->set.count == f->pass) {
		link_tick(l, now_ns);
		return false;
	}
	if (is_found)
		f->found = (struct link_place){l->endpoint, f->pass};
	else
		f->pass++;
	link_move(l, (struct link_place){l->endpoint, f->pass});
	f->next_ns = now_ns + FINDER_PAUSE_NS;
	return is_found;
}
