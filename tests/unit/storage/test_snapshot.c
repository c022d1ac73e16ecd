/*
 * test_snapshot.c - snapshots: written data is read back, each changed bit and
 * each truncation is detected, and a crash leaves either the old or the new
 * file.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"
#include "tests/common/suite.h"
#include "tests/crash/memdisk.h"

#define PATH "snap/1-3-77.snap"

static struct memdisk *mem;
static struct disk disk;
static uint8_t state[700000];
static size_t state_len;

static const uint8_t config[] = "a configuration";

static struct snap_meta
make_meta(uint64_t term, uint64_t index)
{
	struct snap_meta m = {.group = 1,
	    .index = index,
	    .term = term,
	    .config_index = 5,
	    .config = config,
	    .config_len = sizeof(config),
	    .rev = 70,
	    .stamp = 1700000000000,
	    .created_ms = 1700000000001};

	memset(m.cluster, 0xc1, sizeof(m.cluster));
	memset(m.digest, 0xd2, sizeof(m.digest));
	return m;
}

static void
setup(void)
{
	uint64_t seed = 7;

	mem = mem_new();
	disk = mem_disk(mem);
	state_len = sizeof(state);
	for (size_t i = 0; i < sizeof(state); i++)
		state[i] = (uint8_t)(mem_random(&seed) % 7);
}

static void
teardown(void)
{
	mem_free(mem);
}

static int
write_state(void *ctx, struct snap_writer *w)
{
	size_t at = 0, step = 1;
	int error = 0;

	(void)ctx;
	while (error == 0 && at < state_len) {
		size_t n = step < state_len - at ? step : state_len - at;

		error = snap_write(w, state + at, n);
		at += n;
		step = step * 3 % 100003 + 1;
	}
	return error;
}

static int
check_state(void *ctx, struct snap_reader *r)
{
	uint8_t *got = malloc(state_len + 1);
	int error = snap_read(r, got, state_len);

	ck_assert_int_eq(snap_reader_meta(r)->config_len, sizeof(config));
	ck_assert_mem_eq(snap_reader_meta(r)->config, config, sizeof(config));
	if (error == 0) {
		ck_assert_mem_eq(got, state, state_len);
		ck_assert_int_eq(snap_read_some(r, got, 1), 0);
		(*(int *)ctx)++;
	}
	free(got);
	return error;
}

static void
save(uint64_t term, uint64_t index, struct snap_sum *sum)
{
	struct snap_meta m = make_meta(term, index);

	ck_assert_int_eq(snap_save(&disk, &m, 0, write_state, NULL, sum), 0);
}

START_TEST(test_saved_state_is_loaded)
{
	struct snap_sum sum, again, peek;
	struct snap_meta m;
	struct errtext et = {""};
	int used = 0;

	save(3, 77, &sum);
	ck_assert_int_eq(
	    snap_load(&disk, PATH, check_state, &used, &m, &again, &et), 0);
	ck_assert_int_eq(used, 1);
	ck_assert_uint_eq(m.index, 77);
	ck_assert_uint_eq(m.rev, 70);
	ck_assert_mem_eq(sum.id, again.id, SNAP_ID_LEN);
	ck_assert_uint_eq(again.plain_len, state_len);
	ck_assert_uint_eq(again.blocks, 3);
	ck_assert_int_eq(snap_peek(&disk, PATH, &m, &peek, &et), 0);
	ck_assert_mem_eq(&peek, &sum, sizeof(sum));
	ck_assert_uint_eq(peek.file_len, mem->file[0].size);
}
END_TEST

START_TEST(test_empty_state_can_be_saved)
{
	int used = 0;
	struct errtext et = {""};

	state_len = 0;
	save(3, 77, NULL);
	ck_assert_int_eq(
	    snap_load(&disk, PATH, check_state, &used, NULL, NULL, &et), 0);
	ck_assert_int_eq(used, 1);
}
END_TEST

START_TEST(test_every_flipped_bit_is_detected)
{
	uint64_t trials = 0, silent = 0;
	struct mem_file *f;
	int used = 0;

	state_len = 900;
	save(3, 77, NULL);
	f = &mem->file[0];
	for (uint64_t at = 0; at < f->size; at++) {
		for (int bit = 0; bit < 8; bit++) {
			f->data[at] ^= (uint8_t)(1 << bit);
			silent += snap_load(&disk, PATH, check_state, &used,
				      NULL, NULL, NULL) == 0;
			f->data[at] ^= (uint8_t)(1 << bit);
			trials++;
		}
	}
	ck_assert_uint_eq(silent, 0);
	ck_assert_int_eq(used, 0);
	ck_assert_uint_gt(trials, 2000);
	ck_assert_int_eq(
	    snap_load(&disk, PATH, check_state, &used, NULL, NULL, NULL), 0);
}
END_TEST

START_TEST(test_every_truncation_and_addition_is_detected)
{
	struct mem_file *f;
	uint64_t size;
	uint8_t more[1] = {0};
	struct disk_file *h;
	int used = 0;

	state_len = 900;
	save(3, 77, NULL);
	f = &mem->file[0];
	size = f->size;
	for (f->size = 0; f->size < size; f->size++)
		ck_assert_int_lt(snap_load(&disk, PATH, check_state, &used,
				     NULL, NULL, NULL),
		    0);
	ck_assert_int_eq(mem_open(mem, PATH, DISK_WRITE, &h), 0);
	ck_assert_int_eq(mem_write(mem, h, more, 1, size), 0);
	mem_close(mem, h);
	ck_assert_int_eq(
	    snap_load(&disk, PATH, check_state, &used, NULL, NULL, NULL),
	    -EBADMSG);
	ck_assert_int_eq(used, 0);
}
END_TEST

/*
 * Each part has its own checksum; only the hash shows that the parts belong
 * together.
 */
