/*
 * crash_recover.c - test raftwal recover with a crash at each operation.
 *
 * Before the last step, a directory is unchanged, or a server refuses to start
 * there, or it cannot become leader.  The same command continues after the
 * crash.  All replaced files are in quarantine/.  The recovered server
 * continues the replicated time.
 *
 *	crash_recover [SAMPLES]
 */
#include <inttypes.h>

#include "raftctl/lib/wire/mp.h"
#include "raftwal/file/bytes.h"
#include "raftwal/repair/directory_info.h"
#include "raftwal/repair/recover.h"
#include "raftwal/snapshot/archive.h"
#include "tests/crash/memserver.h"

#define LAST 40
#define LAST_TERM 3
#define TERM 9
#define NOW UINT64_C(1797750000000)
#define SEGMENT1 "wal/0000000000000001.wal"
#define KEPT "quarantine/recover-1/"

static uint64_t states, again;
static struct recover_plan plan;
static const char plan_text[] =
    "{\"format\":1,\"cluster\":\"0101010101010101010101010101010101\"}";
static const struct wal_options options = {
    .segment_size = WAL_SEGMENT_SIZE_MIN, .server_id = 1, .nonce = 77};
static const uint8_t uuid[IDENTITY_ID_LEN] = {9, 9, 9};
static struct archive archive;

static _Noreturn void
fail(size_t at, unsigned variant, const char *why)
{
	fprintf(
	    stderr, "crash_recover: op %zu variant %u: %s\n", at, variant, why);
	exit(1);
}

static size_t
put(uint8_t *buf, struct record r, const void *payload)
{
	r.group = 1;
	if (r.len > 0)
		memcpy(buf + RECORD_HEADER_LEN, payload, r.len);
	record_seal(buf, &r);
	return record_size(r.len);
}

static size_t
put_config(uint8_t *buf)
{
	struct record r = {.kind = RECORD_CONFIG, .index = 1, .term = 1};
	struct mp_buf b;
	size_t len;

	mp_buf_init(&b);
	mp_put_map(&b, 2);
	mp_put_kv_bool(&b, "joint", false);
	mp_put_str(&b, "members");
	mp_put_array(&b, 3);
	for (unsigned i = 1; i <= 3; i++) {
		mp_put_map(&b, 3);
		mp_put_kv_u64(&b, "id", i);
		mp_put_kv_u64(&b, "voter", 1);
		mp_put_kv_str(&b, "address", "x");
	}
	r.len = (uint32_t)b.len;
	len = put(buf, r, b.data);
	mp_buf_release(&b);
	return len;
}

/* Create a server's directory with a log, snapshots and an identity. */
static struct memdisk *
make_directory(uint64_t id)
{
	struct identity who = {.id = id, .format = IDENTITY_FORMAT, .boot = 4};
	struct memdisk *m = mem_new();
	struct disk disk = mem_disk(m);
	struct errtext et = {""};
	uint8_t buf[16384], eight[32] = {2};
	struct disk_file *f;
	struct iovec iov = {buf, 0};
	struct wal *wal;

	m->recording = true;
	if (wal_open(&disk, &options, NULL, NULL, &wal, NULL, &et) != 0)
		fail(0, 0, et.text);
	iov.iov_len = put_config(buf);
	for (uint64_t i = 2; i <= LAST; i++)
		iov.iov_len += put(buf + iov.iov_len,
		    (struct record){.kind = RECORD_NOOP,
			.index = i,
			.term = i < 20 ? 1 : LAST_TERM},
		    "");
	iov.iov_len += put(buf + iov.iov_len,
	    (struct record){.kind = RECORD_STATE, .term = 5, .len = 8}, eight);
	eight[8] = 3;
	iov.iov_len += put(buf + iov.iov_len,
	    (struct record){.kind = RECORD_PEER, .len = 32}, eight);
	if (wal_write(wal, &iov, 1) != 0 || wal_sync(wal) != 0)
		fail(0, 0, "cannot write the log");
	wal_close(wal);
	memset(who.cluster, 1, sizeof(who.cluster));
	memset(who.uuid, 2, sizeof(who.uuid));
	if (mem_mkdir(m, "snap") != 0 || mem_sync_dir(m, ".") != 0 ||
	    mem_open(m, "snap/1-1-9.snap", DISK_WRITE | DISK_CREATE, &f) != 0 ||
	    mem_write(m, f, "old", 3, 0) != 0 || mem_sync(m, f) != 0 ||
	    mem_sync_dir(m, "snap") != 0)
		fail(0, 0, "cannot write a snapshot");
	mem_close(m, f);
	if (archive_open(&archive, &disk, 1, UINT64_MAX) != 0 ||
	    mem_open(m, "snap/1-1-5.snap", DISK_WRITE | DISK_CREATE, &f) != 0 ||
	    mem_sync_dir(m, "snap") != 0 ||
	    archive_take(&archive, "snap/1-1-5.snap", 0) != 0)
		fail(0, 0, "cannot archive a snapshot");
	mem_close(m, f);
	if (identity_write(&disk, &who, &et) != 0)
		fail(0, 0, et.text);
	return m;
}

