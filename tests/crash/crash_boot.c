/*
 * crash_boot.c - test starts of a server before and after crashes.
 *
 * First case: a server is killed and restarted, and then its machine loses
 * power.  A kill loses no data.  The next start therefore finds file names that
 * were never synced, and must make them durable before it relies on them.  Here
 * these are the names of a snapshot that was received from the leader just
 * before the kill, and that is not in the log.
 *
 * Second case: a copied directory contains only unsynced data.  Before a server
 * acknowledges a write there, it must sync all of it.
 *
 * Third case: the first start crashes before the server has an identity.  The
 * next start may specify other members.
 */
#include <inttypes.h>

#include "raftwal/repair/directory_info.h"
#include "raftwal/snapshot/snapshot.h"
#include "tests/crash/memserver.h"

#define KEYS 20
#define SAMPLES 8

static uint64_t states;

static _Noreturn void
fail(size_t at, const char *why)
{
	fprintf(stderr, "crash_boot: op %zu: %s\n", at, why);
	exit(1);
}

/* Write some keys, and take a snapshot if compact is true. */
static void
run_workload(struct memdisk *m, int keys, bool compact)
{
	struct server s;
	struct errtext et = {""};
	char key[16];

	if (server_open(&s, m, &et) != 0)
		fail(m->ops, et.text);
	if (!becomes_leader(&s))
		fail(m->ops, "no leader");
	for (int i = 0; i < keys; i++) {
		(void)snprintf(key, sizeof(key), "key%d", i);
		if (!call(&s, "put", key, "value"))
			fail(m->ops, "a put failed");
	}
	if (compact && !call(&s, "compact", NULL, NULL))
		fail(m->ops, "no snapshot");
	turn(&s); /* the log is truncated after the response */
	server_close(&s);
}

/*
 * Copy the snapshot of another disk, as if the server was killed before it
 * synced the directory.  Return the snapshot's index.
 */
static uint64_t
receive_snapshot(struct memdisk *to, struct memdisk *from)
{
	struct snap_file file[SNAP_FILES_MAX];
	struct disk source = mem_disk(from), disk = mem_disk(to);
	const struct disk_ops *ops = disk.ops;
	struct disk_file *f;
	uint8_t *data;
	size_t len;

	if (snap_list(&source, 1, file, SNAP_FILES_MAX) != 1 ||
	    disk_read_file(&source, file[0].path, 1 << 20, &data, &len) < 0 ||
	    ops->mkdir(disk.ctx, "snap") < 0 ||
	    ops->sync_dir(disk.ctx, ".") < 0 ||
	    ops->open(disk.ctx, "snap/it.part", DISK_WRITE | DISK_CREATE, &f) <
		0 ||
	    ops->write(disk.ctx, f, data, len, 0) < 0 ||
	    ops->sync(disk.ctx, f) < 0)
		fail(to->ops, "the snapshot cannot be received");
	ops->close(disk.ctx, f);
	if (ops->rename(disk.ctx, "snap/it.part", file[0].path) < 0)
		fail(to->ops, "the snapshot cannot be named");
	free(data);
	return file[0].index;
}

/*
 * Check that a server starts after a power failure and has applied all entries
 * up to `least`.
 */
static void
check(struct memdisk *m, size_t at, uint64_t least)
{
	struct server s;
	struct fsm_digest digest;
	struct raft_status st;
	struct errtext et = {""};
	uint64_t applied;

	states++;
	if (server_open(&s, m, &et) != 0)
		fail(at, et.text);
	inspect(&s, &st, &digest, &applied);
	if (st.damaged)
		fail(at, "entries at the start of the log are missing");
	if (!becomes_leader(&s))
		fail(at, "no leader");
	inspect(&s, &st, &digest, &applied);
	if (applied < least)
		fail(at, "an acknowledged entry is missing");
	server_close(&s);
}

