/*
 * flip_all.c - test the directory of a server with one flipped bit.
 *
 * The bit is in the log, the snapshot or the identity.  The checks of these
 * files detect the flip if the byte is in use.  A server that starts there
 * never applies wrong data: it returns the same records, refuses to start, or
 * remains a follower.
 *
 *	flip_all [STRIDE [BITS]]	test every STRIDEth byte of the log and
 *					the identity; default 5, or 19 under a
 *					sanitizer; BITS 8: flip each bit of a
 *					byte of the log, default one; always
 *					test all bits of the snapshot
 *	flip_all --golden DIR	only write the directory; this created
 *				tests/unit/storage/golden
 */
#include <inttypes.h>

#include "raftd/fsm/kv/kv.h"
#include "raftwal/snapshot/snapshot.h"
#include "tests/crash/memserver.h"

#define KEYS 6
#define INDEX_MAX 64
#define SEGMENT1 "wal/0000000000000001.wal"

static struct memdisk *pristine;
static struct fsm_digest digests[INDEX_MAX]; /* by applied index */
static bool digest_known[INDEX_MAX];
static struct mp_buf records; /* expected response to `list` */
static uint64_t tried, refused, followed, served, unnoticed;

static _Noreturn void
fail(const char *what, uint64_t at, unsigned bit, const char *why)
{
	fprintf(stderr, "flip_all: %s byte %" PRIu64 " bit %u: %s\n", what, at,
	    bit, why);
	exit(1);
}

static void
store_digest(struct server *s)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	inspect(s, &st, &digest, &applied);
	if (applied >= INDEX_MAX)
		fail("-", 0, 0, "more entries than were written");
	digests[applied] = digest;
	digest_known[applied] = true;
}

static void
write_server(void)
{
	struct server s;
	struct errtext et = {""};
	struct fsm *nothing = kv_ops.new(1);
	char key[16], value[64];

	digests[0] = kv_ops.digest(nothing);
	digest_known[0] = true;
	kv_ops.free(nothing);
	pristine = mem_new();
	if (server_open(&s, pristine, &et) != 0)
		fail("open", 0, 0, et.text);
	store_digest(&s);
	if (!becomes_leader(&s))
		fail("-", 0, 0, "no leader");
	store_digest(&s);
	for (int i = 0; i < KEYS; i++) {
		(void)snprintf(key, sizeof(key), "key%d", i);
		(void)snprintf(value, sizeof(value), "value %d of %d", i, i);
		if (!call(&s, "put", key, value))
			fail("put", 0, 0, "failed");
		store_digest(&s);
		if (i == KEYS / 2 && !call(&s, "compact", NULL, NULL))
			fail("compact", 0, 0, "failed");
	}
	for (int i = 0; i < 5; i++)
		turn(&s);
	if (!call(&s, "list", "", NULL))
		fail("list", 0, 0, "failed");
	mp_buf_init(&records);
	mp_put_raw(&records, s.reply.data, s.reply.len);
	server_close(&s);
}

/* ---- one flip ---------------------------------------------------------- */

static int
count_problem(const struct wal_problem *p, void *ctx)
{
	(void)p;
	++*(uint64_t *)ctx;
	return 0;
}

/* Return true if the check of this file reports a problem. */
static bool
detects_damage(struct memdisk *m, const char *path)
{
	struct disk disk = mem_disk(m);
	struct errtext et = {""};
	struct wal_report report;
	uint64_t problems = 0;

	if (strncmp(path, "snap/", 5) == 0)
		return snap_load(&disk, path, NULL, NULL, NULL, NULL, &et) < 0;
	return wal_check(&disk, count_problem, &problems, &report, &et) < 0 ||
	       problems > 0;
}

static void
start_and_compare(
    struct memdisk *m, const char *path, uint64_t at, unsigned bit)
{
	struct server s;
	struct fsm_digest digest;
	struct raft_status st;
	struct errtext et = {""};
	uint64_t applied;

