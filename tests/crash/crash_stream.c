/*
 * crash_stream.c - test a server of a stream group with a crash at each
 * operation.
 *
 * The log contains the only copy of the records.  Segments are filled, replaced
 * by a snapshot, moved to the archive, and deleted after their records were
 * trimmed.  Meanwhile the server restarts several times.  After a crash at any
 * write or sync it starts, has all acknowledged records that were not trimmed,
 * and accepts new ones.  In a second workload, few records stay among many
 * deleted ones, so that the server copies them forward.  It also has large
 * writes, after which segments are only allocated.
 *
 *	crash_stream [STRIDE]
 */
#include <inttypes.h>

#include "raftwal/archive/stream_log.h"
#include "tests/crash/memserver.h"

#define ROUNDS 3
#define RECORDS 60 /* per round; they fill several segments */
#define RECORD_LEN 2900
#define LOOKS 60 /* turns until the server looks for old segments */
#define PROMISES_MAX (ROUNDS * (2 * RECORDS))
#define VARIANTS 4

/* From operation `op` on, the records [first, end) must exist. */
struct promise {
	size_t op;
	uint64_t first, end;
};

static struct promise promise[PROMISES_MAX];
static unsigned promises;
static uint64_t states, records, removed;
static bool copies; /* the second workload is running */

static _Noreturn void
fail(size_t at, const char *why)
{
	fprintf(stderr, "crash_stream: op %zu: %s\n", at, why);
	exit(1);
}

static void
add_promise(const struct memdisk *m, uint64_t first, uint64_t end)
{
	promise[promises++] = (struct promise){m->ops, first, end};
}

static uint64_t
segments(struct memdisk *m, const char *dir)
{
	size_t len = strlen(dir);
	uint64_t n = 0;

	for (unsigned i = 0; i < MEM_FILES_MAX; i++)
		n += m->name[i].used && !m->name[i].is_dir &&
		     strncmp(m->name[i].path, dir, len) == 0;
	return n;
}

static void
open_server(struct server *s, struct memdisk *m, size_t at)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};

	o.streams = true;
	o.cache_bytes_max = 16 << 10; /* read the other records from disk */
	if (copies) {
		o.level_max = FSM_LEVEL_LAST;
		o.snapshot_entries = 25;
	}
	if (server_open_as(s, m, &o, &et) != 0)
		fail(at, et.text);
	/* Report the size of the log, which lets a restarted server copy. */
	if (copies)
		host_set_space(s->host, UINT64_C(1) << 30,
		    (segments(m, "wal/") + segments(m, "archive/wal/")) *
			o.wal_segment_size);
	if (!becomes_leader(s))
		fail(at, "no leader");
}

/* ---- requests ----------------------------------------------------------- */

/* Create the value of record n. */
static void
fill(uint8_t *value, uint64_t n)
{
	for (unsigned i = 0; i < RECORD_LEN; i++)
		value[i] = (uint8_t)(mem_random(&n) | 1);
}

/* Append record n.  Return false after an error or if its offset is not n. */
static bool
append_to(struct server *s, const char *topic, uint64_t n)
{
	uint8_t value[RECORD_LEN];
	uint64_t offset = UINT64_MAX;
	struct mp_cur c;
	struct mp_buf b;
	struct mp_map m;
	struct frame f;
	bool ok;

	fill(value, n);
	mp_buf_init(&b);
	frame_put_request(&b, 7, "append");
	mp_put_array(&b, 2);
	mp_put_str(&b, topic);
	mp_put_array(&b, 1);
	mp_put_bin(&b, value, sizeof(value));
	ok = send_and_wait(s, &b, &f);
	mp_buf_release(&b);
	c = mp_cur_span(f.result);
	return ok && mp_read_mapping(&c, &m) == 0 &&
	       mp_get_u64(&m, "offset", &offset) == 0 && offset == n;
}

static bool
at_offset(
    struct server *s, const char *method, uint64_t offset, struct frame *f)
{
	struct mp_buf b;
	bool ok;

	mp_buf_init(&b);
	frame_put_request(&b, 7, method);
	mp_put_array(&b, 3);
	mp_put_str(&b, "t");
	mp_put_u64(&b, 0);
	mp_put_u64(&b, offset);
	ok = send_and_wait(s, &b, f);
	mp_buf_release(&b);
	return ok;
}

/*
 * Check the records in a response, which must start at offset `from`. Return
 * the offset after the last one.
 */
