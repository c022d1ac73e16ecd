/*
 * test_job.c - disk jobs of the host: durable writes, errors and reads.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>

#include "raftd/host/log/job.h"
#include "tests/common/suite.h"
#include "tests/crash/logmodel.h"

#define JOBS 4

static struct memdisk *mem;
static struct disk disk;
static struct wal *wal;
static struct job job[JOBS];
static struct job *jobs[JOBS];
static uint8_t bytes[JOBS][2][512];

static void
setup(void)
{
	const struct wal_options opt = {
	    .segment_size = WAL_SEGMENT_SIZE_MIN, .server_id = 1};
	struct wal_report report;
	struct errtext et = {""};

	mem = mem_new();
	disk = mem_disk(mem);
	ck_assert_int_eq(
	    wal_open(&disk, &opt, NULL, NULL, &wal, &report, &et), 0);
	memset(job, 0, sizeof(job));
	for (int i = 0; i < JOBS; i++)
		jobs[i] = &job[i];
}

static void
teardown(void)
{
	wal_close(wal);
	mem_free(mem);
}

/* Prepare job i to write two entries from index on, in two pieces. */
static void
write_job(int i, uint64_t index)
{
	job[i].kind = JOB_WRITE;
	job[i].error = 1;
	job[i].written = false;
	for (int k = 0; k < 2; k++) {
		job[i].iov[k].iov_base = bytes[i][k];
		job[i].iov[k].iov_len = model_record(bytes[i][k], 1,
		    RECORD_COMMAND, index + (uint64_t)k, 1, 100, index);
		job[i].bytes += job[i].iov[k].iov_len;
	}
	job[i].iovcnt = 2;
}

START_TEST(test_writes_share_a_batch_and_a_sync)
{
	struct wal_stat st;

	for (int i = 0; i < JOBS; i++)
		write_job(i, 1 + 2 * (uint64_t)i);
	job_run(wal, jobs, JOBS);
	for (int i = 0; i < JOBS; i++)
		ck_assert_int_eq(job[i].error, 0);
	wal_stat(wal, &st);
	ck_assert_uint_eq(st.batches, 1);
	ck_assert_uint_eq(st.syncs, 1);
	ck_assert_uint_eq(st.records, 2 * JOBS);
}
END_TEST

START_TEST(test_read_sees_the_writes_before_it)
{
	struct blob *out = blob_new(4096);

	ck_assert_ptr_nonnull(out);
	write_job(0, 1);
	job[1].kind = JOB_READ;
	job[1].group = 1;
	job[1].from = 2;
	job[1].to = 9;
	job[1].out = out;
	write_job(2, 3);
	job_run(wal, jobs, 3);
	ck_assert_int_eq(job[1].error, 0);
	ck_assert_uint_eq(job[1].last, 2);
	ck_assert_uint_eq(out->len, record_size(100));
	ck_assert_int_eq(job[2].error, 0);
	/* A missing entry causes an error, and no bytes are returned. */
	job[1].from = 50;
	job_run(wal, jobs + 1, 1);
	ck_assert_int_eq(job[1].error, -ENOENT);
	ck_assert_uint_eq(out->len, 0);
	blob_unref(out);
}
END_TEST

/* The entry was written with a larger value-max. */
START_TEST(test_an_entry_longer_than_the_buffer_is_read)
{
	write_job(0, 1);
	job[1].kind = JOB_READ;
	job[1].group = 1;
	job[1].from = 1;
	job[1].to = 2;
	job[1].out = blob_new(64);
	job_run(wal, jobs, 2);
	ck_assert_int_eq(job[1].error, 0);
	ck_assert_uint_eq(job[1].last, 1);
	ck_assert_uint_eq(job[1].out->len, record_size(100));
	ck_assert_mem_eq(job[1].out->data, bytes[0][0], record_size(100));
	blob_unref(job[1].out);
}
END_TEST

START_TEST(test_failed_sync_fails_all_writes)
{
	for (int i = 0; i < JOBS; i++)
		write_job(i, 1 + 2 * (uint64_t)i);
	mem->fail_sync = -EIO;
	job_run(wal, jobs, JOBS);
	for (int i = 0; i < JOBS; i++)
		ck_assert_int_eq(job[i].error, -EIO);
}
END_TEST

