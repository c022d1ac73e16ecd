/*
 * damage_wal.c - test a log with damage at any place.
 *
 * A byte is flipped, a sector is zeroed, a block is overwritten, or the file is
 * cut.  Nothing crashes.  The log returns only a prefix of the written entries.
 * If acknowledged entries are missing, it reports this, also after a restart.
 *
 * The same tests use groups that begin after a snapshot.  Damage before that
 * position must not make entries missing.  Another test uses several segments,
 * one of which is missing, empty, or zeroed.
 *
 *	damage_wal [STRIDE]	test every STRIDEth byte; default 5, or 19
 *				under a sanitizer
 */
#include <inttypes.h>

#include "tests/crash/logmodel.h"

#define BATCHES 14
#define LONG_BATCHES 24
#define START_AT 7 /* batches in the snapshot */

static struct model written, history[BATCHES + 1];
static struct memdisk *pristine;
static uint64_t log_end;	     /* used bytes of the first segment */
static uint64_t start[MODEL_GROUPS]; /* last index in the snapshot, or 0 */
static uint64_t start_end;	     /* not needed up to this offset */
static uint64_t tried, refused, refused_before, noticed, healed;
static const struct wal_options options = {
    .segment_size = WAL_SEGMENT_SIZE_MIN, .server_id = 1, .nonce = 77};

static _Noreturn void
fail(const char *what, uint64_t at, const char *why)
{
	fprintf(stderr, "damage_wal: %s at %" PRIu64 ": %s\n", what, at, why);
	exit(1);
}

static uint64_t
used_bytes(void)
{
	uint64_t end = 0;

	/* The first file is the first segment. */
	for (uint64_t i = 0; i < pristine->file[0].size; i++)
		if (pristine->file[0].data[i] != 0)
			end = i + 1;
	return end;
}

static void
snapshot(void)
{
	for (int g = 0; g < MODEL_GROUPS; g++)
		written.group[g].committed = written.group[g].last;
	start_end = used_bytes();
}

/* Write START records: each group begins after its snapshot. */
static void
write_start(struct wal *wal)
{
	uint8_t buf[MODEL_GROUPS * 128];
	struct iovec iov = {buf, 0};

	for (int g = 0; g < MODEL_GROUPS; g++) {
		const struct model_group *w = &written.group[g];
		uint8_t payload[8];
		struct record r = {.group = (uint32_t)g + 1,
		    .kind = RECORD_START,
		    .term = history[START_AT].group[g].log_term + 1,
		    .payload = payload,
		    .len = sizeof(payload)};

		start[g] = w->committed;
		put_le64(buf + iov.iov_len + RECORD_HEADER_LEN, start[g]);
		record_seal(buf + iov.iov_len, &r);
		iov.iov_len += record_size(r.len);
		iov.iov_len += model_record(buf + iov.iov_len, r.group,
		    RECORD_STATE, 0, w->term, 8, w->vote);
	}
	if (wal_write(wal, &iov, 1) != 0 || wal_sync(wal) != 0)
		fail("start", 0, "failed");
}

/* Apply a record.  Add the entries that only the snapshot contains. */
static int
apply_record(const struct record *r, void *ctx)
{
	struct model *m = ctx;
	struct model_group *g = &m->group[r->group - 1];
	uint64_t base = start[r->group - 1];

	if (r->kind == RECORD_START)
		return 0;
	if (record_is_entry(r->kind) && r->index == base + 1 && g->last == 0) {
		memcpy(g->crc, written.group[r->group - 1].crc,
		    base * sizeof(g->crc[0]));
		g->last = base;
	}
	return model_take(r, ctx);
}