	if (server_open(&s, m, &et) != 0) {
		if (et.text[0] == '\0')
			fail(
			    path, at, bit, "refused to start without a reason");
		refused++;
		mp_buf_release(&s.reply);
		return;
	}
	inspect(&s, &st, &digest, &applied);
	if (applied >= INDEX_MAX || !digest_known[applied] ||
	    digest.hi != digests[applied].hi ||
	    digest.lo != digests[applied].lo)
		fail(path, at, bit, "the applied state is wrong");
	if (!becomes_leader(&s)) {
		inspect(&s, &st, &digest, &applied);
		if (!st.damaged)
			fail(path, at, bit,
			    "does not lead and reports no damage");
		followed++;
	} else {
		if (!call(&s, "list", "", NULL) || s.reply.len != records.len ||
		    memcmp(s.reply.data, records.data, records.len) != 0)
			fail(path, at, bit, "serves wrong records");
		served++;
	}
	server_close(&s);
}

/*
 * Flip bits in the bytes [0, end) of a file.  Bytes from `used_len` on are
 * unused.
 */
static void
test_flips(const char *path, uint64_t end, uint64_t used_len, uint64_t stride,
    unsigned bits)
{
	uint64_t before = tried;
	unsigned file = mem_find(pristine, path)->file;

	for (uint64_t at = 0; at < end; at += stride) {
		for (unsigned b = 0; b < bits; b++) {
			unsigned bit = bits == 8 ? b : at / stride % 8;
			struct memdisk *m = mem_clone(pristine);

			m->file[file].data[at] ^= (uint8_t)(1u << bit);
			tried++;
			if (strcmp(path, "identity") != 0 &&
			    !detects_damage(m, path)) {
				if (at < used_len)
					fail(path, at, bit,
					    "the damage was not detected");
				unnoticed++;
			}
			start_and_compare(m, path, at, bit);
			mem_free(m);
		}
	}
	printf("flip_all: %s: %" PRIu64 " flips in %" PRIu64 " bytes\n", path,
	    tried - before, end);
}

/* Write the files to a real directory. */
static void
write_golden(const char *dir)
{
	struct disk disk;
	struct errtext et = {""};

	if (disk_real_open(dir, true, false, &disk, &et) < 0)
		fail(dir, 0, 0, et.text);
	(void)disk.ops->mkdir(disk.ctx, "wal");
	(void)disk.ops->mkdir(disk.ctx, "snap");
	for (unsigned i = 0; i < MEM_FILES_MAX; i++) {
		const struct mem_name *n = &pristine->name[i];
		const struct mem_file *f = &pristine->file[n->file];

		/* The prepared segment contains no data. */
		if (!n->used || n->is_dir ||
		    strcmp(n->path, "wal/0000000000000002.wal") == 0)
			continue;
		if (disk_replace(&disk, n->path, f->data, f->size) < 0)
			fail(n->path, 0, 0, "cannot be written");
	}
	disk_real_close(&disk);
}

int
main(int argc, char **argv)
{
	uint64_t stride =
	    argc > 1 ? strtoull(argv[1], NULL, 10) : MEM_CASES(5, 19);
	unsigned bits = argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 1;
	struct snap_file snap[SNAP_FILES_MAX];
	const struct mem_file *log;
	struct disk disk;
	uint64_t end = 0;

	write_server();
	if (argc == 3 && strcmp(argv[1], "--golden") == 0) {
		write_golden(argv[2]);
		return 0;
	}
	disk = mem_disk(pristine);
	log = &pristine->file[mem_find(pristine, SEGMENT1)->file];
	for (uint64_t i = 0; i < log->size; i++)
		if (log->data[i] != 0)
			end = i + 1;
	if (snap_list(&disk, 1, snap, SNAP_FILES_MAX) != 1)
		fail("-", 0, 0, "no snapshot was taken");
	test_flips(SEGMENT1, end + 1024, end, stride == 0 ? 1 : stride,
	    bits == 8 ? 8 : 1);
	end = pristine->file[mem_find(pristine, snap[0].path)->file].size;
	test_flips(snap[0].path, end, end, 1, 8);
	end = pristine->file[mem_find(pristine, "identity")->file].size;
	test_flips("identity", end, 0, stride == 0 ? 1 : stride, 1);
	printf("flip_all: %" PRIu64 " flips: %" PRIu64
	       " refused to start, %" PRIu64 " followed only, %" PRIu64
	       " served the same; %" PRIu64 " in unused space; 0 undetected\n",
	    tried, refused, followed, served, unnoticed);
	mp_buf_release(&records);
	mem_free(pristine);
	return 0;
}