/* A refused write is kept until there is space. */
START_TEST(test_no_write_overtakes_a_refused_one)
{
	struct job retry = {.kind = JOB_RETRY}, *r = &retry;
	int refused = 0;
	uint64_t i = 1;

	mem->space_left = 0;
	while (refused == 0) {
		for (int k = 0; k < JOBS; k++)
			write_job(k, i + 2 * (uint64_t)k);
		job_run(wal, jobs, 1);
		job_run(wal, jobs + 1, JOBS - 1);
		for (int k = 0; k < JOBS; k++) {
			ck_assert(job[k].error == 0 || job[k].error == -ENOSPC);
			/* After the first refused write, all others are
			 * refused, too. */
			ck_assert(refused == 0 || job[k].error != 0);
			refused += job[k].error != 0;
			i += job[k].error == 0 ? 2 : 0;
		}
	}
	ck_assert(job[JOBS - 1].is_short);
	job_run(wal, &r, 1);
	ck_assert_int_eq(retry.error, -ENOSPC);
	mem->space_left = UINT64_MAX;
	job_run(wal, jobs + JOBS - 1, 1);
	ck_assert_int_eq(job[JOBS - 1].error, -ENOSPC);
	job_run(wal, &r, 1);
	ck_assert_int_eq(retry.error, 0);
	for (int k = JOBS - refused; k < JOBS; k++) {
		job_run(wal, jobs + k, 1);
		ck_assert_int_eq(job[k].error, 0);
		ck_assert(!job[k].is_short);
	}
}
END_TEST

/*
 * As on btrfs, a write or its sync fails although there was space, and later
 * there is space again.
 */
START_TEST(test_late_disk_full_error_can_be_retried)
{
	struct job retry = {.kind = JOB_RETRY}, *r = &retry;
	struct wal_stat st;

	write_job(0, 1);
	write_job(1, 3);
	if (_i == 0)
		mem->fail_write = -ENOSPC;
	else
		mem->fail_sync = -ENOSPC;
	job_run(wal, jobs, 2);
	ck_assert_int_eq(job[0].error, -ENOSPC);
	ck_assert_int_eq(job[1].error, -ENOSPC);
	ck_assert(job[1].is_short);
	job_run(wal, &r, 1);
	ck_assert_int_eq(retry.error, 0);
	job_run(wal, jobs, 2);
	ck_assert_int_eq(job[0].error, 0);
	ck_assert_int_eq(job[1].error, 0);
	wal_stat(wal, &st);
	ck_assert_uint_eq(st.records, 4);
}
END_TEST

/* The host would stop the server for any error other than a full disk. */
START_TEST(test_retry_reports_a_temporary_error_as_a_full_disk)
{
	static uint8_t large[2 * WAL_SEGMENT_SIZE_MIN];
	struct job retry = {.kind = JOB_RETRY}, *r = &retry;

	write_job(0, 1);
	job[0].iov[1].iov_base = large;
	job[0].iov[1].iov_len = model_record(
	    large, 1, RECORD_COMMAND, 2, 1, WAL_SEGMENT_SIZE_MIN, 1);
	mem->space_left = WAL_SEGMENT_SIZE_MIN;
	job_run(wal, jobs, 1);
	ck_assert_int_eq(job[0].error, -ENOSPC);
	mem->space_left = UINT64_MAX;
	mem->fail_read = -EMFILE;
	job_run(wal, &r, 1);
	ck_assert_int_eq(retry.error, -ENOSPC);
	job_run(wal, &r, 1);
	ck_assert_int_eq(retry.error, 0);
}
END_TEST

START_TEST(test_failed_write_fails_earlier_writes_of_the_batch)
{
	struct blob *out = blob_new(4096);

	ck_assert_ptr_nonnull(out);
	write_job(0, 1);
	job[1].kind = JOB_READ;
	job[1].group = 1;
	job[1].from = 1;
	job[1].to = 1;
	job[1].out = out;
	write_job(2, 9); /* refused because of a gap */
	job_run(wal, jobs, 3);
	ck_assert_int_eq(job[0].error, -EINVAL);
	ck_assert_int_eq(job[2].error, -EINVAL);
	blob_unref(out);
}
END_TEST

static int
fill_nothing(void *ctx, struct snap_writer *w)
{
	(void)ctx;
	return snap_write(w, "state", 5);
}

static int
load_nothing(void *ctx, struct snap_reader *r)
{
	char state[5];

	++*(int *)ctx;
	return snap_read(r, state, sizeof(state));
}

/*
 * The job loads the snapshot, so the event thread only has to use the result.
 */