static bool
same_file(
    struct memdisk *a, const char *pa, const struct memdisk *b, unsigned file)
{
	const struct mem_name *n = mem_find(a, pa);

	return n != NULL && a->file[n->file].size == b->file[file].size &&
	       memcmp(a->file[n->file].data, b->file[file].data,
		   b->file[file].size) == 0;
}

static bool
is_old(const struct identity *id)
{
	return id->cluster[0] == 1 && id->epoch == 0;
}

/* Check the state after a crash, before the command continues. */
static void
check_after_crash(struct memdisk *m, const struct memdisk *before, bool donor,
    size_t at, unsigned v)
{
	struct disk disk = mem_disk(m);
	struct errtext et = {""};
	struct identity id;
	struct facts f;
	const struct group_facts *g;
	unsigned wal =
	    mem_find((struct memdisk *)(uintptr_t)before, SEGMENT1)->file;
	int error;

	if (identity_read(&disk, &id, &et) != 0)
		fail(at, v, et.text);
	if (!donor) {
		if (!same_file(m, SEGMENT1, before, wal) &&
		    !same_file(m, KEPT SEGMENT1, before, wal))
			fail(at, v, "the old log is missing");
		if (!is_old(&id) && !same_file(m, KEPT SEGMENT1, before, wal))
			fail(at, v,
			    "the identity changed before the old log was moved "
			    "to quarantine");
	}
	error = directory_info_read(&disk, &f, &et);
	g = error == 0 ? directory_info_group(&f, 1) : NULL;
	if (!donor && is_old(&id) && g != NULL && g->log.last != LAST &&
	    g->log.last != 0)
		fail(at, v, "the member has a part of its log");
	if (donor && (g == NULL || g->log.last < LAST))
		fail(at, v, "the donor lost entries");
	if (donor && is_old(&id) && g->log.last != LAST)
		fail(at, v, "new members under the old cluster id");
	if (error == 0)
		directory_info_release(&f);
}

/*
 * Count the entries that increase all revisions and other numbers.  Clients
 * then never receive a number again.
 */
static int
count_advance_entries(const struct record *r, void *ctx)
{
	struct mp_cur cur = mp_cur(r->payload, r->len);
	struct mp_span method;
	uint64_t level, value_max, now;
	uint32_t count;
	bool recovered;

	if (r->kind == RECORD_COMMAND && r->index == LAST + 2 &&
	    mp_read_bytes(&cur, &method) == 0 && mp_span_eq(method, "rules") &&
	    mp_read_array(&cur, &count) == 0 && count == 4 &&
	    mp_read_u64(&cur, &level) == 0 && level >= 4 &&
	    mp_read_u64(&cur, &value_max) == 0 &&
	    mp_read_u64(&cur, &now) == 0 && now == NOW &&
	    mp_read_bool(&cur, &recovered) == 0 && recovered)
		++*(unsigned *)ctx;
	return 0;
}

static bool
has_advance_entry(struct disk *disk)
{
	const struct wal_options read_only = {.read_only = true};
	struct errtext et = {""};
	struct wal *wal = NULL;
	unsigned count = 0;

	if (wal_open(disk, &read_only, count_advance_entries, &count, &wal,
		NULL, &et) != 0)
		return false;
	wal_close(wal);
	return count == 1;
}

