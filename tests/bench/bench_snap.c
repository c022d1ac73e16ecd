/*
 * bench_snap.c - measure snapshots, and zstd and the disk for comparison.
 *
 *	bench_snap [KEYS [DIR]]
 *
 * The state has KEYS (default: a million) keys of 8 bytes, with values of 256
 * random base64 digits, like encrypted data.  The program creates a temporary
 * directory in DIR (default: the working directory).  It prints a JSON object:
 *
 *	plain_bytes, file_bytes	size of the state before and after compression
 *	mb_s, cpu_mb_s		megabytes of the uncompressed state per second
 *				of real time, and of CPU time
 *	  zstd, unzstd		only the library, with the same blocks
 *	  disk_write, disk_read	write and sync file_bytes; read them from the
 *				page cache, like all reads here
 *	  snapshot		read the state, compress, write and sync it
 *	  verify, load		read and check a snapshot; and load the state
 *	  restore		load a snapshot and write another one
 *	piece_us		time in which raftd reads one piece of the state
 *				and does nothing else: median and maximum
 */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <zstd.h>

#include "raftctl/lib/program/large_pages.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/server/storage/snapshot_thread.h"
#include "raftwal/snapshot/snapshot.h"
#include "tests/common/random.h"

#define VALUE_LEN 256
#define PIECES_MAX 100000
#define PATH "snap/1-1-1.snap"

struct clock {
	uint64_t wall, cpu;
};

static char scratch[512];
static struct disk disk;
static uint64_t plain_len;
static json_t *mb_s, *cpu_mb_s;

