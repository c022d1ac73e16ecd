/*
 * crash_identity.c - test the identity file with a crash at each operation.
 *
 * After a crash the old or the new identity is readable, and after an
 * acknowledgement the new one.  One sync fails, and the next start writes the
 * identity again.
 */
#include <inttypes.h>

#include "raftwal/directory/identity.h"
#include "tests/crash/memdisk.h"

#define UPDATES 12
#define SAMPLES 40
#define FAILS_AT 5 /* the update whose sync fails */

static _Noreturn void
fail(size_t at, const char *why)
{
	fprintf(stderr, "crash_identity: op %zu: %s\n", at, why);
	exit(1);
}

/*
 * Check two failed syncs.  After the first one, the next start can read the new
 * identity, although it may not be on disk.  The other copy must not be
 * overwritten until it is.
 */
static void
test_two_failed_syncs(void)
{
	struct identity id = {.id = 3, .boot = 4, .format = IDENTITY_FORMAT};
	uint8_t before[2 * IDENTITY_BLOCK_LEN];
	struct memdisk *m = mem_new();
	struct disk disk = mem_disk(m);
	const struct mem_file *f;
	unsigned changed = 0;

	if (identity_write(&disk, &id, NULL) != 0)
		fail(0, "cannot write");
	f = &m->file[mem_find(m, "identity")->file];
	memcpy(before, f->data, sizeof(before));
	for (id.boot = 5; id.boot <= 6; id.boot++) {
		/* Let the sync of the new identity fail, and then the next
		 * sync. */
		m->fail_sync = -EIO;
		m->fail_sync_after = id.boot == 5;
		if (identity_write(&disk, &id, NULL) != -EIO)
			fail(id.boot, "a failed sync is not reported");
	}
	for (int i = 0; i < 2; i++)
		changed += memcmp(before + i * IDENTITY_BLOCK_LEN,
			       f->data + i * IDENTITY_BLOCK_LEN,
			       IDENTITY_BLOCK_LEN) != 0;
	if (changed != 1)
		fail(changed, "wrong number of changed copies");
	mem_free(m);
}

/* Replace a small file when a temporary file remains from a crash. */
static void
test_replace_with_old_temporary_file(void)
{
	struct memdisk *m = mem_new(), *before;
	struct disk disk = mem_disk(m);
	struct mem_world world;
	struct disk_file *f;

	if (disk_replace(&disk, "note", "old", 3) != 0 ||
	    mem_open(m, "note.tmp", DISK_WRITE | DISK_CREATE, &f) != 0 ||
	    mem_write(m, f, "bad", 3, 0) != 0)
		fail(0, "cannot write");
	mem_close(m, f);
	before = mem_clone(m);
	m->recording = true;
	if (disk_replace(&disk, "note", "new", 3) != 0)
		fail(0, "cannot replace");
	mem_world_init(&world, m);
	mem_free(world.durable);
	world.durable = before;
	before->files = m->files;
	while (world.at < m->ops) {
		mem_world_step(&world);
		for (unsigned v = 0; v <= SAMPLES; v++) {
			struct memdisk *crash = mem_world_crash(&world, v, 128);
			const struct mem_name *n = mem_find(crash, "note");

			if (n == NULL ||
			    (memcmp(crash->file[n->file].data, "old", 3) != 0 &&
				memcmp(crash->file[n->file].data, "new", 3) !=
				    0))
				fail(world.at, "neither the old nor the new");
			mem_free(crash);
		}
	}
	mem_world_release(&world);
	mem_free(m);
}

int
main(void)
{
	struct memdisk *m = mem_new();
	struct disk disk = mem_disk(m);
	struct identity id = {.id = 3, .format = IDENTITY_FORMAT};
	struct errtext et = {""};
	struct mem_world world;
	size_t acked_at[UPDATES + 1] = {0};
	uint64_t states = 0, acked = 0;

	m->recording = true;
	for (id.boot = 1; id.boot <= UPDATES; id.boot++) {
		if (identity_write(&disk, &id, &et) != 0)
			fail(m->ops, et.text);
		acked_at[id.boot] = m->ops;
		/* The last sync must belong to the new identity. */
		if (id.boot == FAILS_AT && m->op[m->ops - 1].kind != MEM_SYNC)
			fail(m->ops, "the new identity is not synced");
		if (id.boot == FAILS_AT)
			m->op[m->ops - 1].kind = MEM_SYNC_FAILED;
	}
	mem_world_init(&world, m);
	for (;;) {
		while (acked < UPDATES && acked_at[acked + 1] <= world.at)
			acked++;
		for (unsigned v = 0; v <= SAMPLES; v++) {
			struct memdisk *crash =
			    mem_world_crash(&world, v, v * 256 / SAMPLES);
			struct disk after = mem_disk(crash);
			int error = identity_read(&after, &id, &et);

			states++;
			if (error == -ENOENT && acked == 0) {
				mem_free(crash);
				continue;
			}
			if (error != 0)
				fail(world.at, et.text);
			if (id.boot + (acked == FAILS_AT) < acked ||
			    id.boot > acked + 1)
				fail(world.at, "not the last identity");
			/* The identity can be written again. */
			id.boot += 100;
			if (identity_write(&after, &id, &et) != 0 ||
			    identity_read(&after, &id, &et) != 0 ||
			    id.boot < 100)
				fail(world.at,
				    "cannot write the identity again");
			mem_free(crash);
		}
		if (world.at == m->ops)
			break;
		mem_world_step(&world);
	}
	test_two_failed_syncs();
	test_replace_with_old_temporary_file();
	printf("crash_identity: %" PRIu64 " crash states, all recovered\n",
	    states);
	mem_world_release(&world);
	mem_free(m);
	return 0;
}
