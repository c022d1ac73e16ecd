/*
 * backups.c - make, check and restore backups.
 */
#include "tests/sim/admin/backups.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/admin/check_replicas.h"
#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/harm.h"
#include "tests/sim/admin/items.h"
#include "tests/sim/admin/members.h"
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
		    ",%u=peer%u:1", n + 1, n + 1);
	directory_remove("new");
	if (program_run(
		a, "raftsnap restore %s new -m %s", file, members + 1) != 0)
		admin_fail(
		    a, "a backup cannot be restored: %s", program_errors());
	return !admin_is_over(a);
}

/* Check that a backup has the items of the groups from `first` on. */
static void
check_backup(
    struct admin *a, const char *file, uint32_t first, uint64_t begun_ns)
{
	struct errtext et = {""};
	struct simdisk *disk;

	if (program_run(a, "raftsnap verify %s", file) != 0)
		admin_fail(a, "a backup is not valid: %s", program_errors());
	if (!restore_file(a, file, NODE_BIT(0)))
		return;
	disk = simdisk_new(0, 0);
	for (uint32_t g = first; g <= STREAM_GROUP; g++) {
		directory_import(disk, node_directory("new", 0, g));
		if (!replica_is_complete(
			a, admin_server(a, g, 0), disk, begun_ns, &et))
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

	if (program_run(a, "raftsnap -s %s save --streams backup",
		program_endpoints(a)) != 0 ||
	    admin_is_over(a))
		return false;
	FOR_EACH_NODE (n, a->wanted_replicas)
		if (a->node[n].replica[STREAM_GROUP].is_harmed)
			mark(MARK_ADMIN_BACKUP_WITH_DAMAGE);
	a->backup_ns = begun_ns;
	check_backup(a, "backup", KEY_GROUP, begun_ns);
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
	if (members_are_ready(a) && harm_is_allowed(a, SIM_SERVERS_MAX) &&
	    !try_backup(a))
		admin_fail(a, "no backup, although a replica is intact: %s",
		    program_errors());
}

void
backups_save_offline(struct admin *a)
{
	const unsigned n = node_choose(&a->task->prng, a->wanted_replicas);

	mark(MARK_ADMIN_OFFLINE_SAVE);
	node_export(a, n, "data");
	if (program_run(a, "raftsnap -d %s -g %d save offline",
		node_directory("data", n, KEY_GROUP), STREAM_GROUP) == 0)
		check_backup(a, "offline", STREAM_GROUP, a->world.now);
}

void
backups_restore(struct admin *a)
{
	uint64_t begun_ns;

	if (a->backup_ns == 0)
		return;
	harm_calm_down(a);
	FOR_EACH_NODE (n, a->wanted)
		node_switch_off(a, n, false);
	task_sleep(a->task, SIM_S); /* until the last responses have arrived */
	begun_ns = a->world.now;
	if (!restore_file(a, "backup", a->wanted))
		return;
	revisions_note_renewal(a, a->backup_ns, begun_ns);
	for (uint32_t g = KEY_GROUP; g <= STREAM_GROUP; g++) {
		items_release(a->items, g, UINT64_MAX, a->backup_ns);
		a->commit[g] = 0;
	}
	items_forget_deletions(a->items);
	a->is_renewed = true;
	a->wanted_replicas = 0;
	FOR_EACH_NODE (n, a->wanted) {
		node_empty(a, n, KEY_GROUP);
		node_empty(a, n, STREAM_GROUP);
		node_import(a, n, "new");
		a->node[n].left_id = 0;
		a->node[n].has_lost_disk = false;
		if (node_has_replica(a, n))
			a->wanted_replicas |= NODE_BIT(n);
		node_switch_on(a, n);
	}
	mark(MARK_ADMIN_RESTORED);
	task_sleep(a->task, SETTLE_NS);
	if (!items_read_all(a))
		admin_fail(a, "the restored cluster does not return all items");
}