static void
write_log(bool with_start)
{
	static uint8_t buf[64 * 1024];
	struct disk disk;
	struct wal *wal;
	struct wal_report report;
	struct errtext et = {""};
	uint64_t rnd = 5;

	memset(history, 0, sizeof(history));
	pristine = mem_new();
	disk = mem_disk(pristine);
	model_reset(&written);
	if (wal_open(&disk, &options, NULL, NULL, &wal, &report, &et) != 0)
		fail("open", 0, et.text);
	/* All batches fit into one segment. */
	for (int n = 0; n < BATCHES - (with_start ? 1 : 0); n++) {
		size_t len = model_batch(&written, buf, sizeof(buf), &rnd, 600);
		struct iovec iov = {buf, len};

		history[n + 1] = written;
		if (wal_write(wal, &iov, 1) != 0 || wal_sync(wal) != 0)
			fail("write", 0, "failed");
		if (with_start && n + 1 == START_AT)
			snapshot();
		if (with_start && n + 1 == START_AT + 3)
			write_start(wal);
	}
	wal_close(wal); /* writes a mark */
	log_end = used_bytes();
}

/* Return true if the entries are a prefix of the group's log at some time. */
static bool
is_earlier_prefix(int group, const struct model_group *f)
{
	for (int n = 0; n <= BATCHES; n++) {
		const struct model_group *h = &history[n].group[group];

		if (f->last <= h->last &&
		    memcmp(f->crc, h->crc, f->last * sizeof(f->crc[0])) == 0)
			return true;
	}
	return false;
}

/*
 * Check that each group is complete or reports damage.  Return true if all
 * groups are complete.
 */
static bool
is_whole(const struct model *found, const struct wal_group *groups,
    size_t count, const char *what, uint64_t at)
{
	bool whole = true;

	for (int g = 0; g < MODEL_GROUPS; g++) {
		const struct model_group *f = &found->group[g];
		const struct model_group *w = &written.group[g];
		bool damaged = false;

		for (size_t i = 0; i < count; i++)
			if (groups[i].group == (uint32_t)g + 1)
				damaged = groups[i].damaged;
		if (!damaged && (f->term != w->term || f->vote != w->vote))
			fail(what, at, "a term or a vote is missing");
		if (f->term != w->term || f->vote != w->vote)
			fail(what, at, "state is wrong in a damaged group");
		if (f->last == w->last &&
		    memcmp(f->crc, w->crc, f->last * sizeof(f->crc[0])) == 0)
			continue;
		whole = false;
		/* If a replacing entry is lost, the replaced entry may appear
		 * again.  Then the group must report damage. */
		if (!damaged)
			fail(what, at,
			    "entries are missing, and no damage is reported");
		if (!is_earlier_prefix(g, f))
			fail(what, at,
			    "the log has entries that were not written");
	}
	return whole;
}

static int
count_problem(const struct wal_problem *p, void *ctx)
{
	(void)p;
	++*(uint64_t *)ctx;
	return 0;
}

static int
count_place(const struct wal_place *p, const struct record *r, void *ctx)
{
	(void)p;
	(void)r;
	++*(uint64_t *)ctx;
	return 0;
}

/*
 * Write the missing entries again, as a leader would send them.  Then the log
 * must be complete.
 */
static void
repair_log(struct wal *wal, const char *what, uint64_t at)
{
	static uint8_t buf[1024];
	const struct wal_group *groups;
	size_t count = wal_groups(wal, &groups);

	for (size_t i = 0; i < count; i++) {
		uint64_t known = groups[i].last_known;
		uint32_t group = groups[i].group;

		if (!groups[i].damaged)
			continue;
		for (uint64_t x = groups[i].last + 1; groups[i].damaged; x++) {
			/* If no index ends the damage, an entry of a later term
			 * does. */
			uint64_t term = x > known ? 1000 : 1;
			struct iovec iov = {
			    buf, model_record(buf, group, RECORD_COMMAND, x,
				     term, 10, 1)};

			if (wal_write(wal, &iov, 1) != 0)
				fail(what, at,
				    "cannot write the missing entries");
			count = wal_groups(wal, &groups);
			if (x < known && !groups[i].damaged)
				fail(what, at, "the damage ended too early");
			if (x > known + 2)
				fail(what, at, "the damage does not end");
		}
		healed++;
	}
	if (wal_sync(wal) != 0)
		fail(what, at, "cannot sync");
}

