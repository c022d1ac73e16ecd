/*
 * volumes.c - the disk space that the groups of a node share, and rule 11.
 *
 * The volumes have different sizes, which suffice for all groups.  In one step,
 * other files leave only `left` bytes, but at least the `needed` bytes with
 * which the replicas on that volume accept writes.  These files give way when a
 * working replica grows, so only a copy can cause a shortage.  The slots in
 * `copies` had no replica at first.  A copy has `taken` its bytes for good when
 * it is `finished`.  Sometimes the other files grow during a copy, until only
 * `squeezed` bytes are free.
 */
#include "tests/sim/admin/volumes.h"

#include <inttypes.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "tests/sim/admin/administrator.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/wishes.h"

#define REPORT_NS (5 * SIM_S) /* until the servers know the free space */
#define COPY_NS (30 * SIM_S)

static uint64_t
get_size(const struct volume *v)
{
	return v->admin->world.conf.disk_bytes / 4 * (4 + v->node % 3);
}

static uint64_t
get_used(const struct volume *v, unsigned slot)
{
	return simdisk_used_space(
	    admin_slot_server(v->admin, slot, v->node)->disk);
}

static uint64_t
count_copied(const struct volume *v)
{
	uint64_t bytes = 0;

	FOR_EACH_SLOT (slot, v->admin)
		if (v->finished >> slot & 1)
			bytes += v->taken[slot];
		else if (v->copies >> slot & 1)
			bytes += get_used(v, slot);
	return bytes;
}

static uint64_t
free_cb(void *volume)
{
	const struct volume *v = volume;
	const uint64_t all = v->is_tight ? v->left : get_size(v);
	uint64_t used = v->is_tight ? count_copied(v) : 0;

	for (unsigned slot = 1; !v->is_tight && slot <= v->admin->world.groups;
	     slot++)
		used += get_used(v, slot);
	return used < all ? all - used : 0;
}

void
volume_attach(struct admin *a, unsigned node, struct simdisk *disk)
{
	struct volume *v = &a->volume[node];

	v->admin = a;
	v->node = node;
	simdisk_set_volume(
	    disk, (struct simdisk_volume){get_size(v), free_cb, v});
}

/* ---- rule 11 ------------------------------------------------------------- */

static bool
is_voter(const struct host *h)
{
	const struct config_entry *e = group_config(h);
	const int at = config_find_member(e, h->opt.id);

	return at >= 0 && e->config.member[at].voter != 0;
}

static void
follow_copy(struct volume *v, unsigned slot, const struct host *h)
{
	if (h->log.space.is_copy_stopped)
		mark(MARK_ADMIN_COPY_STOPPED);
	if (is_voter(h)) {
		mark(MARK_ADMIN_COPY_FITTED);
		v->taken[slot] = get_used(v, slot);
		v->finished |= UINT32_C(1) << slot;
	} else if (v->squeezed != 0 && v->squeezed < free_cb(v)) {
		v->left = count_copied(v) + v->squeezed;
		v->squeezed = 0;
	}
}

void
volumes_check_turn(struct admin *a, const struct server *s)
{
	struct volume *v = &a->volume[s->number];
	const unsigned slot = admin_slot_of(a, s);

	if (!v->is_tight)
		return;
	if ((v->copies & ~v->finished) >> slot & 1)
		follow_copy(v, slot, s->host);
	else if (s->host->log.space.is_short && count_copied(v) > 0)
		admin_fail(a,
		    "a copy fills a disk: group %" PRIu32
		    " refuses writes on n%u, with %" PRIu64 " of %" PRIu64
		    " bytes free",
		    s->sim->group, s->number + 1, free_cb(v), v->left);
}

/* ---- the step ------------------------------------------------------------ */

/* Return the size of a group's largest replica. */
static uint64_t
get_group_size(const struct admin *a, uint32_t group)
{
	uint64_t most = 0;

	FOR_EACH_NODE (n, group_nodes(a, group))
		if (get_used(&a->volume[n], a->group[group].slot) > most)
			most = get_used(&a->volume[n], a->group[group].slot);
	return most;
}

/* Return the free space that the manual asks for, in addition to a copy. */
static uint64_t
get_margin(const struct volume *v)
{
	return 8 * v->admin->world.conf.segment_size + get_size(v) / 32;
}

static void
tighten(struct admin *a, unsigned node)
{
	const uint64_t segment = a->world.conf.segment_size;
	const uint64_t stream = get_group_size(a, STREAM_GROUP);
	struct volume *v = &a->volume[node];
	struct prng *p = &a->task->prng;

	v->copies = v->finished = 0;
	FOR_EACH_GROUP (g, a)
		if ((group_nodes(a, g) & NODE_BIT(node)) == 0)
			v->copies |= UINT32_C(1) << a->group[g].slot;
	v->needed = (v->copies >> a->group[STREAM_GROUP].slot & 1)
			? 2 * segment
			: 5 * segment + stream / 16;
	v->left = v->needed + prng_below(p, admin_one_in(a, 2)
						? stream
						: 2 * (stream + get_margin(v)));
	v->squeezed = admin_one_in(a, 3) ? get_margin(v) - 2 * segment : 0;
	v->is_tight = true;
	admin_log(a, "n%u has %" PRIu64 " bytes free", node + 1, v->left);
}

/* Move a replica, which must work if it fits with room to spare. */
static void
move_one(struct admin *a)
{
	const uint32_t group =
	    (uint32_t)prng_range(&a->task->prng, STREAM_GROUP, SOLO_GROUP);
	const uint32_t holders = group_nodes(a, group) & a->wanted;
	const uint64_t size = get_group_size(a, group);
	bool fits = true;

	FOR_EACH_NODE (n, a->wanted & ~holders)
		fits &=
		    a->volume[n].squeezed == 0 &&
		    a->volume[n].left > 2 * size + get_margin(&a->volume[n]);
	if (holders == 0 || holders == a->wanted ||
	    !wishes_move(a, group, node_choose(&a->task->prng, holders)) ||
	    strstr(program_errors(), "has no room") == NULL)
		return;
	mark(MARK_ADMIN_COPY_REFUSED);
	if (fits)
		admin_fail(a, "a copy fits, but: %s", program_errors());
}

void
volumes_copy_to_tight(struct admin *a)
{
	administrator_add_spare(a);
	administrator_verify(a);
	if (!a->has_records || admin_is_over(a))
		return;
	/* A disk that was full before needs some time to notice the space. */
	task_sleep(a->task, REPORT_NS);
	FOR_EACH_NODE (n, a->wanted)
		tighten(a, n);
	task_sleep(a->task, REPORT_NS);
	if (a->world.conf.rebuild_ms != 0 && groups_have_voters(a, 3) &&
	    admin_one_in(a, 2)) {
		node_give_up(
		    a, node_choose(&a->task->prng, a->wanted), &a->task->prng);
		task_sleep(a->task, a->world.conf.rebuild_ms * SIM_MS);
	} else if (admin_one_in(a, 2)) {
		move_one(a);
	} else {
		wishes_make(a);
	}
	task_sleep(a->task, COPY_NS);
	for (unsigned n = 0; n < a->world.nodes; n++)
		a->volume[n].is_tight = false;
}
