/*
 * crash_repair.c - a server repairs damage that has lost no data.
 *
 * The damage is in an old segment, in the current one, or in the next one.  The
 * server finds it at its start or by a scrub.  One such repair leaves a log
 * without damage, and loses no write.  After a crash at any point of a repair,
 * the next start completes it.
 */
#include <inttypes.h>

#include "raftwal/log/scan.h"
#include "tests/crash/memserver.h"

#define KEYS_MAX 100
#define SEGMENTS 3
#define SAMPLES 2
#define REPAIR_TURNS 20

struct damage {
	const char *name;
	uint64_t flip[2]; /* offsets of changed bytes; 0: none */
	uint64_t size;	  /* new size of the file; 0: unchanged */
	bool has_copy;	  /* the header is damaged, but one copy is valid */
};

static const struct damage damages[] = {
    {"first header", {20}, 0, true},
    {"padding of the header", {1000}, 0, true},
    {"second header", {BLOCK - 20}, 0, true},
    {"both headers", {20, BLOCK - 20}, 0, false},
    {"start of the first batch", {BLOCK + 20}, 0, false},
    {"padding of the first batch", {2 * BLOCK - SECTOR - 20}, 0, false},
    {"foot of the first batch", {2 * BLOCK - 20}, 0, false},
    {"start of the last block", {WAL_SEGMENT_SIZE_MIN - BLOCK + 20}, 0, false},
    {"end of the last block", {WAL_SEGMENT_SIZE_MIN - 20}, 0, false},
    {"last block cut off", {0}, WAL_SEGMENT_SIZE_MIN - BLOCK, false},
};

static struct mp_buf keys; /* expected response to `list` */
static char what[128];	   /* the current case */
static uint64_t cases, states;

static _Noreturn void
fail(const char *why)
{
	fprintf(stderr, "crash_repair: %s: %s\n", what, why);
	exit(1);
}

static void
start(struct server *s, struct memdisk *m)
{
	struct errtext et = {""};

	if (server_open(s, m, &et) != 0)
		fail(et.text);
}

static void
list_keys(struct server *s)
{
	if (!becomes_leader(s) || !call(s, "list", "", NULL))
		fail("the server does not serve");
}

static void
prepare_segment(struct server *s)
{
	for (int i = 0; i < 10 && wal_prepare(host_wal(s->host)) > 0; i++)
		;
}

/* Fill the first segment, begin the second one, and prepare the third one. */
static void
write_keys(struct memdisk *m)
{
	struct server s;
	char key[16];

	start(&s, m);
	list_keys(&s);
	for (int i = 0; wal_last_segment(host_wal(s.host)) < SEGMENTS - 1;
	     i++) {
		(void)snprintf(key, sizeof(key), "key%d", i);
		if (i == KEYS_MAX || !call(&s, "put", key, "value"))
			fail("a put failed");
	}
	list_keys(&s);
	mp_buf_reset(&keys);
	mp_put_raw(&keys, s.reply.data, s.reply.len);
	prepare_segment(&s);
	server_close(&s);
}

/* Damage a segment durably, as a part of the recorded operations. */
static void
damage_segment(struct memdisk *m, uint64_t number, const struct damage *d)
{
	char path[SEGMENT_PATH_LEN];
	uint8_t sector[SECTOR];
	struct disk_file *f;

	segment_path(number, path);
	if (mem_open(m, path, DISK_WRITE, &f) != 0)
		fail("the segment is missing");
	for (int i = 0; i < 2 && d->flip[i] != 0; i++) {
		uint64_t at = d->flip[i] / SECTOR * SECTOR;

		(void)mem_read(m, f, sector, SECTOR, at);
		sector[d->flip[i] - at] ^= 4;
		(void)mem_write(m, f, sector, SECTOR, at);
	}
	if (d->size != 0)
		(void)mem_truncate(m, f, d->size);
	(void)mem_sync(m, f);
	mem_close(m, f);
}