static void
check_damaged_log(
    struct memdisk *m, const char *what, uint64_t at, bool must_notice)
{
	static struct model found, again;
	struct disk disk = mem_disk(m);
	const struct wal_group *groups;
	struct wal_report report, report2;
	struct errtext et = {""};
	struct wal *wal;
	uint64_t problems = 0, places = 0;
	size_t count;
	bool whole;
	int error;

	tried++;
	if (wal_check(&disk, count_problem, &problems, &report, &et) != 0 ||
	    wal_walk(&disk, count_place, &places, &et) != 0)
		fail(what, at, et.text);
	if (must_notice && problems == 0)
		fail(what, at, "wal_check found no damage");
	noticed += problems > 0;
	model_reset(&found);
	error =
	    wal_open(&disk, &options, apply_record, &found, &wal, &report, &et);
	if (error == -EBADMSG) {
		refused++;
		return;
	}
	if (error != 0)
		fail(what, at, et.text);
	if (must_notice && report.damaged == 0 && report.torn_bytes == 0)
		fail(what, at, "wal_open found no damage");
	count = wal_groups(wal, &groups);
	whole = is_whole(&found, groups, count, what, at);
	for (size_t i = 0; i < count; i++)
		if (at < start_end && groups[i].damaged)
			fail(what, at,
			    "damage is reported for entries in a snapshot");
	wal_close(wal);
	/* The next start must report the same damage. */
	model_reset(&again);
	if (wal_open(&disk, &options, apply_record, &again, &wal, &report2,
		&et) != 0)
		fail(what, at, et.text);
	count = wal_groups(wal, &groups);
	if (is_whole(&again, groups, count, what, at) != whole)
		fail(what, at, "the second start reads a different log");
	repair_log(wal, what, at);
	wal_close(wal);
	if (wal_open(&disk, &options, NULL, NULL, &wal, &report2, &et) != 0)
		fail(what, at, et.text);
	count = wal_groups(wal, &groups);
	for (size_t i = 0; i < count; i++)
		if (groups[i].damaged)
			fail(what, at,
			    "the damage is reported again after a restart");
	wal_close(wal);
}

static void
test_flips(uint64_t stride)
{
	const uint64_t size = pristine->file[0].size;

	for (uint64_t at = 0; at < log_end + 1024 && at < size; at += stride) {
		struct memdisk *m = mem_clone(pristine);

		m->file[0].data[at] ^= (uint8_t)(1 << (at / stride % 8));
		check_damaged_log(m, "flip", at, at < log_end);
		mem_free(m);
	}
}

static void
test_fills(uint64_t unit, int byte, const char *what)
{
	for (uint64_t at = 0; at < log_end; at += unit) {
		struct memdisk *m = mem_clone(pristine);
		uint8_t *p = m->file[0].data + at;
		bool same = true;

		for (uint64_t i = 0; i < unit; i++)
			same = same && p[i] == byte;
		memset(p, byte, unit);
		/* The mark proves that all records before it existed, but not
		 * itself. */
		check_damaged_log(m, what, at,
		    !same && (byte != 0 || at < log_end - DISK_ALIGN));
		mem_free(m);
	}
}

static void
test_truncations(uint64_t stride)
{
	for (uint64_t at = 0; at < pristine->file[0].size; at += stride) {
		struct memdisk *m = mem_clone(pristine);

		m->file[0].size = at;
		check_damaged_log(m, "cut", at, true);
		mem_free(m);
	}
}

static void
count_refused(const char *what)
{
	printf("damage_wal: %s: %" PRIu64 " refused for lost votes\n", what,
	    refused - refused_before);
	refused_before = refused;
}