static uint64_t
check_entries(struct mp_cur *list, uint64_t from, size_t at)
{
	uint8_t want[RECORD_LEN];
	struct mp_span value;
	struct mp_map entry;
	struct mp_cur c;
	uint64_t offset;
	uint32_t n, one;

	if (mp_read_array(list, &n) < 0)
		fail(at, "a response without entries");
	for (; n > 0; n--, from++, records++) {
		if (mp_read_mapping(list, &entry) < 0 ||
		    mp_get_u64(&entry, "offset", &offset) < 0 ||
		    mp_get(&entry, "values", &c) < 0 ||
		    mp_read_array(&c, &one) < 0 || one != 1 ||
		    mp_read_bytes(&c, &value) < 0 || offset != from)
			fail(at, "wrong record");
		fill(want, from);
		if (value.len != sizeof(want) ||
		    memcmp(value.p, want, sizeof(want)) != 0)
			fail(at, "a record has changed");
	}
	return from;
}

/*
 * Read and check all records from an offset on.  Set *end to the offset after
 * the last one.  Return false after an error.
 */
static bool
read_on(struct server *s, uint64_t from, uint64_t *end, size_t at)
{
	uint64_t next;
	struct mp_cur c;
	struct mp_map m;
	struct frame f;

	*end = from + 1;
	while (from < *end) {
		if (!at_offset(s, "stream.read", from, &f))
			return false;
		c = mp_cur_span(f.result);
		if (mp_read_mapping(&c, &m) < 0 ||
		    mp_get_u64(&m, "end", end) < 0 ||
		    mp_get(&m, "entries", &c) < 0)
			fail(at, "no response to a read");
		next = check_entries(&c, from, at);
		if (next == from && from < *end)
			fail(at, "a read found nothing");
		from = next;
	}
	return true;
}

static uint64_t
read_all(struct server *s, uint64_t from, size_t at)
{
	uint64_t end;

	if (!read_on(s, from, &end, at))
		fail(at, "acknowledged records are missing");
	return end;
}

/* ---- workload ----------------------------------------------------------- */

static void
append_some(struct server *s, uint64_t first, uint64_t *end, unsigned count)
{
	struct memdisk *m = s->disk.ctx;

	for (; count > 0; count--) {
		if (!append_to(s, "t", *end))
			fail(m->ops, "a record is refused");
		add_promise(m, first, ++*end);
	}
}

static void
take_snapshot(struct server *s)
{
	struct memdisk *m = s->disk.ctx;

	if (!call(s, "compact", NULL, NULL))
		fail(m->ops, "no snapshot");
	/* The log is truncated after the response.  Old segments are deleted
	 * later. */
	for (int i = 0; i < LOOKS; i++)
		turn(s);
}

static void
run_workload(struct memdisk *m)
{
	uint64_t end = 0, first = 0, before;
	struct server s;
	struct frame f;

	open_server(&s, m, 0);
	for (unsigned round = 0; round < ROUNDS; round++) {
		for (int half = 0; half < 2; half++) {
			append_some(&s, first, &end, RECORDS / 2);
			take_snapshot(&s);
		}
		before = segments(m, "archive/wal/");
		if (before == 0)
			fail(m->ops, "no segment was archived");
		/* From now on some of the records may be deleted, or all of
		 * them. */
		first = round % 2 == 0 ? end - RECORDS / 3 : end;
		add_promise(m, first, end);
		if (!at_offset(&s, "stream.trim", first, &f))
			fail(m->ops, "records cannot be trimmed");
		take_snapshot(&s);
		removed += before - segments(m, "archive/wal/");
		append_some(&s, first, &end, RECORDS / 5);
		server_close(&s);
		open_server(&s, m, m->ops);
		if (read_all(&s, first, m->ops) != end)
			fail(m->ops, "wrong end offset");
	}
	server_close(&s);
}

/* Write records that are deleted at once. */
static void
write_garbage(struct server *s, unsigned count)
{
	struct memdisk *m = s->disk.ctx;

	for (unsigned i = 0; i < count; i++)
		if (!append_to(s, "garbage", i))
			fail(m->ops, "a record is refused");
	if (!call(s, "stream.delete", "garbage", NULL))
		fail(m->ops, "a topic cannot be deleted");
}

/* Write large records until the log allocates a segment. */
static void
make_log_busy(struct server *s)
{
	static const uint8_t value[2 * WAL_BUSY_SYNC_LEN];
	struct memdisk *m = s->disk.ctx;
	const uint64_t before = m->bytes_allocated;
	struct mp_buf b;
	struct frame f;

	for (int i = 0; m->bytes_allocated == before; i++) {
		mp_buf_init(&b);
		frame_put_request(&b, 7, "append");
		mp_put_array(&b, 2);
		mp_put_str(&b, "garbage");
		mp_put_array(&b, 1);
		mp_put_bin(&b, value, sizeof(value));
		if (i == 10 || !send_and_wait(s, &b, &f))
			fail(m->ops, "no segment was allocated");
		mp_buf_release(&b);
	}
	write_garbage(s, 0); /* deletes the topic */
}

