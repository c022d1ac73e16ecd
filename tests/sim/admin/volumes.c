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
 *
 * During a cleaning, the client pauses and the other files do not give way.
 * `left` is then the space for all groups together.
 */
#include "tests/sim/admin/volumes.h"

#include <inttypes.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "tests/sim/admin/administrator.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/machines/routes.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/wishes.h"

#define REPORT_NS (5 * SIM_S) /* until the servers know the free space */
#define COPY_NS (30 * SIM_S)
#define CLEAN_MS 500 /* period of the cleaning */
#define CLEAN_SECONDS 150
#define ABSENT_SECONDS 20
#define CALL_MS 5000
#define BALLAST_LEN 2900
#define BALLAST_RECORDS 400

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
count_used(const struct volume *v)
{
	uint64_t bytes = 0;

	FOR_EACH_SLOT (slot, v->admin)
		bytes += get_used(v, slot);
	return bytes;
}

static uint64_t
free_cb(void *volume)
{
	const struct volume *v = volume;
	const uint64_t all =
	    v->is_tight || v->is_cleaning ? v->left : get_size(v);
	const uint64_t used = v->is_tight ? count_copied(v) : count_used(v);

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

static struct sim *
get_streams(const struct admin *a)
{
	return a->world.group[a->group[STREAM_GROUP].slot];
}

/*
 * Low space also makes the leader copy by itself, without regard to the other
 * disks.  The last copy is the cause of a shortage.  A cleaning that is under
 * way needs half a second to see that the space is gone.
 */
static void
check_cleaning(struct admin *a, struct volume *v, const struct server *s)
{
	if (!s->host->log.space.is_short)
		return;
	if (a->has_old_room || get_streams(a)->is_copy_usual)
		v->is_cleaning = false;
	else
		admin_fail(a,
		    "a cleaning fills a disk: group %" PRIu32
		    " refuses writes on n%u, with %" PRIu64 " bytes free",
		    s->sim->group, s->number + 1, free_cb(v));
}

void
volumes_check_turn(struct admin *a, const struct server *s)
{
	struct volume *v = &a->volume[s->number];
	const unsigned slot = admin_slot_of(a, s);

	if (v->is_cleaning)
		check_cleaning(a, v, s);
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
	if (admin_is_over(a))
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

/* ---- a cleaning ---------------------------------------------------------- */

/* Append to a topic, or delete it if `len` is 0. */
static bool
change_topic(struct admin *a, const char *topic, size_t len)
{
	static const char record[BALLAST_LEN];
	struct upstream_call c = {.timeout_ms = CALL_MS,
	    .method = len > 0 ? "append" : "stream.delete"};
	const struct server *s = group_leader(a, STREAM_GROUP);
	struct mp_buf b = {0};
	uint32_t number;
	bool is_done;

	mp_put_array(&b, len > 0 ? 2 : 1);
	mp_put_str(&b, topic);
	if (len > 0) {
		mp_put_array(&b, 1);
		mp_put_bin(&b, record, len);
	}
	c.params = mp_span(b.data, b.len);
	is_done = s != NULL && !admin_is_over(a) &&
		  route_call(a->task, s->number, a->group[STREAM_GROUP].name, c,
		      NULL, &number) == WIRE_OK;
	mp_buf_release(&b);
	return is_done;
}

/* Set the period of the stream group.  Return true if a cleaning may be due. */
static bool
set_cleaning(struct admin *a, uint64_t period_ms)
{
	bool is_due = false;

	FOR_EACH_NODE (n, group_nodes(a, STREAM_GROUP) & a->wanted) {
		struct server *s = admin_server(a, STREAM_GROUP, n);

		is_due |= !server_is_up(s);
		if (!server_is_up(s))
			continue;
		is_due |= s->host->opt.clean_ms != period_ms ||
			  s->host->records.erase.plan.new_ms != 0 ||
			  s->host->records.erase.plan.begun_ms != 0;
		s->host->opt.clean_ms = period_ms;
		server_wake(s);
	}
	return is_due;
}

static bool
await_cleaning(struct admin *a, unsigned seconds)
{
	for (; seconds > 0 && !admin_is_over(a); seconds--) {
		if (!set_cleaning(a, CLEAN_MS))
			return true;
		task_sleep(a->task, SIM_S);
	}
	return admin_is_over(a);
}

/* Leave a disk room for a part of the records, or for several copies. */
static void
tighten_for_cleaning(struct admin *a, unsigned node, bool has_room)
{
	struct volume *v = &a->volume[node];
	const uint64_t ballast = (uint64_t)BALLAST_RECORDS * BALLAST_LEN;
	const uint64_t room = has_room ? 3 * ballast : 0;

	v->left = count_used(v) + get_margin(v) -
		  2 * a->world.conf.segment_size + room +
		  prng_below(&a->task->prng, ballast / 2);
	v->is_cleaning = true;
	admin_log(a, "n%u has %" PRIu64 " bytes free", node + 1, free_cb(v));
}

static void
tighten_running_nodes(struct admin *a)
{
	FOR_EACH_NODE (n, group_nodes(a, STREAM_GROUP) & a->wanted) {
		const struct server *s = admin_server(a, STREAM_GROUP, n);

		a->has_old_room |=
		    server_is_up(s) && s->host->records.erase_room.is_known;
	}
	FOR_EACH_NODE (n, a->wanted)
		tighten_for_cleaning(a, n, admin_one_in(a, 2));
}

/* Begin to clean while the only tight member is down, with an unknown room. */
static void
clean_without_member(struct admin *a)
{
	const uint32_t members = group_nodes(a, STREAM_GROUP) & a->wanted;
	const unsigned absent = node_choose(&a->task->prng, members);

	admin_log(a, "all servers restart, and n%u is late", absent + 1);
	FOR_EACH_NODE (n, a->wanted) {
		tighten_for_cleaning(a, n, n != absent);
		node_switch_off(a, n, false);
	}
	FOR_EACH_NODE (n, a->wanted & ~NODE_BIT(absent))
		node_switch_on(a, n);
	(void)await_cleaning(a, ABSENT_SECONDS);
	node_switch_on(a, absent);
}

void
volumes_clean_on_tight(struct admin *a)
{
	bool is_ready;

	administrator_verify(a);
	is_ready = !admin_is_over(a);
	for (unsigned i = 0; i < BALLAST_RECORDS && is_ready; i++)
		is_ready = change_topic(a, "ballast", BALLAST_LEN);
	a->is_quiet = true;
	if (is_ready && change_topic(a, "secret", 1) &&
	    change_topic(a, "secret", 0)) {
		task_sleep(a->task, COPY_NS); /* for the usual copies */
		get_streams(a)->is_copy_usual = false;
		a->has_old_room = false;
		if (!admin_is_over(a) && admin_one_in(a, 2))
			clean_without_member(a);
		else
			tighten_running_nodes(a);
		admin_log(a, "the cleaning %s",
		    await_cleaning(a, CLEAN_SECONDS / 2) ? "has ended"
							 : "waits");
		for (unsigned n = 0; n < a->world.nodes; n++)
			a->volume[n].is_cleaning = false;
		if (!await_cleaning(a, CLEAN_SECONDS))
			admin_fail(a, "liveness: a cleaning does not end");
		(void)set_cleaning(a, 0);
	}
	for (unsigned i = 0; i < CLEAN_SECONDS && !admin_is_over(a) &&
			     !change_topic(a, "ballast", 0);
	     i++)
		task_sleep(a->task, SIM_S);
	a->is_quiet = false;
}