/* Write several segments and prepare the next one. */
static void
write_long_log(void)
{
	static uint8_t buf[64 * 1024];
	struct disk disk;
	struct wal *wal;
	struct errtext et = {""};
	uint64_t rnd = 5;
	int more = 1;

	pristine = mem_new();
	disk = mem_disk(pristine);
	model_reset(&written);
	if (wal_open(&disk, &options, NULL, NULL, &wal, NULL, &et) != 0)
		fail("open", 0, et.text);
	for (int n = 0; n < LONG_BATCHES; n++) {
		struct iovec iov = {
		    buf, model_batch(&written, buf, sizeof(buf), &rnd, 6000)};

		if (wal_write(wal, &iov, 1) != 0 || wal_sync(wal) != 0)
			fail("write", 0, "failed");
	}
	while (more > 0)
		more = wal_prepare(wal);
	if (more < 0 || wal_last_segment(wal) < 3)
		fail("write", 0, "not long enough");
	wal_close(wal);
}

enum loss { MISSING, EMPTY, ZERO, LOSSES };

/*
 * Damage a whole file.  The log must refuse to open, or report damage, or be
 * complete.
 */
static void
lose_file(const char *path, enum loss loss)
{
	static const char *const what[] = {"missing", "empty", "zero"};
	static struct model found;
	struct memdisk *m = mem_clone(pristine);
	struct mem_name *n = mem_find(m, path);
	struct disk disk = mem_disk(m);
	const struct wal_group *groups;
	struct errtext et = {""};
	struct wal *wal;
	int error;

	if (loss == MISSING)
		n->used = false;
	else if (loss == EMPTY)
		m->file[n->file].size = 0;
	else
		memset(m->file[n->file].data, 0, m->file[n->file].size);
	tried++;
	model_reset(&found);
	error =
	    wal_open(&disk, &options, apply_record, &found, &wal, NULL, &et);
	if (error == 0) {
		size_t count = wal_groups(wal, &groups);

		for (int g = 0; g < MODEL_GROUPS; g++) {
			const struct model_group *f = &found.group[g];
			const struct model_group *w = &written.group[g];
			bool damaged = false;

			for (size_t i = 0; i < count; i++)
				if (groups[i].group == (uint32_t)g + 1)
					damaged = groups[i].damaged;
			if (!damaged &&
			    (f->last != w->last || f->term != w->term ||
				f->vote != w->vote))
				fail(what[loss], strtoull(path + 4, NULL, 16),
				    "the group lost data and reports no "
				    "damage");
		}
		wal_close(wal);
	} else if (error != -EBADMSG) {
		fail(what[loss], strtoull(path + 4, NULL, 16), et.text);
	} else {
		refused++;
	}
	mem_free(m);
}

static void
test_whole_files(void)
{
	write_long_log();
	for (unsigned i = 0; i < MEM_FILES_MAX; i++)
		for (int loss = 0; loss < LOSSES; loss++)
			if (pristine->name[i].used && !pristine->name[i].is_dir)
				lose_file(
				    pristine->name[i].path, (enum loss)loss);
	count_refused("whole files");
	mem_free(pristine);
}

static void
test_all_damage(uint64_t stride)
{
	test_flips(stride);
	count_refused("flips");
	test_fills(MEM_SECTOR, 0, "zeroed sector");
	count_refused("zeroed sector");
	test_fills(MEM_SECTOR, 0xff, "garbled sector");
	count_refused("garbled sector");
	test_fills(DISK_ALIGN, 0, "zeroed block");
	count_refused("zeroed block");
	test_fills(DISK_ALIGN, 0xff, "unreadable block");
	count_refused("unreadable block");
}

int
main(int argc, char **argv)
{
	uint64_t stride =
	    argc > 1 ? strtoull(argv[1], NULL, 10) : MEM_CASES(5, 19);

	stride = stride == 0 ? 1 : stride;
	write_log(false);
	test_all_damage(stride);
	test_truncations(stride * 29);
	count_refused("cuts");
	mem_free(pristine);
	write_log(true);
	test_all_damage(stride);
	mem_free(pristine);
	memset(start, 0, sizeof(start));
	test_whole_files();
	printf("damage_wal: %" PRIu64 " damaged logs: %" PRIu64
	       " detected, %" PRIu64 " refused for lost votes, %" PRIu64
	       " groups repaired\n",
	    tried, noticed, refused, healed);
	return 0;
}
