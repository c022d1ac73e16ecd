/*
 * compact_wal.c - test raftwal compact with a crash at each operation.
 *
 * The log continues after the snapshot, and keeps the term, the vote, the
 * members and the peers.  If the log does not contain the snapshot's last
 * entry, nothing is deleted.  A copied snapshot is synced before the log is
 * truncated.
 */
#include <inttypes.h>

#include "raftctl/lib/wire/mp.h"
#include "raftwal/file/bytes.h"
#include "raftwal/repair/compact.h"
#include "raftwal/repair/directory_info.h"
#include "tests/crash/memdisk.h"

#define LAST 400
#define AT 350
#define SNAPSHOT "snap/1-3-350.snap"

static uint64_t states;
static const struct wal_options options = {
    .segment_size = WAL_SEGMENT_SIZE_MIN, .server_id = 1, .nonce = 77};

static _Noreturn void
fail(size_t at, const char *why)
{
	fprintf(stderr, "compact_wal: op %zu: %s\n", at, why);
	exit(1);
}

static size_t
put(uint8_t *buf, struct record r, const void *payload)
{
	r.group = 1;
	memcpy(buf + RECORD_HEADER_LEN, payload, r.len);
	record_seal(buf, &r);
	return record_size(r.len);
}

static void
write_one(struct wal *wal, struct record r, const void *payload)
{
	uint8_t buf[2048];
	struct iovec iov = {buf, put(buf, r, payload)};

	if (wal_write(wal, &iov, 1) != 0 || wal_sync(wal) != 0)
		fail(0, "cannot write");
}

static struct memdisk *
make_log(void)
{
	struct memdisk *m = mem_new();
	struct disk disk = mem_disk(m);
	struct errtext et = {""};
	uint8_t payload[1000] = {5};
	struct mp_buf b;
	struct wal *wal;

	m->recording = true;
	if (wal_open(&disk, &options, NULL, NULL, &wal, NULL, &et) != 0)
		fail(0, et.text);
	mp_buf_init(&b);
	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "joint", false);
	mp_put_str(&b, "members");
	mp_put_array(&b, 1);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "id", 1);
	mp_put_kv_u64(&b, "voter", 1);
	mp_put_kv_str(&b, "address", "x");
	write_one(wal,
	    (struct record){.kind = RECORD_CONFIG,
		.index = 1,
		.term = 1,
		.len = (uint32_t)b.len},
	    b.data);
	mp_buf_release(&b);
	write_one(wal,
	    (struct record){.kind = RECORD_STATE, .term = 4, .len = 8},
	    payload);
	write_one(
	    wal, (struct record){.kind = RECORD_PEER, .len = 32}, payload);
	for (uint64_t i = 2; i <= LAST; i++)
		write_one(wal,
		    (struct record){.kind = RECORD_COMMAND,
			.index = i,
			.term = i < 200 ? 1 : 3,
			.len = i % 7 == 0 ? 1000 : 50},
		    payload);
	wal_close(wal);
	return m;
}

/* Create a snapshot like a copy: without a sync. */
static void
copy_snapshot(struct memdisk *m)
{
	static const char content[] = "the state";
	struct disk_file *f;

	if (mem_mkdir(m, "snap") != 0 ||
	    mem_open(m, SNAPSHOT, DISK_WRITE | DISK_CREATE, &f) != 0 ||
	    mem_write(m, f, content, sizeof(content), 0) != 0)
		fail(0, "no snapshot");
	mem_close(m, f);
}

static bool
has_snapshot(struct memdisk *m)
{
	struct disk disk = mem_disk(m);
	uint8_t *data;
	size_t len;
	bool ok;

	if (disk_read_file(&disk, SNAPSHOT, 4096, &data, &len) != 0)
		return false;
	ok = len > 0 && strcmp((const char *)data, "the state") == 0;
	free(data);
	return ok;
}

/* Truncate the log up to a snapshot of this group that ends with this entry. */
static int
compact(struct disk *disk, uint32_t group, uint64_t index, uint64_t term,
    bool write, struct compact_result *result)
{
	const struct compact_snapshot snapshot = {group, index, term, SNAPSHOT};
	struct errtext et = {""};

	return compact_run(disk, &options, &snapshot, write, result, &et);
}

/* Check the log and the other data, and return the index of the first entry. */
static uint64_t
check_log(struct memdisk *m, size_t at)
{
	struct disk disk = mem_disk(m);
	const struct group_facts *g;
	struct errtext et = {""};
	uint64_t first;
	struct facts f;

	if (directory_info_read(&disk, &f, &et) != 0)
		fail(at, et.text);
	g = directory_info_group(&f, 1);
	if (g == NULL || f.report.damaged != 0 || g->log.damaged ||
	    g->log.last != LAST || g->last_term != 3 || g->log.term != 4 ||
	    g->log.vote != 5)
		fail(at, "entries, term or vote are missing");
	if (g->config == NULL || g->config_index != 1 || f.peer_count != 1 ||
	    f.peer[0].id != 5)
		fail(at, "members or peers are missing");
	first = g->log.first;
	if (first != 1 && first != AT + 1)
		fail(at, "the log has a wrong first entry");
	if (first != 1 && !has_snapshot(m))
		fail(at, "the log is truncated, but its snapshot is lost");
	directory_info_release(&f);
	return first;
}

int
main(void)
{
	struct memdisk *m = make_log();
	struct disk disk = mem_disk(m);
	struct compact_result dry, wet;
	struct mem_world world;
	size_t begin;

	copy_snapshot(m);
	if (compact(&disk, 1, AT, 2, true, &wet) != -EBADMSG ||
	    compact(&disk, 1, LAST + 1, 3, true, &wet) != -EBADMSG ||
	    compact(&disk, 2, AT, 3, true, &wet) != -EBADMSG)
		fail(0, "an unknown snapshot was accepted");
	if (check_log(m, m->ops) != 1)
		fail(0, "refused, but the log is truncated");
	begin = m->ops;
	if (compact(&disk, 1, AT, 3, false, &dry) != 0 || m->ops != begin)
		fail(0, "the dry run wrote data");
	if (compact(&disk, 1, AT, 3, true, &wet) != 0)
		fail(0, "the log was not truncated");
	if (wet.segments < 3 || wet.segments != dry.segments ||
	    wet.first != AT + 1 || check_log(m, m->ops) != AT + 1)
		fail(0, "the result differs from the dry run");
	mem_world_init(&world, m);
	for (;; mem_world_step(&world)) {
		for (unsigned v = 0; world.at >= begin && v <= 8; v++) {
			struct memdisk *c = mem_world_crash(&world, v, v * 32);
			struct disk after = mem_disk(c);

			states++;
			(void)check_log(c, world.at);
			if (has_snapshot(c) &&
			    (compact(&after, 1, AT, 3, true, &wet) != 0 ||
				check_log(c, world.at) != AT + 1))
				fail(world.at,
				    "cannot continue after the crash");
			mem_free(c);
		}
		if (world.at == m->ops)
			break;
	}
	printf("compact_wal: %" PRIu64 " segments dropped, %" PRIu64
	       " crash states\n",
	    dry.segments, states);
	mem_world_release(&world);
	mem_free(m);
	return 0;
}
