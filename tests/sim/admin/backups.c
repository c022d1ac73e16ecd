/*
 * backups.c - make, check and restore backups.
 */
#include "tests/sim/admin/backups.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftctl/lib/wire/topic_part.h"
#include "tests/sim/admin/check_replicas.h"
#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/machines/processes.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"
#include "tests/sim/admin/revisions.h"

#define SETTLE_NS (10 * SIM_S) /* for restarts and elections */

static bool
restore_file(struct admin *a, const char *file, uint32_t nodes)
{
	char members[PROGRAM_LINE_MAX / 2];
	size_t len = 0;

	FOR_EACH_NODE (n, nodes)
		len += (size_t)snprintf(members + len, sizeof(members) - len,
		    ",%" PRIu64 "=" PEER_ADDRESS, a->node[n].id,
		    a->node[n].address);
	directory_remove("new");
	if (program_run(
		a, "raftsnap restore %s new -m %s", file, members + 1) != 0)
		admin_fail(
		    a, "a backup cannot be restored: %s", program_errors());
	return !admin_is_over(a);
}

/* Check that a backup has the items of a group, or with 0 of all. */
static void
check_backup(
    struct admin *a, const char *file, uint32_t only, uint64_t begun_ns)
{
	const unsigned node = (unsigned)__builtin_ctz(a->used);
	struct errtext et = {""};
	struct simdisk *disk;

	if (program_run(a, "raftsnap verify %s", file) != 0)
		admin_fail(a, "a backup is not valid: %s", program_errors());
	if (!restore_file(a, file, NODE_BIT(node)))
		return;
	disk = simdisk_new(0, 0);
	FOR_EACH_GROUP (g, a) {
		if ((only != 0 && g != only) || a->group[g].is_doomed)
			continue;
		directory_import(disk, node_directory("new", a->node[node].id,
					   a->group[g].number));
		if (!replica_is_complete(
			a, g, admin_server(a, g, node), disk, begun_ns, &et))
			admin_fail(a,
			    "the backup of group %" PRIu32 " is incomplete: %s",
			    g, et.text);
	}
	simdisk_free(disk);
	mark(MARK_ADMIN_BACKUP_VERIFIED);
}

static bool
try_backup(struct admin *a)
{
	const uint64_t begun_ns = a->world.now;

	/* A group that has not been noted yet could be in the backup. */
	for (uint32_t g = KEY_GROUP; g < GROUP_ROLES; g++)
		if (a->group[g].number == 0)
			return true;
	if (program_run(
		a, "raftsnap -s %s save backup", program_endpoints(a)) != 0 ||
	    admin_is_over(a))
		return false;
	FOR_EACH_NODE (n, group_nodes(a, STREAM_GROUP))
		if (admin_replica(a, STREAM_GROUP, n)->is_harmed)
			mark(MARK_ADMIN_BACKUP_WITH_DAMAGE);
	a->backup.begun_ns = begun_ns;
	a->backup.ended_ns = a->world.now;
	a->backup.has_drained =
	    groups_plan(a) == NULL || groups_plan(a)->drained_count > 0;
	memcpy(a->backup.group, a->group, sizeof(a->group));
	check_backup(a, "backup", 0, begun_ns);
	return true;
}

void
backups_save(struct admin *a)
{
	if (try_backup(a))
		return;
	/* A crash or a full disk may be the cause.  Damage must not be. */
	harm_calm_down(a);
	task_sleep(a->task, SETTLE_NS);
	FOR_EACH_GROUP (g, a)
		if (a->group[g].is_doomed ||
		    program_raftctl(
			a, "-t 1s -g %s wait ready", a->group[g].name) != 0)
			return;
	if (harm_is_allowed(a, 0) && !try_backup(a))
		admin_fail(a, "no backup, although a replica is intact: %s",
		    program_errors());
}