START_TEST(test_mixed_parts_of_two_snapshots_are_refused)
{
	struct mem_file *a, *b;
	struct errtext et = {""};
	uint32_t header;
	int used = 0;

	state_len = 900;
	save(3, 77, NULL);
	save(3, 78, NULL);
	a = &mem->file[0];
	b = &mem->file[1];
	ck_assert_uint_eq(a->size, b->size);
	header = get_le32(a->data + 12);
	memcpy(a->data + header, b->data + header, a->size - header);
	ck_assert_int_eq(
	    snap_load(&disk, PATH, check_state, &used, NULL, NULL, &et),
	    -EBADMSG);
	ck_assert_int_eq(used, 0);
}
END_TEST

START_TEST(test_newer_format_is_refused_with_a_reason)
{
	struct errtext et = {""};
	struct mem_file *f;
	size_t len;

	save(3, 77, NULL);
	f = &mem->file[0];
	f->data[8] = SNAP_FORMAT + 1;
	/* A damaged format number must not look like a newer format, because
	 * the server would refuse to start. */
	ck_assert_int_eq(
	    snap_load(&disk, PATH, NULL, NULL, NULL, NULL, &et), -EBADMSG);
	len = get_le32(f->data + 12);
	put_le32(f->data + len - 4, crc32c(0, f->data, len - 4));
	et.text[0] = '\0';
	ck_assert_int_eq(
	    snap_load(&disk, PATH, NULL, NULL, NULL, NULL, &et), -EPROTO);
	ck_assert_ptr_nonnull(strstr(et.text, "newer"));
	put_le32(f->data + 104, 99);
	put_le32(f->data + len - 4, crc32c(0, f->data, len - 4));
	ck_assert_int_eq(
	    snap_load(&disk, PATH, NULL, NULL, NULL, NULL, &et), -EPROTO);
	ck_assert_ptr_nonnull(strstr(et.text, "use version 1.99 or later"));
}
END_TEST

START_TEST(test_list_contains_only_snapshots_newest_first)
{
	struct snap_file f[3];
	struct disk_file *h;

	ck_assert_int_eq(snap_list(&disk, 1, f, 3), 0);
	state_len = 10;
	for (uint64_t i = 1; i <= 5; i++)
		save(3, i * 100, NULL);
	ck_assert_int_eq(
	    mem_open(mem, "snap/1-3-0900.snap", DISK_WRITE | DISK_CREATE, &h),
	    0);
	mem_close(mem, h);
	ck_assert_int_eq(
	    mem_open(mem, "snap/1-3-77.snap.tmp", DISK_WRITE | DISK_CREATE, &h),
	    0);
	mem_close(mem, h);
	ck_assert_int_eq(snap_list(&disk, 1, f, 3), 3);
	ck_assert_uint_eq(f[0].index, 500);
	ck_assert_uint_eq(f[2].index, 300);
	ck_assert_str_eq(f[0].path, "snap/1-3-500.snap");
	ck_assert_int_eq(snap_list(&disk, 2, f, 3), 0);
	ck_assert_int_eq(
	    mem_open(mem, "snap/1-ab.part", DISK_WRITE | DISK_CREATE, &h), 0);
	mem_close(mem, h);
	ck_assert_int_eq(snap_tidy_tmp(&disk), 0);
	ck_assert_int_eq(
	    mem_open(mem, "snap/1-3-77.snap.tmp", DISK_READ, &h), -ENOENT);
	ck_assert_int_eq(mem_open(mem, "snap/1-ab.part", DISK_READ, &h), 0);
	mem_close(mem, h);
	ck_assert_int_eq(snap_tidy_parts(&disk, NULL), 0);
	ck_assert_int_eq(
	    mem_open(mem, "snap/1-ab.part", DISK_READ, &h), -ENOENT);
	ck_assert_int_eq(snap_list(&disk, 1, f, 3), 3);
}
END_TEST

