/*
 * test_disk_pressure.c - which entries a log accepts when the disk is full.
 */
#include <check.h>
#include <stdlib.h>

#include "raftd/host/disk/disk_pressure.h"
#include "raftd/host/log/log.h"
#include "tests/common/suite.h"
#include "tests/crash/memdisk.h"

static struct memdisk *mem;
static struct host *h;

static void
setup(void)
{
	const struct wal_options opt = {.server_id = 1};
	struct errtext et = {""};
	struct disk disk;

	mem = mem_new();
	disk = mem_disk(mem);
	h = calloc(1, sizeof(*h));
	STAILQ_INIT(&h->log.writes.parked);
	h->log.space.is_short = true;
	/* The segments have not grown to this size yet. */
	h->opt.wal_segment_size = WAL_SEGMENT_SIZE_DEFAULT;
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &h->wal, NULL, &et), 0);
}

static void
teardown(void)
{
	wal_close(h->wal);
	mem_free(mem);
	free(h);
}

/*
 * The log accepts entries of clients for a while.  The rest of the space is
 * only for the first entries of new leaders, and is sufficient for several of
 * them.
 */
START_TEST(test_last_space_is_reserved_for_new_leaders)
{
	unsigned leaders = 0;

	h->log.space.room = 256 * 1024;
	ck_assert(host_has_entry_space(h, 3000, false));
	while (host_has_entry_space(h, 40, false))
		h->log.space.room -= 4096;
	/* Each leader also needs space for a vote and other records. */
	for (; host_has_entry_space(h, 40, true) && leaders < 5; leaders++)
		h->log.space.room -= 20480;
	ck_assert_uint_eq(leaders, 5);
	ck_assert_uint_gt(h->log.space.room, 0);
}
END_TEST

START_TEST(test_full_disk_accepts_one_batch_at_a_time)
{
	h->log.space.room = 64 * 1024;
	h->log.writes.writes_out = 1;
	ck_assert(!host_has_entry_space(h, 40, true));
	h->log.space.is_short = false;
	ck_assert(host_has_entry_space(h, 1 << 20, false));
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("disk_pressure");
	TCase *t = tcase_create("strain");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_last_space_is_reserved_for_new_leaders);
	tcase_add_test(t, test_full_disk_accepts_one_batch_at_a_time);
	suite_add_tcase(s, t);
	return run_suite(s);
}