START_TEST(test_received_snapshot_is_checked_and_loaded)
{
	const struct snap_meta m = {.group = 1, .index = 77, .term = 3};
	struct job finish = {.kind = JOB_SNAP_FINISH,
	    .disk = &disk,
	    .path = "snap/it.part",
	    .meta = m,
	    .use = load_nothing};
	struct job *j = &finish;
	struct snap_file file;
	int loaded = 0;

	finish.into = &loaded;
	ck_assert_int_eq(
	    snap_save(&disk, &m, 0, fill_nothing, NULL, &finish.sum), 0);
	ck_assert_int_eq(
	    disk.ops->rename(disk.ctx, "snap/1-3-77.snap", finish.path), 0);
	/* A snapshot with a wrong ID is neither loaded nor renamed. */
	finish.sum.id[0] ^= 1;
	job_run(wal, &j, 1);
	ck_assert_int_eq(finish.error, -EBADMSG);
	ck_assert_int_eq(loaded, 0);
	ck_assert_int_eq(snap_list(&disk, 1, &file, 1), 0);
	finish.sum.id[0] ^= 1;
	/* The same applies to a snapshot of another cluster, which the next
	 * start would refuse. */
	finish.meta.cluster[0] ^= 1;
	job_run(wal, &j, 1);
	ck_assert_int_eq(finish.error, -EBADMSG);
	ck_assert_int_eq(loaded, 0);
	ck_assert_int_eq(snap_list(&disk, 1, &file, 1), 0);
	job_run(wal, &j, 1);
	ck_assert_int_eq(finish.error, 0);
	ck_assert_int_eq(loaded, 1);
	ck_assert_int_eq(snap_list(&disk, 1, &file, 1), 1);
	ck_assert_uint_eq(finish.meta.index, 77);
}
END_TEST

START_TEST(test_a_received_snapshot_is_synced_in_parts)
{
	size_t len = DISK_PART_LEN / 4;
	uint8_t *piece = calloc(1, len);

	ck_assert_ptr_nonnull(piece);
	mem->recording = true;
	for (int i = 0; i < 32; i++) {
		job[0] = (struct job){.kind = JOB_SNAP_WRITE,
		    .disk = &disk,
		    .path = "it.part",
		    .from = (uint64_t)i * len,
		    .iov = {{piece, len}}};
		job_run(wal, jobs, 1);
		ck_assert_int_eq(job[0].error, 0);
	}
	ck_assert_uint_le(mem_unsynced_max(mem), DISK_PART_LEN);
	free(piece);
}
END_TEST

START_TEST(test_large_file_is_deleted_in_steps)
{
	struct disk_file *f;
	uint64_t size;

	ck_assert_int_eq(mem_open(mem, "old", DISK_WRITE | DISK_CREATE, &f), 0);
	ck_assert_int_eq(disk.ops->truncate(disk.ctx, f, JOB_DROP_MAX + 5), 0);
	mem_close(mem, f);
	job[0].kind = JOB_SNAP_DROP;
	job[0].disk = &disk;
	(void)snprintf(job[0].path, sizeof(job[0].path), "old");
	job_run(wal, jobs, 1);
	ck_assert_int_eq(job[0].error, 0);
	ck_assert_uint_eq(job[0].last, 5);
	ck_assert_int_eq(mem_open(mem, "old", DISK_READ, &f), 0);
	ck_assert_int_eq(disk.ops->size(disk.ctx, f, &size), 0);
	ck_assert_uint_eq(size, 5);
	mem_close(mem, f);
	/* The last step deletes the name, and a further step succeeds without a
	 * file. */
	for (int i = 0; i < 2; i++) {
		job_run(wal, jobs, 1);
		ck_assert_int_eq(job[0].error, 0);
		ck_assert_uint_eq(job[0].last, 0);
		ck_assert_int_eq(mem_open(mem, "old", DISK_READ, &f), -ENOENT);
	}
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("job");
	TCase *t = tcase_create("all");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_writes_share_a_batch_and_a_sync);
	tcase_add_test(t, test_read_sees_the_writes_before_it);
	tcase_add_test(t, test_an_entry_longer_than_the_buffer_is_read);
	tcase_add_test(t, test_failed_sync_fails_all_writes);
	tcase_add_test(t, test_no_write_overtakes_a_refused_one);
	tcase_add_loop_test(t, test_late_disk_full_error_can_be_retried, 0, 2);
	tcase_add_test(t, test_retry_reports_a_temporary_error_as_a_full_disk);
	tcase_add_test(t, test_failed_write_fails_earlier_writes_of_the_batch);
	tcase_add_test(t, test_received_snapshot_is_checked_and_loaded);
	tcase_add_test(t, test_a_received_snapshot_is_synced_in_parts);
	tcase_add_test(t, test_large_file_is_deleted_in_steps);
	suite_add_tcase(s, t);
	return run_suite(s);
}