/* Keep all records of the topic, although the start of the log is deleted. */
static void
run_copy_workload(struct memdisk *m)
{
	uint64_t end = 0, first = 1;
	struct raft_status st;
	struct server s;

	open_server(&s, m, 0);
	for (unsigned round = 0; round < ROUNDS; round++) {
		for (int i = 0; i < 4; i++) {
			if (i == 1)
				make_log_busy(&s);
			append_some(&s, 0, &end, 2);
			write_garbage(&s, RECORDS / 2);
		}
		take_snapshot(&s);
		raft_status(host_core(s.host, 1), &st);
		if (round > 0 && st.first <= first)
			fail(m->ops, "the oldest records hold the log");
		first = st.first;
		server_close(&s);
		open_server(&s, m, m->ops);
		if (read_all(&s, 0, m->ops) != end)
			fail(m->ops, "wrong end offset");
	}
	server_close(&s);
}

/*
 * Check that the log is complete from the first entry that the Raft core
 * reports.  A follower that lags receives all entries from there on.
 */
static void
check_log(struct server *s, size_t at)
{
	static uint8_t buf[128 * 1024]; /* one entry can copy all records */
	const struct raft *core = host_core(s->host, 1);
	uint64_t index, last, term;
	struct raft_status st;
	struct stream_log *kept;
	size_t len;

	raft_status(core, &st);
	if (stream_log_open(&s->disk, 1, &kept) != 0)
		fail(at, "out of memory");
	for (index = st.first; index <= st.commit; index = last + 1) {
		term = raft_term_at(core, index);
		for (last = index;
		     last < st.commit && raft_term_at(core, last + 1) == term;)
			last++;
		if (stream_log_read(kept, index, last, term, buf, sizeof(buf),
			&len, &last) != 0)
			fail(at, "the log has a gap");
	}
	stream_log_close(kept);
}

/*
 * Check that a server starts after a crash, has the guaranteed records, and
 * accepts another one.
 */
static void
check(struct memdisk *m, size_t at, const struct promise *p)
{
	struct server s;
	uint64_t end;

	open_server(&s, m, at);
	check_log(&s, at);
	end = read_all(&s, p->first, at);
	if (end < p->end)
		fail(at, "the last records are missing");
	if (!append_to(&s, "t", end) || read_all(&s, end, at) != end + 1)
		fail(at, "new records are refused");
	if (copies) {
		take_snapshot(&s); /* finish any copying, and delete segments */
		if (read_all(&s, 0, at) != end + 1)
			fail(at, "records are missing after more copies");
	}
	server_close(&s);
	states++;
}

/*
 * Flip bits in archived records.  Reads must fail, and must not return wrong
 * data.
 */
static void
check_damage(const struct memdisk *m, uint64_t first)
{
	unsigned found = 0, files = 0;

	for (unsigned i = 0; i < MEM_FILES_MAX; i++) {
		const struct mem_name *name = &m->name[i];
		struct memdisk *c;
		struct server s;
		uint64_t end;

		if (!name->used || strncmp(name->path, "archive/wal/", 12) != 0)
			continue;
		c = mem_clone(m);
		for (uint64_t at = 3 * DISK_ALIGN;
		     at < m->file[name->file].size; at += DISK_ALIGN)
			c->file[name->file].data[at + 1000] ^= 16;
		open_server(&s, c, m->ops);
		found += !read_on(&s, first, &end, m->ops);
		server_close(&s);
		mem_free(c);
		files++;
	}
	if (files == 0 || found == 0)
		fail(m->ops, "no damage was found");
}

static void
check_crashes(struct memdisk *m, uint64_t stride)
{
	struct mem_world world;
	unsigned p = 0;

	mem_world_init(&world, m);
	while (world.at < m->ops) {
		struct memdisk *c;

		mem_world_step(&world);
		while (p + 1 < promises && promise[p + 1].op <= world.at)
			p++;
		if (promise[p].op > world.at || world.at % stride != 0)
			continue;
		/* Test one state after each operation.  The share of surviving
		 * changes varies from none to all. */
		c = mem_world_crash(
		    &world, world.at, world.at % (VARIANTS + 1) * 64);
		check(c, world.at, &promise[p]);
		mem_free(c);
	}
	mem_world_release(&world);
}

int
main(int argc, char **argv)
{
	uint64_t stride =
	    argc > 1 ? strtoull(argv[1], NULL, 10) : MEM_CASES(1, 29);
	struct memdisk *m = mem_new();

	m->recording = true;
	run_workload(m);
	if (removed == 0)
		fail(0, "no segment was ever removed");
	check_damage(m, promise[promises - 1].first);
	check_crashes(m, stride);
	mem_free(m);

	copies = true;
	promises = 0;
	m = mem_new();
	m->recording = true;
	run_copy_workload(m);
	check_crashes(m, stride);
	mem_free(m);
	printf("crash_stream: %" PRIu64 " segments removed, %" PRIu64
	       " crash states recovered, %" PRIu64 " records read\n",
	    removed, states, records);
	return 0;
}