/*
 * If the disk becomes full at any point, the old file remains and no temporary
 * file is left.
 */
START_TEST(test_full_disk_keeps_the_old_snapshot)
{
	struct snap_meta m = make_meta(3, 99);
	struct snap_file f[8];
	struct disk_file *h;

	save(3, 77, NULL);
	for (uint64_t room = 0; room < 2000; room += 97) {
		mem->space_left = room;
		ck_assert_int_eq(
		    snap_save(&disk, &m, 0, write_state, NULL, NULL), -ENOSPC);
		ck_assert_int_eq(snap_list(&disk, 1, f, 8), 1);
		ck_assert_int_eq(
		    mem_open(mem, "snap/1-3-99.snap.tmp", DISK_READ, &h),
		    -ENOENT);
	}
	mem->space_left = UINT64_MAX;
	mem->fail_sync = -EIO;
	ck_assert_int_eq(
	    snap_save(&disk, &m, 0, write_state, NULL, NULL), -EIO);
	ck_assert_int_eq(snap_list(&disk, 1, f, 8), 1);
	ck_assert_int_eq(snap_save(&disk, &m, 0, write_state, NULL, NULL), 0);
	ck_assert_int_eq(snap_list(&disk, 1, f, 8), 2);
}
END_TEST

static int
fill_noise(void *ctx, struct snap_writer *w)
{
	uint64_t seed = 3, block[4096];
	int error = 0;

	(void)ctx;
	for (int i = 0; i < 256 && error == 0; i++) {
		for (size_t k = 0; k < sizeof(block) / sizeof(block[0]); k++)
			block[k] = mem_random(&seed);
		error = snap_write(w, block, sizeof(block));
	}
	return error;
}

/* A log on the same disk must wait during each sync of this file. */
START_TEST(test_a_large_file_is_synced_in_parts)
{
	struct snap_meta m = make_meta(3, 99);
	struct snap_sum sum;

	mem->recording = true;
	ck_assert_int_eq(snap_save(&disk, &m, 0, fill_noise, NULL, &sum), 0);
	ck_assert_uint_gt(sum.file_len, 7 * DISK_PART_LEN);
	ck_assert_uint_lt(
	    mem_unsynced_max(mem), DISK_PART_LEN + 2 * SNAP_BLOCK_LEN);
}
END_TEST

/*
 * After a crash at any moment, each listed file is complete and the first one
 * exists.  The second one exists if the call had returned.
 */
START_TEST(test_crash_leaves_only_complete_snapshots)
{
	struct mem_world world;
	unsigned states = 0;

	state_len = 5000;
	mem->recording = true;
	save(3, 77, NULL);
	size_t first_done = mem->ops;
	save(4, 99, NULL);
	mem_world_init(&world, mem);
	for (;;) {
		for (unsigned v = 0; v < 6; v++) {
			struct memdisk *m = mem_world_crash(
			    &world, world.at * 31 + v, v * 256 / 5);
			struct disk d = mem_disk(m);
			struct snap_file f[8];
			int n = snap_list(&d, 1, f, 8);

			ck_assert_int_ge(n, 0);
			for (int i = 0; i < n; i++)
				ck_assert_int_eq(snap_load(&d, f[i].path, NULL,
						     NULL, NULL, NULL, NULL),
				    0);
			ck_assert_int_ge(n, world.at >= first_done);
			if (world.at == mem->ops)
				ck_assert_int_eq(n, 2);
			mem_free(m);
			states++;
		}
		if (world.at == mem->ops)
			break;
		mem_world_step(&world);
	}
	mem_world_release(&world);
	ck_assert_uint_gt(states, 60);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("snap");
	TCase *t = tcase_create("snap");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_saved_state_is_loaded);
	tcase_add_test(t, test_empty_state_can_be_saved);
	tcase_add_test(t, test_every_flipped_bit_is_detected);
	tcase_add_test(t, test_every_truncation_and_addition_is_detected);
	tcase_add_test(t, test_mixed_parts_of_two_snapshots_are_refused);
	tcase_add_test(t, test_newer_format_is_refused_with_a_reason);
	tcase_add_test(t, test_list_contains_only_snapshots_newest_first);
	tcase_add_test(t, test_full_disk_keeps_the_old_snapshot);
	tcase_add_test(t, test_a_large_file_is_synced_in_parts);
	tcase_add_test(t, test_crash_leaves_only_complete_snapshots);
	tcase_set_timeout(t, 120);
	suite_add_tcase(s, t);
	return run_suite(s);
}