/* Check the final state. */
static void
check_final_state(struct memdisk *m, const struct memdisk *before, bool donor,
    size_t at, unsigned v)
{
	struct memdisk *old = (struct memdisk *)(uintptr_t)before;
	struct disk disk = mem_disk(m);
	const json_t *member;
	const struct group_facts *g;
	struct errtext et = {""};
	struct identity id;
	struct facts f;

	if (directory_info_read(&disk, &f, &et) != 0)
		fail(at, v, et.text);
	id = f.identity;
	g = directory_info_group(&f, 1);
	if (id.epoch != 1 || id.cluster[0] != 7 || id.former_count != 1 ||
	    f.report.damaged != 0)
		fail(at, v, "wrong identity");
	if (!same_file(
		m, KEPT "identity", before, mem_find(old, "identity")->file))
		fail(at, v, "the old identity is not in quarantine");
	if (!donor) {
		if (f.report.records != 1 || g == NULL || g->log.last != 0 ||
		    id.uuid[0] != 9)
			fail(at, v, "the member is not empty");
		if (!same_file(m, KEPT SEGMENT1, before,
			mem_find(old, SEGMENT1)->file) ||
		    mem_find(m, KEPT "snap/1-1-9.snap") == NULL ||
		    mem_find(m, KEPT "archive/snap/1-1-5.snap") == NULL)
			fail(at, v,
			    "the member's old state is not in quarantine");
		directory_info_release(&f);
		return;
	}
	if (mem_find(m, KEPT "0000000000000001.wal") == NULL)
		fail(at, v, "the end of the log is not in quarantine");
	if (g == NULL || g->log.last != LAST + 2 || g->last_term != TERM ||
	    g->log.term != TERM || g->log.vote != 0 || g->commit != LAST + 2 ||
	    g->config_index != LAST + 1)
		fail(at, v, "the log does not begin the new cluster");
	if (!has_advance_entry(&disk))
		fail(at, v, "the entry that advances the numbers is missing");
	member = json_array_get(json_object_get(g->config, "members"), 0);
	if (json_array_size(json_object_get(g->config, "members")) != 2 ||
	    json_integer_value(json_object_get(member, "voter")) != 1 ||
	    json_integer_value(json_object_get(
		json_array_get(json_object_get(g->config, "members"), 1),
		"voter")) != 0 ||
	    json_integer_value(
		json_array_get(json_object_get(g->config, "removed"), 0)) != 3)
		fail(at, v, "not the members of the plan");
	directory_info_release(&f);
}

static void
continue_recovery(struct memdisk *m, const struct memdisk *before, bool donor,
    size_t at, unsigned v)
{
	struct disk disk = mem_disk(m);
	struct recover_job job;
	struct errtext et = {""};
	size_t ops;

	m->recording = true;
	if (recover_run(&disk, &plan, &options, uuid, NOW, &job, &et) != 0)
		fail(at, v, et.text);
	check_final_state(m, before, donor, at, v);
	ops = m->ops;
	if (recover_run(&disk, &plan, &options, uuid, NOW, &job, &et) != 0 ||
	    !job.done || m->ops != ops)
		fail(at, v, "a repeated recovery changes something");
	again++;
}

static void
test_crashes(bool donor, unsigned samples)
{
	struct memdisk *m = make_directory(donor ? 1 : 2),
		       *before = mem_clone(m);
	struct disk disk = mem_disk(m);
	size_t begin = m->ops;
	struct mem_world world;
	struct recover_job job;
	struct errtext et = {""};

	if (recover_run(&disk, &plan, &options, uuid, NOW, &job, &et) != 0)
		fail(0, 0, et.text);
	check_final_state(m, before, donor, m->ops, 0);
	mem_world_init(&world, m);
	for (;; mem_world_step(&world)) {
		for (unsigned v = 0; world.at >= begin && v <= samples; v++) {
			struct memdisk *c =
			    mem_world_crash(&world, v, v * 256 / samples);

			states++;
			check_after_crash(c, before, donor, world.at, v);
			continue_recovery(c, before, donor, world.at, v);
			mem_free(c);
		}
		if (world.at == m->ops)
			break;
	}
	mem_world_release(&world);
	mem_free(before);
	mem_free(m);
}