/* Copy a directory like cp: without a sync. */
static void
copy(struct memdisk *to, const struct memdisk *from)
{
	for (int dirs = 1; dirs >= 0; dirs--)
		for (unsigned i = 0; i < MEM_FILES_MAX; i++) {
			const struct mem_name *n = &from->name[i];
			const struct mem_file *f = &from->file[n->file];
			struct disk_file *out;

			if (!n->used || n->is_dir != (dirs == 1))
				continue;
			if (n->is_dir) {
				(void)mem_mkdir(to, n->path);
				continue;
			}
			if (mem_open(to, n->path, DISK_WRITE | DISK_CREATE,
				&out) != 0 ||
			    mem_write(to, out, f->data, f->size, 0) != 0)
				fail(to->ops, "cannot copy");
			mem_close(to, out);
		}
}

static void
test_copied_directory(void)
{
	struct memdisk *from = mem_new(), *m = mem_new();
	struct mem_world world;

	/* Create a snapshot, followed by a log of several segments. */
	run_workload(from, KEYS, true);
	run_workload(from, 10 * KEYS, false);
	m->recording = true;
	copy(m, from);
	run_workload(m, 1, false);
	mem_world_init(&world, m);
	while (world.at < m->ops)
		mem_world_step(&world);
	for (unsigned v = 0; v <= SAMPLES; v++) {
		struct memdisk *crash =
		    mem_world_crash(&world, v, v * 256 / SAMPLES);

		check(crash, world.at, 11 * KEYS);
		mem_free(crash);
	}
	mem_world_release(&world);
	mem_free(from);
	mem_free(m);
}

/*
 * Start with two members after the first start, with one member, has crashed.
 */
static void
start_with_two_members(struct memdisk *m, size_t at)
{
	struct disk disk = mem_disk(m);
	const struct group_facts *g;
	struct errtext et = {""};
	struct server s;
	struct facts f;

	if (server_open_of(&s, m, 2, &et) != 0)
		fail(at, et.text);
	server_close(&s);
	if (directory_info_read(&disk, &f, &et) != 0)
		fail(at, et.text);
	g = directory_info_group(&f, 1);
	if (g == NULL || g->config_index != 1 || g->log.last != 1 ||
	    json_array_size(json_object_get(g->config, "members")) != 2)
		fail(at, "the members are from the crashed start");
	directory_info_release(&f);
	states++;
}

static void
test_first_start(void)
{
	struct memdisk *m = mem_new();
	struct errtext et = {""};
	struct mem_world world;
	struct server s;

	m->recording = true;
	if (server_open(&s, m, &et) != 0)
		fail(m->ops, et.text);
	server_close(&s);
	mem_world_init(&world, m);
	while (world.at < m->ops) {
		mem_world_step(&world);
		for (unsigned v = 0; v <= SAMPLES; v++) {
			struct memdisk *crash =
			    mem_world_crash(&world, v, v * 256 / SAMPLES);

			if (mem_find(crash, "identity") == NULL)
				start_with_two_members(crash, world.at);
			mem_free(crash);
		}
	}
	mem_world_release(&world);
	mem_free(m);
}

int
main(void)
{
	struct memdisk *leader = mem_new(), *m = mem_new();
	struct mem_world world;
	size_t killed, started;
	uint64_t index, before;

	run_workload(leader, KEYS, true);
	m->recording = true;
	run_workload(m, 1, false);
	before = 3; /* the members, the leader's first entry, the key */
	index = receive_snapshot(m, leader);
	killed = m->ops;
	run_workload(m, 0, false);
	started = m->ops;
	mem_world_init(&world, m);
	while (world.at < m->ops) {
		mem_world_step(&world);
		for (unsigned v = 0; v <= SAMPLES && world.at >= killed; v++) {
			struct memdisk *crash =
			    mem_world_crash(&world, v, v * 256 / SAMPLES);

			check(crash, world.at,
			    world.at == started ? index : before);
			mem_free(crash);
		}
	}
	test_copied_directory();
	test_first_start();
	printf("crash_boot: %" PRIu64 " crash states, all recovered\n", states);
	mem_world_release(&world);
	mem_free(leader);
	mem_free(m);
	return 0;
}
