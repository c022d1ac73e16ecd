/*
 * test_identity.c - the two copies of the identity: after a crash or damage,
 * one of them remains valid.
 */
#include <check.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftwal/directory/identity.h"
#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"
#include "tests/common/suite.h"

static char dir[64];
static struct disk disk;
static struct identity sample;

static void
setup(void)
{
	struct errtext et;

	strcpy(dir, "/tmp/test_identity.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	ck_assert_int_eq(disk_real_open(dir, false, false, &disk, &et), 0);
	for (int i = 0; i < IDENTITY_ID_LEN; i++) {
		sample.cluster[i] = (uint8_t)(0xc0 + i);
		sample.uuid[i] = (uint8_t)(0x40 + i);
	}
	sample.id = 3;
	sample.boot = 1;
	sample.format = IDENTITY_FORMAT;
}

static void
teardown(void)
{
	(void)disk.ops->unlink(disk.ctx, "identity");
	disk_real_close(&disk);
	(void)rmdir(dir);
}

static void
write_identity(uint64_t boot)
{
	struct errtext et = {""};

	sample.boot = boot;
	ck_assert_msg(identity_write(&disk, &sample, &et) == 0, "%s", et.text);
}

/* Return the boot counter of the valid copy, or an error. */
static int64_t
boot_read(void)
{
	struct identity id = {.boot = 99};
	struct errtext et = {""};
	int error = identity_read(&disk, &id, &et);

	if (error < 0) {
		ck_assert_uint_eq(id.boot, 99);
		ck_assert_str_ne(et.text, "");
		return error;
	}
	ck_assert_mem_eq(id.cluster, sample.cluster, IDENTITY_ID_LEN);
	ck_assert_mem_eq(id.uuid, sample.uuid, IDENTITY_ID_LEN);
	ck_assert_uint_eq(id.id, sample.id);
	ck_assert_uint_eq(id.format, IDENTITY_FORMAT);
	return (int64_t)id.boot;
}

static uint64_t
boots_missed(void)
{
	struct identity id = {.boots_missed = 99};
	struct errtext et;

	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	return id.boots_missed;
}

static void
flip_bits(uint64_t offset, uint8_t mask)
{
	struct disk_file *f;
	uint8_t b;

	ck_assert_int_eq(
	    disk.ops->open(disk.ctx, "identity", DISK_WRITE, &f), 0);
	ck_assert_int_eq(disk.ops->read(disk.ctx, f, &b, 1, offset), 1);
	b ^= mask;
	ck_assert_int_eq(disk.ops->write(disk.ctx, f, &b, 1, offset), 0);
	disk.ops->close(disk.ctx, f);
}

START_TEST(test_new_directory_has_no_identity)
{
	ck_assert_int_eq(boot_read(), -ENOENT);
}
END_TEST

START_TEST(test_written_identity_reads_back)
{
	for (uint64_t boot = 1; boot < 6; boot++) {
		write_identity(boot);
		ck_assert_int_eq(boot_read(), (int64_t)boot);
	}
}
END_TEST

START_TEST(test_update_overwrites_the_older_copy)
{
	uint8_t *before, *after;
	size_t len;
	int changed = 0;

	for (uint64_t boot = 1; boot < 5; boot++) {
		write_identity(boot);
		ck_assert_int_eq(disk_read_file(&disk, "identity",
				     2 * IDENTITY_BLOCK_LEN, &before, &len),
		    0);
		write_identity(boot + 1);
		ck_assert_int_eq(disk_read_file(&disk, "identity",
				     2 * IDENTITY_BLOCK_LEN, &after, &len),
		    0);
		for (int i = 0; i < 2; i++)
			if (memcmp(before + i * IDENTITY_BLOCK_LEN,
				after + i * IDENTITY_BLOCK_LEN,
				IDENTITY_BLOCK_LEN) != 0) {
				uint8_t *mine = before + i * IDENTITY_BLOCK_LEN;
				uint8_t *other =
				    before + (1 - i) * IDENTITY_BLOCK_LEN;

				changed++;
				ck_assert_uint_lt(
				    get_le64(mine + 16), get_le64(other + 16));
			}
		free(before);
		free(after);
	}
	ck_assert_int_eq(changed, 4);
}
END_TEST

START_TEST(test_damaged_copy_falls_back_to_the_other)
{
	write_identity(1);
	write_identity(2); /* written to copy 0; a new file uses copy 1 */
	for (uint64_t off = 0; off < IDENTITY_BLOCK_LEN; off += 61) {
		flip_bits(off, 0x10);
		ck_assert_int_eq(boot_read(), 1);
		flip_bits(off, 0x10);
		flip_bits(IDENTITY_BLOCK_LEN + off, 0x10);
		ck_assert_int_eq(boot_read(), 2);
		flip_bits(IDENTITY_BLOCK_LEN + off, 0x10);
	}
}
END_TEST

static int reads_to_fail;

static int64_t
read_or_fail(
    void *ctx, struct disk_file *f, void *buf, size_t len, uint64_t offset)
{
	return reads_to_fail-- > 0 ? -EIO
				   : disk.ops->read(ctx, f, buf, len, offset);
}

/*
 * After a read error the other copy must not be used: it lacks the last start,
 * and peers would notice that.
 */
START_TEST(test_read_error_does_not_count_as_damage)
{
	struct disk_ops ops = *disk.ops;
	struct disk shaky = {.ops = &ops, .ctx = disk.ctx};
	struct errtext et = {""};
	struct identity id;

	write_identity(1);
	write_identity(2);
	ops.read = read_or_fail;
	reads_to_fail = 1;
	ck_assert_int_eq(identity_read(&shaky, &id, &et), -EIO);
	reads_to_fail = 1;
	ck_assert_int_eq(identity_write(&shaky, &sample, &et), -EIO);
	ck_assert_int_eq(identity_read(&shaky, &id, &et), 0);
	ck_assert_uint_eq(id.boot, 2);
	/* 'raftwal repair' continues without the unreadable copy. */
	shaky.eio_is_damage = true;
	reads_to_fail = 1;
	ck_assert_int_eq(identity_read(&shaky, &id, &et), 0);
	ck_assert_uint_eq(id.boot, 1);
	ck_assert_uint_eq(id.boots_missed, 1);
}
END_TEST

START_TEST(test_damaged_copy_counts_as_a_missed_boot)
{
	write_identity(1);
	write_identity(2);
	ck_assert_uint_eq(boots_missed(), 0);
	flip_bits(100, 1);
	ck_assert_int_eq(boot_read(), 1);
	ck_assert_uint_eq(boots_missed(), 1);
	flip_bits(100, 1);
	ck_assert_uint_eq(boots_missed(), 0);
}
END_TEST

START_TEST(test_new_cluster_is_written_to_both_copies)
{
	write_identity(1);
	write_identity(2);
	sample.cluster[0] ^= 1;
	write_identity(2);
	for (uint64_t off = 100; off < 2 * IDENTITY_BLOCK_LEN;
	     off += IDENTITY_BLOCK_LEN) {
		flip_bits(off, 1);
		/* This also checks the cluster. */
		ck_assert_int_eq(boot_read(), 2);
		flip_bits(off, 1);
	}
}
END_TEST

START_TEST(test_new_base_is_written_to_both_copies)
{
	struct identity id = sample;

	id.format = IDENTITY_FORMAT_STREAMS;
	id.streams = true;
	for (id.kept = 0; id.kept < 3; id.kept++)
		ck_assert_int_eq(identity_write(&disk, &id, NULL), 0);
	for (uint64_t off = 100; off < 2 * IDENTITY_BLOCK_LEN;
	     off += IDENTITY_BLOCK_LEN) {
		flip_bits(off, 1);
		ck_assert_int_eq(identity_read(&disk, &id, NULL), 0);
		ck_assert_uint_eq(id.kept, 2);
		flip_bits(off, 1);
	}
}
END_TEST

/* A recovery would otherwise prefer a shorter log to this server's. */
START_TEST(test_end_of_a_doubt_is_written_to_both_copies)
{
	struct identity id = sample;

	id.format = IDENTITY_FORMAT_STARTED;
	id.joining = true;
	ck_assert_int_eq(identity_write(&disk, &id, NULL), 0);
	id.joining = false;
	id.life = 299;
	ck_assert_int_eq(identity_write(&disk, &id, NULL), 0);
	flip_bits(100, 1);
	ck_assert_int_eq(identity_read(&disk, &id, NULL), 0);
	ck_assert(!id.joining);
	flip_bits(100, 1);
	flip_bits(IDENTITY_BLOCK_LEN + 100, 1);
	ck_assert_int_eq(identity_read(&disk, &id, NULL), 0);
	ck_assert(!id.joining);
}
END_TEST

START_TEST(test_identity_is_lost_if_both_copies_are_damaged)
{
	struct errtext et = {""};

	write_identity(1);
	flip_bits(20, 1);
	flip_bits(IDENTITY_BLOCK_LEN + 57, 1);
	ck_assert_int_eq(boot_read(), -EBADMSG);
	ck_assert_int_eq(identity_write(&disk, &sample, &et), -EBADMSG);
	ck_assert_int_eq(boot_read(), -EBADMSG);
}
END_TEST

START_TEST(test_truncated_second_copy_is_tolerated)
{
	write_identity(1);
	write_identity(2);
	for (int64_t len = 2 * IDENTITY_BLOCK_LEN - 1; len >= 0; len -= 97) {
		struct disk_file *f;

		ck_assert_int_eq(
		    disk.ops->open(disk.ctx, "identity", DISK_WRITE, &f), 0);
		ck_assert_int_eq(
		    disk.ops->truncate(disk.ctx, f, (uint64_t)len), 0);
		disk.ops->close(disk.ctx, f);
		ck_assert_int_eq(
		    boot_read(), len >= IDENTITY_BLOCK_LEN ? 2 : -EBADMSG);
	}
}
END_TEST

START_TEST(test_newer_format_is_refused)
{
	write_identity(1);
	sample.format = IDENTITY_FORMAT_MAX + 1;
	write_identity(2);
	ck_assert_int_eq(boot_read(), -EBADMSG);
}
END_TEST

START_TEST(test_former_cluster_ids_are_kept)
{
	uint8_t first[IDENTITY_ID_LEN], next[IDENTITY_ID_LEN];
	struct identity id;
	struct errtext et;

	write_identity(1);
	memcpy(first, sample.cluster, sizeof(first));
	for (unsigned i = 1; i <= IDENTITY_FORMERS_MAX + 1; i++) {
		memset(next, (int)i, sizeof(next));
		ck_assert(!identity_had_cluster(&sample, next));
		identity_set_cluster(&sample, next, i);
		ck_assert_int_eq(identity_write(&disk, &sample, &et), 0);
		ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
		ck_assert_uint_eq(id.epoch, i);
		ck_assert_uint_eq(id.format, IDENTITY_FORMAT_RECOVERED);
		ck_assert_mem_eq(id.cluster, next, sizeof(next));
		/* A new ID replaces the oldest one if there is no space. */
		ck_assert(identity_had_cluster(&id, first) ==
			  (i <= IDENTITY_FORMERS_MAX));
		ck_assert(!identity_had_cluster(&id, next));
	}
	memset(next, IDENTITY_FORMERS_MAX, sizeof(next));
	ck_assert(identity_had_cluster(&id, next));
}
END_TEST

START_TEST(test_data_that_identifies_copies_is_saved)
{
	struct identity id;
	struct errtext et;

	sample.nonce[0] = 1;
	sample.nonce[IDENTITY_NONCES_MAX - 1] = UINT64_MAX;
	sample.life = (uint64_t)1 << 40;
	sample.life_boot = 7;
	sample.forgetful = sample.has_own_entries = true;
	sample.epoch = 2;
	write_identity(9);
	ck_assert_int_eq(identity_read(&disk, &id, &et), 0);
	ck_assert_uint_eq(id.format, IDENTITY_FORMAT_STARTED);
	ck_assert_mem_eq(id.nonce, sample.nonce, sizeof(id.nonce));
	ck_assert_uint_eq(id.life, sample.life);
	ck_assert_uint_eq(id.life_boot, 7);
	ck_assert_uint_eq(id.epoch, 2);
	ck_assert(id.forgetful && id.has_own_entries && !id.streams);
	/* In a new cluster no other server could clear this state. */
	identity_set_cluster(&id, id.uuid, 3);
	ck_assert(!id.forgetful && !id.has_own_entries);
	ck_assert_uint_eq(id.life, 0);
	ck_assert_uint_eq(id.life_boot, 0);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("identity");
	TCase *t = tcase_create("all");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_new_directory_has_no_identity);
	tcase_add_test(t, test_written_identity_reads_back);
	tcase_add_test(t, test_update_overwrites_the_older_copy);
	tcase_add_test(t, test_damaged_copy_falls_back_to_the_other);
	tcase_add_test(t, test_damaged_copy_counts_as_a_missed_boot);
	tcase_add_test(t, test_new_cluster_is_written_to_both_copies);
	tcase_add_test(t, test_new_base_is_written_to_both_copies);
	tcase_add_test(t, test_end_of_a_doubt_is_written_to_both_copies);
	tcase_add_test(t, test_read_error_does_not_count_as_damage);
	tcase_add_test(t, test_identity_is_lost_if_both_copies_are_damaged);
	tcase_add_test(t, test_truncated_second_copy_is_tolerated);
	tcase_add_test(t, test_newer_format_is_refused);
	tcase_add_test(t, test_former_cluster_ids_are_kept);
	tcase_add_test(t, test_data_that_identifies_copies_is_saved);
	suite_add_tcase(s, t);
	return run_suite(s);
}