/* Check that a plan for another directory is refused and changes nothing. */
static void
assert_refused(
    struct memdisk *m, const struct recover_plan *p, const char *what)
{
	struct disk disk = mem_disk(m);
	struct recover_job job;
	struct errtext et = {""};
	size_t ops = m->ops;

	if (recover_run(&disk, p, &options, uuid, NOW, &job, &et) != -EBADMSG ||
	    et.text[0] == '\0' || m->ops != ops)
		fail(0, 0, what);
}

static void
test_refusals(void)
{
	struct memdisk *donor = make_directory(1), *member = make_directory(2),
		       *third = make_directory(3);
	struct recover_plan p = plan;

	p.donor_last_term--;
	assert_refused(donor, &p, "another term at the end of the log");
	p = plan;
	p.donor_last--;
	assert_refused(donor, &p, "another end of the log");
	p = plan;
	p.donor_uuid[3]++;
	assert_refused(donor, &p, "another directory");
	p = plan;
	p.term = 5;
	assert_refused(donor, &p, "a term that is in use");
	p = plan;
	p.cluster[3]++;
	assert_refused(donor, &p, "another cluster");
	assert_refused(member, &p, "another cluster, of a member");
	assert_refused(third, &plan, "a server that is not in the plan");
	mem_free(donor);
	mem_free(member);
	mem_free(third);
}

/* Write a batch of entries, with a vote if votes is true. */
static void
write_entries(
    struct wal *wal, uint64_t from, uint64_t to, uint64_t term, bool votes)
{
	uint8_t buf[16384], vote[8] = {2};
	struct iovec iov = {buf, 0};

	if (from == 1) {
		iov.iov_len = put_config(buf);
		from++;
	}
	for (uint64_t i = from; i <= to; i++)
		iov.iov_len += put(buf + iov.iov_len,
		    (struct record){
			.kind = RECORD_NOOP, .index = i, .term = term},
		    "");
	if (votes)
		iov.iov_len += put(buf + iov.iov_len,
		    (struct record){
			.kind = RECORD_STATE, .term = term, .len = 8},
		    vote);
	if (wal_write(wal, &iov, 1) != 0 || wal_sync(wal) != 0)
		fail(0, 0, "cannot write the log");
}

/*
 * Test a donor whose log lacks entries in the middle, and the last vote.  The
 * new cluster starts with the entries before them and a complete log.  The term
 * in the plan is not higher than the lost one.
 */
static void
test_damaged_donor(void)
{
	struct memdisk *m = mem_new();
	struct disk disk = mem_disk(m);
	struct identity who = {.id = 1, .format = IDENTITY_FORMAT, .boot = 4};
	struct recover_plan p = plan;
	const struct group_facts *g;
	struct recover_job job;
	struct errtext et = {""};
	struct mem_file *file;
	struct wal *wal;
	struct facts f;

	if (wal_open(&disk, &options, NULL, NULL, &wal, NULL, &et) != 0)
		fail(0, 0, et.text);
	write_entries(wal, 1, 10, 1, true);
	write_entries(wal, 11, 12, 2, true);
	write_entries(wal, 13, 40, 2, false);
	wal_close(wal);
	memset(who.cluster, 1, sizeof(who.cluster));
	memset(who.uuid, 2, sizeof(who.uuid));
	if (identity_write(&disk, &who, &et) != 0)
		fail(0, 0, et.text);
	/* Damage the second batch. */
	file = &m->file[mem_find(m, SEGMENT1)->file];
	memset(file->data + 8192, 0x55, 4096);
	p.donor_last = 10;
	p.donor_last_term = 1;
	p.term = 2;
	if (recover_run(&disk, &p, &options, uuid, NOW, &job, &et) != 0)
		fail(0, 0, et.text);
	/* The log must open.  With a lost vote it would not. */
	if (wal_open(&disk, &options, NULL, NULL, &wal, NULL, &et) != 0)
		fail(0, 0, et.text);
	wal_close(wal);
	if (directory_info_read(&disk, &f, &et) != 0)
		fail(0, 0, et.text);
	g = directory_info_group(&f, 1);
	if (g->log.last != 12 || g->log.damaged || g->commit != 12)
		fail(0, 0, "the donor's log is still damaged");
	directory_info_release(&f);
	mem_free(m);
}