void
backups_save_offline(struct admin *a)
{
	const unsigned n =
	    node_choose(&a->task->prng, group_nodes(a, STREAM_GROUP));

	mark(MARK_ADMIN_OFFLINE_SAVE);
	node_export(a, n, "data");
	if (program_run(a, "raftsnap -d %s -g %d save offline",
		node_directory("data", a->node[n].id, KEY_GROUP),
		STREAM_GROUP) == 0)
		check_backup(a, "offline", STREAM_GROUP, a->world.now);
}

/* Return true if a server's clock was ahead of what raftsnap's shows now. */
static bool
is_clock_before_backup(const struct admin *a)
{
	const uint64_t age_ms = (a->world.now - a->backup.ended_ns) / SIM_MS;
	const uint64_t own_ms = admin_server(a, KEY_GROUP, 0)->wall_ms;

	FOR_EACH_SLOT (slot, a)
		for (unsigned n = 0; n < a->world.nodes; n++)
			if (admin_slot_server(a, slot, n)->wall_ms >=
			    own_ms + age_ms)
				return true;
	return false;
}

/*
 * Return the offset that the restored stream group must exceed.
 * EXCUSE: "if the clock of raftsnap is behind that of the servers"
 * EXCUSE: "has had several gaps since the backup"
 */
static uint64_t
get_used_offset(const struct admin *a, const struct group *now, bool kind)
{
	const uint64_t used = now->position[kind];

	if (now->number != a->backup.group[STREAM_GROUP].number ||
	    used >= 2 * OFFSET_GAP_MIN)
		return 0;
	/* The first gap has a margin for clocks that differ. */
	return used >= OFFSET_GAP_MIN && is_clock_before_backup(a) ? 0 : used;
}

/* Forget what has happened to the groups since the backup. */
static void
reset_groups(struct admin *a)
{
	for (uint32_t g = KEY_GROUP; g < GROUP_ROLES; g++) {
		const struct group *saved = &a->backup.group[g];
		struct group *now = &a->group[g];
		const struct group old = *now;

		items_release(a->items, g, UINT64_MAX,
		    now->number == saved->number ? a->backup.begun_ns : 0);
		*now = (struct group){.name = saved->name,
		    .slot = processes_get_slot(a, saved->number),
		    .number = saved->number,
		    .removed = saved->removed,
		    .wanted = saved->wanted,
		    .is_doomed = saved->is_doomed,
		    .is_unchecked = saved->is_unchecked,
		    .epoch = now->epoch + 1};
		for (int kind = 0; g == STREAM_GROUP && kind < 2; kind++)
			now->position[kind] = get_used_offset(a, &old, kind);
	}
	items_forget_deletions(a->items);
}

void
backups_restore(struct admin *a)
{
	uint64_t begun_ns;

	if (a->backup.begun_ns == 0)
		return;
	harm_calm_down(a);
	FOR_EACH_NODE (n, a->former)
		node_retire(a, n);
	FOR_EACH_NODE (n, a->wanted)
		node_switch_off(a, n, false);
	task_sleep(a->task, SIM_S); /* until the last responses have arrived */
	begun_ns = a->world.now;
	if (!restore_file(a, "backup", a->wanted))
		return;
	revisions_note_renewal(a, begun_ns);
	FOR_EACH_NODE (n, a->wanted)
		node_empty(a, n);
	reset_groups(a);
	a->cluster++;
	a->is_renewed = true;
	a->size = nodes_count(a->wanted);
	a->learners = 0;
	a->drained = a->backup.has_drained ? a->wanted : 0;
	FOR_EACH_NODE (n, a->wanted) {
		node_import(a, n, "new");
		a->node[n].cluster = a->cluster;
		a->node[n].has_lost_disk = false;
		a->node[n].joins = true;
		node_switch_on(a, n);
	}
	mark(MARK_ADMIN_RESTORED);
	task_sleep(a->task, SETTLE_NS);
	if (!items_read_all(a))
		admin_fail(a, "the restored cluster does not return all items");
}