static uint64_t
read_clock(clockid_t id)
{
	struct timespec t;

	(void)clock_gettime(id, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static struct clock
read_clocks(void)
{
	return (struct clock){
	    read_clock(CLOCK_MONOTONIC), read_clock(CLOCK_PROCESS_CPUTIME_ID)};
}

static void
add_result(const char *name, struct clock since)
{
	struct clock now = read_clocks();

	json_object_set_new(mb_s, name,
	    json_real(
		(double)plain_len * 1e3 / (double)(now.wall - since.wall)));
	json_object_set_new(cpu_mb_s, name,
	    json_real(
		(double)plain_len * 1e3 / (double)(now.cpu - since.cpu + 1)));
}

static _Noreturn void
die(const char *what, int error)
{
	fprintf(stderr, "bench_snap: %s: %s\n", what, strerror(-error));
	exit(71);
}

/* ---- the state ----------------------------------------------------------- */

static struct fsm *
make_state(uint64_t keys)
{
	static const char digit[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijkl"
				    "mnopqrstuvwxyz0123456789+/";
	struct fsm *f = kv_ops.new(1);
	uint64_t x = 88172645463325252u;
	char key[24];

	for (uint64_t i = 0; f != NULL && i < keys; i++) {
		const struct record_info info = {.create_rev = f->rev + 1,
		    .mod_rev = f->rev + 1,
		    .version = 1,
		    .key_len = 8,
		    .value_len = VALUE_LEN};
		struct record *r = kvstore_record_new(f, &info);

		if (r == NULL)
			die("state", -ENOMEM);
		(void)snprintf(key, sizeof(key), "%08llu",
		    (unsigned long long)(i % 100000000));
		memcpy(record_bytes(r), key, 8);
		for (int k = 0; k < VALUE_LEN; k++) {
			if (k % 10 == 0) {
				(void)random_xor(&x);
			}
			record_bytes(r)[8 + k] =
			    (uint8_t)digit[x >> (6 * (k % 10)) & 63];
		}
		f->rev++;
		if (kvstore_add_record(f, r) < 0)
			die("state", -ENOMEM);
	}
	if (f == NULL)
		die("state", -ENOMEM);
	f->floor = f->rev;
	f->applied = 1;
	return f;
}

struct bytes {
	uint8_t *p;
	size_t len, cap;
};

static int
append_bytes(void *ctx, const void *data, size_t len)
{
	struct bytes *b = ctx;

	if (len > b->cap - b->len) {
		b->cap = 2 * (b->cap + len);
		b->p = realloc(b->p, b->cap);
		if (b->p == NULL)
			return -ENOMEM;
	}
	memcpy(b->p + b->len, data, len);
	b->len += len;
	return 0;
}

/* ---- zstd and the disk -------------------------------------------------- */

static size_t
bench_zstd(const struct bytes *plain)
{
	size_t bound = ZSTD_compressBound(SNAP_BLOCK_LEN), total = 0, n;
	size_t blocks = plain->len / SNAP_BLOCK_LEN + 1;
	uint8_t *out = malloc(bound * blocks), *back = malloc(SNAP_BLOCK_LEN);
	size_t *len = calloc(blocks, sizeof(*len));
	ZSTD_CCtx *c = ZSTD_createCCtx();
	ZSTD_DCtx *d = ZSTD_createDCtx();
	struct clock t;

	if (out == NULL || back == NULL || len == NULL || c == NULL ||
	    d == NULL)
		die("zstd", -ENOMEM);
	t = read_clocks();
	for (size_t i = 0, at = 0; at < plain->len; i++, at += n) {
		n = plain->len - at;
		n = n < SNAP_BLOCK_LEN ? n : SNAP_BLOCK_LEN;
		len[i] = ZSTD_compressCCtx(
		    c, out + i * bound, bound, plain->p + at, n, 1);
		if (ZSTD_isError(len[i]))
			die("zstd", -EINVAL);
		total += len[i];
	}
	add_result("zstd", t);
	t = read_clocks();
	for (size_t i = 0; i < blocks && len[i] > 0; i++) {
		n = ZSTD_decompressDCtx(
		    d, back, SNAP_BLOCK_LEN, out + i * bound, len[i]);
		if (ZSTD_isError(n))
			die("zstd", -EINVAL);
	}
	add_result("unzstd", t);
	(void)ZSTD_freeCCtx(c);
	(void)ZSTD_freeDCtx(d);
	free(out);
	free(back);
	free(len);
	return total;
}

static void
bench_disk(const struct bytes *plain, size_t bytes)
{
	char path[600];
	uint8_t *buf = malloc(SNAP_BLOCK_LEN);
	struct clock t;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/disk", scratch);
	fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0 || buf == NULL)
		die(path, -errno);
	(void)unlink(path);
	t = read_clocks();
	for (size_t at = 0, n; at < bytes; at += n) {
		n = bytes - at < SNAP_BLOCK_LEN ? bytes - at : SNAP_BLOCK_LEN;
		if (write(fd, plain->p + at, n) != (ssize_t)n)
			die("write", -errno);
	}
	if (fdatasync(fd) < 0)
		die("fdatasync", -errno);
	add_result("disk_write", t);
	t = read_clocks();
	for (size_t at = 0; at < bytes; at += SNAP_BLOCK_LEN)
		if (pread(fd, buf, SNAP_BLOCK_LEN, (off_t)at) <= 0)
			die("pread", -errno);
	add_result("disk_read", t);
	close(fd);
	free(buf);
}

/* ---- snapshots ---------------------------------------------------------- */

static int
save_state(void *ctx, struct snap_writer *w)
{
	return kv_ops.save(ctx, snap_write, w);
}

static int
load_state(void *ctx, struct snap_reader *r)
{
	return kv_ops.load(ctx, snap_read, r);
}

static void
save_snapshot(struct fsm *f, uint64_t index)
{
	static const uint8_t config[1] = {0x80};
	struct snap_meta m = {.group = 1,
	    .index = index,
	    .term = 1,
	    .config_index = 1,
	    .config = config,
	    .config_len = sizeof(config)};
	int error = snap_save(&disk, &m, 0, save_state, f, NULL);

	if (error < 0)
		die("snapshot", error);
}

static void
bench_snapshot(struct fsm *f)
{
	struct fsm *other = kv_ops.new(1);
	struct errtext et = {""};
	struct clock t = read_clocks();
	int error;

	save_snapshot(f, 1);
	add_result("snapshot", t);
	t = read_clocks();
	error = snap_load(&disk, PATH, NULL, NULL, NULL, NULL, &et);
	if (error < 0)
		die(et.text, error);
	add_result("verify", t);
	t = read_clocks();
	error = snap_load_once(&disk, PATH, load_state, other, NULL, &et);
	if (error < 0)
		die(et.text, error);
	add_result("load", t);
	save_snapshot(other, 2);
	add_result("restore", t);
	kv_ops.free(other);
	(void)disk.ops->unlink(disk.ctx, PATH);
	(void)disk.ops->unlink(disk.ctx, "snap/1-1-2.snap");
}

static int
compare(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;

	return (x > y) - (x < y);
}

/*
 * Measure each piece.  The first one includes the start of the image, and the
 * last one its end.
 */
static void
bench_pieces(struct fsm *f, json_t *o)
{
	static double us[PIECES_MAX];
	struct mp_buf b;
	unsigned n = 0;
	int more = 1;

	mp_buf_init(&b);
	while (more > 0 && n < PIECES_MAX) {
		uint64_t t = read_clock(CLOCK_MONOTONIC);

		if (n == 0 && kv_ops.image(f) < 0)
			die("image", -ENOMEM);
		mp_buf_reset(&b);
		more = kv_ops.image_read(f, &b, SAVER_PIECE_LEN);
		if (more == 0)
			kv_ops.image_end(f);
		us[n++] = (double)(read_clock(CLOCK_MONOTONIC) - t) / 1e3;
	}
	if (more != 0)
		die("image_read", more < 0 ? more : -E2BIG);
	mp_buf_release(&b);
	qsort(us, n, sizeof(us[0]), compare);
	json_object_set_new(o, "piece_us",
	    json_pack("{s:f,s:f}", "median", us[n / 2], "worst", us[n - 1]));
}

int
main(int argc, char **argv)
{
	uint64_t keys = argc > 1 ? strtoull(argv[1], NULL, 10) : 1000000;
	struct bytes plain = {0};
	struct errtext et = {""};
	struct fsm *f;
	char sub[600];
	size_t packed;
	json_t *o;

	heap_init(argv);
	(void)snprintf(scratch, sizeof(scratch), "%s/bench_snap.XXXXXX",
	    argc > 2 ? argv[2] : ".");
	if (keys == 0 || mkdtemp(scratch) == NULL)
		die(scratch, -errno);
	if (disk_real_open(scratch, false, false, &disk, &et) != 0)
		die(et.text, -EIO);
	mb_s = json_object();
	cpu_mb_s = json_object();
	o = json_pack("{s:s,s:I,s:i,s:o,s:o}", "bench", "snap", "keys",
	    (json_int_t)keys, "value_bytes", VALUE_LEN, "mb_s", mb_s,
	    "cpu_mb_s", cpu_mb_s);
	f = make_state(keys);
	bench_pieces(f, o);
	if (kv_ops.save(f, append_bytes, &plain) < 0)
		die("save", -ENOMEM);
	plain_len = plain.len;
	packed = bench_zstd(&plain);
	json_object_set_new(
	    o, "plain_bytes", json_integer((json_int_t)plain_len));
	json_object_set_new(o, "file_bytes", json_integer((json_int_t)packed));
	bench_disk(&plain, packed);
	free(plain.p);
	bench_snapshot(f);
	(void)json_dumpf(o, stdout, JSON_COMPACT | JSON_REAL_PRECISION(5));
	(void)putchar('\n');
	json_decref(o);
	kv_ops.free(f);
	disk_real_close(&disk);
	(void)snprintf(sub, sizeof(sub), "%s/snap", scratch);
	(void)rmdir(sub);
	return rmdir(scratch) < 0;
}