/* An operator undoes the recovery of a member, and then recovers it again. */
static void
test_recovery_after_undo(void)
{
	struct memdisk *m = make_directory(2), *before = make_directory(2);
	struct disk disk = mem_disk(m);
	struct errtext et = {""};
	struct recover_job job;

	if (recover_run(&disk, &plan, &options, uuid, NOW, &job, &et) != 0)
		fail(0, 0, et.text);
	if (mem_rename(m, KEPT SEGMENT1, SEGMENT1) != 0 ||
	    mem_rename(m, KEPT "identity", "identity") != 0)
		fail(0, 0, "cannot undo the recovery");
	if (recover_run(&disk, &plan, &options, uuid, NOW, &job, &et) != 0)
		fail(0, 0, et.text);
	if (!same_file(
		m, KEPT SEGMENT1, before, mem_find(before, SEGMENT1)->file))
		fail(0, 0, "the second recovery deleted the old log");
	mem_free(m);
	mem_free(before);
}

/*
 * A recovery was interrupted before it changed the identity.  In the second
 * attempt, the read operation with this number fails.  Return false if the
 * attempt had fewer read operations.
 */
static bool
continue_with_read_error(unsigned number)
{
	struct memdisk *m = make_directory(2), *before = make_directory(2);
	struct disk disk = mem_disk(m);
	struct errtext et = {""};
	struct recover_job job;
	bool has_failed;

	if (recover_run(&disk, &plan, &options, uuid, NOW, &job, &et) != 0 ||
	    mem_rename(m, KEPT "identity", "identity") != 0 ||
	    disk_replace(&disk, KEPT "moved", "", 0) != 0)
		fail(number, 0, "cannot prepare an interrupted recovery");
	m->fail_read = -EIO;
	m->fail_read_after = number;
	(void)recover_run(&disk, &plan, &options, uuid, NOW, &job, &et);
	has_failed = m->fail_read == 0;
	if (!same_file(
		m, KEPT SEGMENT1, before, mem_find(before, SEGMENT1)->file))
		fail(number, 0, "the new log replaced the log in quarantine");
	mem_free(m);
	mem_free(before);
	return has_failed;
}

/* ---- replicated time --------------------------------------------------- */

#define HOUR_MS UINT64_C(3600000)
#define RUN_MS_MAX 10000 /* limit for the replicated time of two short runs */

static int
store_last_entry(const struct record *r, void *ctx)
{
	if (record_is_entry(r->kind))
		*(struct record *)ctx = *r;
	return 0;
}

/*
 * Run a single server whose wall clock is `hours` ahead, and write a key.
 * Return the stamp of this write.
 */
static uint64_t
run_server(struct memdisk *m, uint64_t hours, bool compact)
{
	const struct wal_options read_only = {.read_only = true};
	struct errtext et = {""};
	struct record last = {0};
	struct server s;
	struct wal *wal;

	if (server_open(&s, m, &et) != 0)
		fail(0, 0, et.text);
	s.now_ns += hours * HOUR_MS * 1000000;
	if (!becomes_leader(&s) || !call(&s, "put", "key", "value"))
		fail(0, 0, "the server does not serve");
	if (wal_open(&s.disk, &read_only, store_last_entry, &last, &wal, NULL,
		&et) != 0)
		fail(0, 0, et.text);
	wal_close(wal);
	if (compact && !call(&s, "compact", NULL, NULL))
		fail(0, 0, "no snapshot");
	turn(&s);
	server_close(&s);
	return last.stamp;
}