static int
store_damage(const struct wal_problem *p, void *ctx)
{
	struct scrub_result *r = ctx;

	if (wal_is_damage(p) && !r->log_damaged) {
		r->log_damaged = true;
		r->problem = *p;
	}
	return 0;
}

static struct scrub_result
check_log(struct memdisk *m)
{
	struct disk disk = mem_disk(m);
	struct scrub_result r = {0};
	struct errtext et = {""};
	struct wal_report report;

	if (wal_check(&disk, store_damage, &r, &report, &et) != 0)
		fail(et.text);
	return r;
}

/* Let the server finish its repair.  Check the log and the keys, and stop. */
static void
finish_repair(struct server *s, struct memdisk *m)
{
	struct scrub_result r;

	for (int i = 0; i < REPAIR_TURNS; i++)
		turn(s);
	list_keys(s);
	if (s->reply.len != keys.len ||
	    memcmp(s->reply.data, keys.data, keys.len) != 0)
		fail("the keys differ");
	server_close(s);
	r = check_log(m);
	if (r.log_damaged)
		fail(r.problem.detail);
}

static void
test_crashes(struct memdisk *m, size_t begin)
{
	struct mem_world world;
	struct server s;

	mem_world_init(&world, m);
	while (world.at < m->ops) {
		mem_world_step(&world);
		for (unsigned v = 0; world.at >= begin && v <= SAMPLES; v++) {
			struct memdisk *c = mem_world_crash(
			    &world, world.at, v * 256 / SAMPLES);

			start(&s, c);
			finish_repair(&s, c);
			mem_free(c);
			states++;
		}
	}
	mem_world_release(&world);
}

static void
test_repair(uint64_t number, const struct damage *d, bool is_running)
{
	struct memdisk *m = mem_new();
	struct scrub_result r;
	struct server s;
	size_t begin;

	(void)snprintf(what, sizeof(what), "segment %" PRIu64 ", %s, %s",
	    number, d->name, is_running ? "scrub" : "start");
	m->recording = true;
	write_keys(m);
	if (is_running) {
		start(&s, m);
		list_keys(&s);
	}
	damage_segment(m, number, d);
	begin = m->ops;
	if (is_running) {
		r = check_log(m);
		host_scrubbed(s.host, &r);
	} else {
		start(&s, m);
		/* This repair needs neither a leader nor a snapshot. */
		if (d->has_copy && check_log(m).log_damaged)
			fail("the start did not repair the header");
	}
	finish_repair(&s, m);
	if (d->has_copy)
		test_crashes(m, begin);
	mem_free(m);
	cases++;
}

/* A scrub reports an unreadable block as damage, too. */
static void
test_unreadable_next_header(void)
{
	const struct scrub_result r = {
	    .log_damaged = true, .problem.problem = "damaged"};
	struct memdisk *m = mem_new();
	struct server s;
	size_t begin;

	(void)snprintf(what, sizeof(what), "next segment, unreadable header");
	m->recording = true;
	write_keys(m);
	start(&s, m);
	list_keys(&s);
	begin = m->ops;
	m->fail_read = -EIO;
	m->fail_read_after = 1; /* the file can be opened */
	host_scrubbed(s.host, &r);
	finish_repair(&s, m);
	if (m->fail_read != 0)
		fail("the server did not read the header");
	test_crashes(m, begin);
	mem_free(m);
	cases++;
}

int
main(void)
{
	mp_buf_init(&keys);
	for (uint64_t number = 1; number <= SEGMENTS; number++)
		for (size_t i = 0; i < sizeof(damages) / sizeof(*damages);
		     i++) {
			/* At a start, it is unknown what a truncated file has
			 * lost. */
			if (damages[i].size == 0)
				test_repair(number, &damages[i], false);
			test_repair(number, &damages[i], true);
		}
	test_unreadable_next_header();
	printf("crash_repair: %" PRIu64 " cases, %" PRIu64
	       " crash states, all repaired\n",
	    cases, states);
	mp_buf_release(&keys);
	return 0;
}