/* Recover the cluster of a single server.  Return the log's last entry. */
static struct record
recover_server(struct memdisk *m, bool is_log_empty)
{
	struct disk disk = mem_disk(m);
	struct recover_plan p = plan;
	const struct group_facts *g;
	struct errtext et = {""};
	struct recover_job job;
	struct facts f;

	if (directory_info_read(&disk, &f, &et) != 0)
		fail(0, 0, et.text);
	g = directory_info_group(&f, 1);
	if ((g->log.last < g->log.first) != is_log_empty)
		fail(0, 0, "the log before the recovery is not as intended");
	memcpy(p.cluster, f.identity.cluster, sizeof(p.cluster));
	p.has_uuid = false;
	p.donor_last = g->log.last;
	p.donor_last_term = g->last_term;
	p.members = 1;
	p.member[0] = (struct recover_member){.id = 1, .address = "peer:1"};
	directory_info_release(&f);
	if (recover_run(&disk, &p, &options, uuid, NOW, &job, &et) != 0)
		fail(0, 0, et.text);
	return (struct record){.index = job.index + 1, .term = p.term};
}

static void
check_time_continues(uint64_t before, uint64_t after)
{
	if (after < before)
		fail(0, 0, "replicated time goes back after a recovery");
	if (after > before + RUN_MS_MAX)
		fail(0, 0, "replicated time jumps ahead after a recovery");
}

static void
test_time_continues(uint64_t hours_before, uint64_t hours_after, bool compact)
{
	struct memdisk *m = mem_new();
	uint64_t stamp = run_server(m, hours_before, compact);

	(void)recover_server(m, compact);
	check_time_continues(stamp, run_server(m, hours_after, false));
	mem_free(m);
}

/*
 * After a recovery, earlier releases took the next stamp from the wall clock.
 * The time continues from the highest stamp of such a log.
 */
static void
test_time_after_earlier_release(bool is_clock_ahead)
{
	struct memdisk *m = mem_new();
	struct disk disk = mem_disk(m);
	uint64_t stamp = run_server(m, 0, false);
	struct record r = recover_server(m, false);
	struct errtext et = {""};
	uint8_t buf[64];
	struct iovec iov = {buf, 0};
	struct wal *wal;

	r.kind = RECORD_NOOP;
	r.index++;
	r.stamp = is_clock_ahead ? stamp + HOUR_MS : stamp - HOUR_MS;
	iov.iov_len = put(buf, r, "");
	if (wal_open(&disk, &options, NULL, NULL, &wal, NULL, &et) != 0 ||
	    wal_write(wal, &iov, 1) != 0 || wal_sync(wal) != 0)
		fail(0, 0, "cannot write the log");
	wal_close(wal);
	check_time_continues(
	    is_clock_ahead ? r.stamp : stamp, run_server(m, 0, false));
	mem_free(m);
}

int
main(int argc, char **argv)
{
	unsigned samples = argc > 1 ? (unsigned)strtoul(argv[1], NULL, 10) : 6;

	memset(plan.cluster, 1, sizeof(plan.cluster));
	memset(plan.new_cluster, 7, sizeof(plan.new_cluster));
	memset(plan.donor_uuid, 2, sizeof(plan.donor_uuid));
	plan.has_uuid = true;
	plan.epoch = 1;
	plan.term = TERM;
	plan.group = 1;
	plan.donor = 1;
	plan.donor_last = LAST;
	plan.donor_last_term = LAST_TERM;
	plan.members = 2;
	plan.member[0] = (struct recover_member){.id = 1, .address = "x"};
	plan.member[1] = (struct recover_member){.id = 2, .address = "y"};
	plan.text = plan_text;
	plan.len = sizeof(plan_text) - 1;
	test_refusals();
	test_damaged_donor();
	test_recovery_after_undo();
	for (int flag = 0; flag < 2; flag++) {
		test_time_continues(0, 1, flag);
		test_time_continues(1, 0, flag);
		test_time_after_earlier_release(flag);
	}
	for (unsigned n = 0; n < 1000 && continue_with_read_error(n); n++)
		;
	test_crashes(true, samples == 0 ? 1 : samples);
	test_crashes(false, samples == 0 ? 1 : samples);
	printf("crash_recover: %" PRIu64 " crash states, %" PRIu64
	       " recoveries continued and completed\n",
	    states, again);
	return 0;
}
