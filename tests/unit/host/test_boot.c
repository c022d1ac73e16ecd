/*
 * test_boot.c - start a server with an incomplete directory.
 *
 * A part may be missing for a while, or files may be unreadable.  The disk may
 * also fail while the server runs.
 */
#include <check.h>
#include <errno.h>
#include <stdlib.h>

#include "raftd/host/base/message.h"
#include "raftwal/directory/identity.h"
#include "raftwal/log/record.h"
#include "raftwal/repair/repair.h"
#include "raftwal/snapshot/snapshot.h"
#include "tests/crash/memserver.h"

static struct memdisk *mem;
static struct server server;
static struct errtext et;
static unsigned members;

static struct raft_status
status(void)
{
	struct fsm_digest digest;
	struct raft_status st;
	uint64_t applied;

	inspect(&server, &st, &digest, &applied);
	return st;
}

static void
send_message(uint64_t peer, const struct mp_buf *b)
{
	struct frame f;

	ck_assert_int_eq(frame_parse(b->data, b->len, &f), 0);
	ck_assert_int_eq(host_peer_message(server.host, peer, &f), 0);
}

/* Let server 2 agree to the last request of this server. */
static void
grant_request(void)
{
	struct raft_status st = status();
	struct raft_msg m = {.term = st.hard.term};
	struct mp_buf b;

	if (st.role == RAFT_LEADER) {
		m.type = RAFT_APPEND_REPLY;
		m.u.append_reply.ok = true;
		m.u.append_reply.match = m.u.append_reply.last = st.last;
	} else {
		m.type = st.role == RAFT_CANDIDATE ? RAFT_VOTE_REPLY
						   : RAFT_PREVOTE_REPLY;
		m.u.vote_reply.term =
		    st.hard.term + (st.role != RAFT_CANDIDATE);
		m.u.vote_reply.granted = true;
	}
	mp_buf_init(&b);
	message_put(&b, 1, &m);
	send_message(2, &b);
	mp_buf_release(&b);
}

static void
link_peer(void)
{
	struct host_hello theirs;

	host_hello_fill(server.host, 2, &theirs);
	theirs.id = 2;
	theirs.to = 1;
	theirs.nonce = 77;
	(void)snprintf(theirs.address, HOST_ADDR_MAX, "peer:2");
	ck_assert_ptr_null(
	    host_hello_check(server.host, &theirs, time_of(&server)));
	host_link_up(server.host, 2);
	host_peer_linked(server.host, 2, time_of(&server));
}

static int
start(void)
{
	int error = server_open_of(&server, mem, members, &et);

	if (error < 0) {
		server_close(&server);
		return error;
	}
	if (members > 1)
		link_peer();
	return 0;
}

static bool
can_lead(void)
{
	for (int i = 0; i < TURNS; i++) {
		struct raft_status st = status();

		if (st.role == RAFT_LEADER && st.ready)
			return true;
		turn(&server);
		if (members > 1)
			grant_request();
	}
	return false;
}

static void
submit_request(const char *method, const char *key)
{
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 7, method);
	mp_put_array(&b, key != NULL ? 2 : 0);
	if (key != NULL) {
		mp_put_bin(&b, key, strlen(key));
		mp_put_bin(&b, "value", 5);
	}
	ck_assert_int_eq(frame_parse(b.data, b.len, &f), 0);
	host_client_request(server.host, 1, &f, false);
	mp_buf_release(&b);
}

/* Submit a request, and wait until it succeeds. */
static void
send_request(const char *method, const char *key)
{
	uint64_t before = server.replies;
	struct frame f;

	submit_request(method, key);
	for (int i = 0; i < TURNS && server.replies == before; i++) {
		turn(&server);
		if (members > 1)
			grant_request();
	}
	ck_assert_uint_gt(server.replies, before);
	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	ck_assert_uint_eq(f.error.len, 1); /* nil */
}

/*
 * Create two snapshots, a log that begins after one of them, and further
 * entries.
 */
static struct raft_status
create_data(unsigned count, const char *method)
{
	struct raft_status st;

	members = count;
	mem = mem_new();
	ck_assert_msg(start() == 0, "%s", et.text);
	ck_assert(can_lead());
	send_request("put", "a");
	send_request(method, NULL);
	send_request("put", "b");
	send_request(method, NULL);
	send_request("put", "c");
	st = status();
	ck_assert_uint_gt(st.first, 1);
	server_close(&server);
	return st;
}

/*
 * Remove a directory, or restore it from another disk and delete the files that
 * were created in its place.
 */
static void
swap_directory(struct memdisk *away, const char *dir)
{
	size_t len = strlen(dir);

	for (unsigned i = 0; i < MEM_FILES_MAX; i++) {
		struct mem_name *n = &mem->name[i];

		if (n->used && strncmp(n->path, dir, len) == 0 &&
		    (n->path[len] == '/' || n->path[len] == '\0'))
			n->used = false;
	}
	for (unsigned i = 0; away != NULL && i < MEM_FILES_MAX; i++) {
		const struct mem_name *n = &away->name[i];
		struct mem_name *back;
		struct mem_file *f;

		if (!n->used || strncmp(n->path, dir, len) != 0)
			continue;
		back = mem_name_add(
		    mem, n->path, n->is_dir ? 0 : mem_file_add(mem), n->is_dir);
		if (n->is_dir)
			continue;
		f = &mem->file[back->file];
		mem_file_resize(f, away->file[n->file].size);
		memcpy(f->data, away->file[n->file].data, f->size);
	}
}

/* Start once while a directory is missing, then again with all files. */
static void
start_without(const char *dir, bool starts)
{
	struct memdisk *whole = mem_clone(mem);

	swap_directory(NULL, dir);
	ck_assert_int_eq(start(), starts ? 0 : -EBADMSG);
	if (starts) {
		ck_assert(!can_lead());
		server_close(&server);
	}
	swap_directory(whole, dir);
	mem_free(whole);
	ck_assert_msg(start() == 0, "%s", et.text);
}

START_TEST(test_server_recovers_when_missing_snapshots_return)
{
	struct raft_status before = create_data(_i, "compact"), after;

	/* No other server has the data of the only voter. */
	start_without("snap", _i > 1);
	after = status();
	ck_assert(!after.damaged);
	ck_assert_uint_eq(after.first, before.first);
	ck_assert_uint_ge(after.last, before.last);
	ck_assert(can_lead());
	server_close(&server);
	mem_free(mem);
}
END_TEST

/* With only the snapshots the server would forget a vote and entries. */
START_TEST(test_start_fails_if_the_log_is_missing)
{
	struct raft_status before = create_data(_i, "compact");

	start_without("wal", false);
	ck_assert_uint_ge(status().last, before.last);
	ck_assert(can_lead());
	server_close(&server);
	swap_directory(NULL, "wal");
	ck_assert_int_eq(start(), -EBADMSG);
	ck_assert_ptr_null(mem_find(mem, "wal"));
	mem_free(mem);
}
END_TEST

START_TEST(test_start_fails_if_the_identity_is_missing)
{
	struct raft_status before = create_data(1, "compact");

	start_without("identity", false);
	ck_assert_uint_ge(status().last, before.last);
	server_close(&server);
	/* The start also fails if the log is missing, too. */
	swap_directory(NULL, "wal");
	swap_directory(NULL, "identity");
	ck_assert_int_eq(start(), -EBADMSG);
	mem_free(mem);
}
END_TEST

/*
 * An entry of a leader replaces a log without its snapshot.  The old log was
 * longer, so the server must not vote before it has caught up.
 */
START_TEST(test_leader_replaces_a_log_without_its_snapshot)
{
	struct raft_status before = create_data(3, "compact");
	struct raft_msg m = {.type = RAFT_APPEND, .term = before.hard.term + 1};
	struct record r = {
	    .group = 1, .kind = RECORD_NOOP, .index = 1, .term = 1};
	uint8_t sealed[RECORD_HEADER_LEN] = {0};
	struct mp_buf b;

	swap_directory(NULL, "snap");
	ck_assert_int_eq(start(), 0);
	ck_assert(status().damaged);
	record_seal(sealed, &r);
	mp_buf_init(&b);
	message_put_append(&b, 1, &m, sizeof(sealed));
	mp_put_raw(&b, sealed, sizeof(sealed));
	send_message(2, &b);
	mp_buf_release(&b);
	turn(&server);
	ck_assert_uint_eq(status().last, 1);
	server_close(&server);
	ck_assert_msg(start() == 0, "%s", et.text);
	ck_assert_uint_eq(status().last, 1);
	ck_assert(status().damaged);
	server_close(&server);
	mem_free(mem);
}
END_TEST

/* Start again with a working disk, and check that no data is missing. */
static void
must_start_whole(const struct raft_status *before)
{
	ck_assert_msg(start() == 0, "%s", et.text);
	ck_assert(!status().damaged);
	ck_assert_uint_ge(status().last, before->last);
	ck_assert_uint_eq(status().first, before->first);
	ck_assert(can_lead());
	server_close(&server);
}

START_TEST(test_start_keeps_an_unreadable_file)
{
	char segment[SNAP_PATH_LEN];
	struct raft_status before = create_data(1, "compact");
	struct disk disk = mem_disk(mem);
	struct snap_file file[2];

	ck_assert_int_eq(snap_list(&disk, 1, file, 2), 2);
	for (unsigned n = 1; n < 99; n++) {
		(void)snprintf(segment, sizeof(segment), "wal/%016x.wal", n);
		if (mem_find(mem, segment) != NULL)
			break;
	}
	mem->rotten = _i == 0 ? file[0].path : segment;
	ck_assert_int_eq(start(), -EIO);
	ck_assert_ptr_nonnull(strstr(et.text, mem->rotten));
	ck_assert_ptr_nonnull(mem_find(mem, mem->rotten));
	mem->rotten = NULL;
	must_start_whole(&before);
	mem_free(mem);
}
END_TEST

/* Run the repair that an operator uses for a permanently unreadable sector. */
START_TEST(test_repair_makes_a_bad_sector_readable)
{
	struct raft_status before = create_data(1, "snapshot");
	struct repair_options opt = {.wal = {.server_id = 1, .nonce = 5}};
	struct disk disk = mem_disk(mem);
	struct repair_result result;
	struct snap_file file[2];

	/* The snapshot has only one block, so no part of it is readable. */
	opt.force = _i == 1;
	ck_assert_int_eq(snap_list(&disk, 1, file, 2), 2);
	mem->rotten = _i == 0 ? "identity" : file[0].path;
	ck_assert_int_eq(start(), -EIO);
	for (int write = 0; write < 2; write++) {
		opt.write = write != 0;
		ck_assert_int_eq(repair_run(&disk, &opt, &result, &et), 0);
		ck_assert_uint_eq(result.steps, 1);
		ck_assert_int_eq(mem->rotten == NULL, opt.write);
	}
	must_start_whole(&before);
	mem_free(mem);
}
END_TEST

/* Run a repair that must fail without changing a file. */
static void
repair_must_stop(struct repair_options *opt, const char *reason)
{
	struct disk disk = mem_disk(mem);
	struct repair_result result;

	mem->recording = true;
	ck_assert_int_eq(repair_run(&disk, opt, &result, &et), -EIO);
	ck_assert_uint_eq(mem->ops, 0);
	ck_assert_msg(strstr(et.text, reason) != NULL, "%s", et.text);
}

START_TEST(test_repair_keeps_a_file_without_a_readable_block)
{
	struct raft_status before = create_data(1, "compact");
	struct repair_options opt = {.write = true};
	struct disk disk = mem_disk(mem);
	struct snap_file file[2];

	ck_assert_int_eq(snap_list(&disk, 1, file, 2), 2);
	mem->rotten = file[0].path;
	repair_must_stop(&opt, file[0].path);
	mem->rotten = NULL;
	must_start_whole(&before);
	mem_free(mem);
}
END_TEST

START_TEST(test_repair_refuses_many_unreadable_blocks)
{
	struct repair_options opt = {.write = true};
	struct snap_file file[2];
	struct disk disk;

	(void)create_data(1, "compact");
	disk = mem_disk(mem);
	ck_assert_int_eq(snap_list(&disk, 1, file, 2), 2);
	mem->rotten = file[0].path;
	mem_file_resize(&mem->file[mem_find(mem, mem->rotten)->file],
	    2 * (BADBLOCKS_MAX + 1) * DISK_ALIGN);
	repair_must_stop(&opt, "more than");
	mem_free(mem);
}
END_TEST

static int
end_read_errors(const struct repair_step *s, void *ctx)
{
	(void)s;
	(void)ctx;
	mem->rotten = NULL;
	return 0;
}

START_TEST(test_repair_keeps_a_block_that_is_readable_again)
{
	struct repair_options opt = {
	    .write = true, .force = _i == 1, .step = end_read_errors};

	(void)create_data(1, "compact");
	mem->rotten = "identity";
	repair_must_stop(&opt, "readable again");
	mem_free(mem);
}
END_TEST

START_TEST(test_new_snapshot_is_quarantined_only_if_damaged)
{
	static const int errors[] = {-EBADMSG, -EIO, -EMFILE, -ENOMEM};
	const struct snap_meta *m;
	char path[SNAP_PATH_LEN];
	struct snap_sum sum;

	(void)create_data(1, "compact");
	ck_assert_int_eq(start(), 0);
	ck_assert(can_lead());
	submit_request("snapshot", NULL);
	for (int i = 0; i < TURNS && server.snapshot == NULL; i++)
		(void)host_turn(server.host, time_of(&server));
	m = server.snapshot;
	server.snapshot = NULL;
	ck_assert_ptr_nonnull(m);
	snap_path(m->group, m->term, m->index, path);
	mem->fail_read = errors[_i];
	mem->fail_read_after = 1; /* the creation of the file succeeds */
	host_snapshot_done(server.host,
	    snap_save_checked(&server.disk, m, snapshot_fill, &server, &sum),
	    &sum);
	turn(&server);
	ck_assert_int_eq(mem->fail_read, 0);
	ck_assert_int_eq(mem_find(mem, path) == NULL, errors[_i] == -EBADMSG);
	send_request("snapshot", NULL);
	ck_assert_ptr_nonnull(mem_find(mem, path));
	server_close(&server);
	mem_free(mem);
}
END_TEST

/* Drop the recorded writes, as a kernel may do after a failed sync. */
static void
drop_written_data(void)
{
	for (const struct mem_op *op = mem->op; op < mem->op + mem->ops; op++)
		if (op->kind == MEM_WRITE)
			memset(
			    mem->file[op->file].data + op->offset, 0, op->len);
}

START_TEST(test_server_stops_if_a_full_disk_drops_written_data)
{
	struct raft_status before = create_data(1, "compact");

	ck_assert_int_eq(start(), 0);
	ck_assert(can_lead());
	mem->recording = true;
	mem->fail_sync = -ENOSPC;
	submit_request("put", "d");
	for (int i = 0; i < TURNS && mem->fail_sync != 0; i++)
		turn(&server);
	ck_assert(!server.fatal);
	drop_written_data();
	for (int i = 0; i < TURNS && !server.fatal; i++)
		turn(&server);
	ck_assert(server.fatal);
	server_close(&server);
	must_start_whole(&before);
	mem_free(mem);
}
END_TEST

struct search {
	enum record_kind kind;
	struct wal_place place; /* of the last match */
};

static int
find_kind(const struct wal_place *p, const struct record *r, void *ctx)
{
	struct search *s = ctx;

	if (r != NULL && r->kind == s->kind)
		s->place = *p;
	return 0;
}

/*
 * The server loses no data, and replaces the damaged part soon instead of
 * waiting until the segment is deleted.
 */
START_TEST(test_damaged_record_without_an_entry_is_replaced)
{
	struct search s = {.kind = _i == 0 ? RECORD_COMMIT : RECORD_STATE};
	struct raft_status before = create_data(1, "snapshot");
	struct disk disk = mem_disk(mem);
	struct wal_report report;

	ck_assert_int_eq(wal_walk(&disk, find_kind, &s, &et), 0);
	ck_assert_uint_gt(s.place.offset, 0);
	mem->file[mem_find(mem, s.place.file)->file]
	    .data[s.place.offset + RECORD_HEADER_LEN] ^= 1;
	ck_assert_int_eq(wal_check(&disk, NULL, NULL, &report, &et), 0);
	ck_assert_uint_gt(report.damaged, 0);
	ck_assert_msg(start() == 0, "%s", et.text);
	ck_assert(can_lead());
	ck_assert_uint_ge(status().last, before.last);
	for (int i = 0; i < TURNS && report.damaged > 0; i++) {
		turn(&server);
		ck_assert_int_eq(wal_check(&disk, NULL, NULL, &report, &et), 0);
	}
	ck_assert_msg(report.damaged == 0, "%s", report.text);
	server_close(&server);
	mem_free(mem);
}
END_TEST

/* Let each open, read, size and list of a start fail once, in turn. */
START_TEST(test_storage_error_during_start_loses_no_data)
{
	static const int errors[] = {-EIO, -EMFILE, -ENOMEM, -EACCES};
	struct raft_status before = create_data(1, "compact");
	struct memdisk *whole = mem;
	bool was_hit = true;

	for (unsigned n = 0; was_hit; n++) {
		mem = mem_clone(whole);
		mem->fail_read = errors[_i];
		mem->fail_read_after = n;
		if (start() == 0)
			server_close(&server);
		was_hit = mem->fail_read == 0;
		mem->fail_read = 0;
		must_start_whole(&before);
		mem_free(mem);
	}
	mem_free(whole);
}
END_TEST

/* Let each sync of a start fail once, in turn. */
START_TEST(test_failed_sync_during_start_keeps_the_snapshots)
{
	struct raft_status before = create_data(1, "compact");
	struct memdisk *whole = mem;
	bool was_hit = true;

	for (unsigned n = 0; was_hit; n++) {
		struct snap_file file[2];
		struct disk disk;

		mem = mem_clone(whole);
		disk = mem_disk(mem);
		mem->fail_sync = -EIO;
		mem->fail_sync_after = n;
		if (start() == 0)
			server_close(&server);
		was_hit = mem->fail_sync == 0;
		mem->fail_sync = 0;
		ck_assert_int_eq(snap_list(&disk, 1, file, 2), 2);
		must_start_whole(&before);
		mem_free(mem);
	}
	mem_free(whole);
}
END_TEST

static int
fill_nothing(void *ctx, struct snap_writer *w)
{
	(void)ctx;
	return snap_write(w, "state", 5);
}

/* A leader that ran before raftwal recover may have sent this snapshot. */
START_TEST(test_snapshot_of_another_cluster_is_ignored)
{
	struct snap_meta m = {
	    .group = 1, .index = 1000, .term = 9, .cluster = {7}};
	struct raft_status before = create_data(1, "compact");
	struct disk disk = mem_disk(mem);
	struct snap_sum sum;

	ck_assert_int_eq(snap_save(&disk, &m, 0, fill_nothing, NULL, &sum), 0);
	ck_assert_msg(start() == 0, "%s", et.text);
	ck_assert_uint_ge(status().last, before.last);
	ck_assert_uint_lt(status().last, m.index);
	ck_assert(can_lead());
	server_close(&server);
	ck_assert_ptr_nonnull(mem_find(mem, "snap/1-9-1000.snap"));
	mem_free(mem);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("boot");
	TCase *t = tcase_create("boot");
	SRunner *sr;
	int failed;

	tcase_add_loop_test(
	    t, test_server_recovers_when_missing_snapshots_return, 1, 4);
	tcase_add_loop_test(t, test_start_fails_if_the_log_is_missing, 1, 4);
	tcase_add_test(t, test_start_fails_if_the_identity_is_missing);
	tcase_add_test(t, test_leader_replaces_a_log_without_its_snapshot);
	tcase_add_loop_test(t, test_start_keeps_an_unreadable_file, 0, 2);
	tcase_add_loop_test(t, test_repair_makes_a_bad_sector_readable, 0, 2);
	tcase_add_test(t, test_repair_keeps_a_file_without_a_readable_block);
	tcase_add_test(t, test_repair_refuses_many_unreadable_blocks);
	tcase_add_loop_test(
	    t, test_repair_keeps_a_block_that_is_readable_again, 0, 2);
	tcase_add_loop_test(
	    t, test_new_snapshot_is_quarantined_only_if_damaged, 0, 4);
	tcase_add_test(t, test_server_stops_if_a_full_disk_drops_written_data);
	tcase_add_loop_test(
	    t, test_damaged_record_without_an_entry_is_replaced, 0, 2);
	tcase_add_loop_test(
	    t, test_storage_error_during_start_loses_no_data, 0, 4);
	tcase_add_test(t, test_failed_sync_during_start_keeps_the_snapshots);
	tcase_add_test(t, test_snapshot_of_another_cluster_is_ignored);
	suite_add_tcase(s, t);
	sr = srunner_create(s);
	srunner_run_all(sr, CK_NORMAL);
	failed = srunner_ntests_failed(sr);
	srunner_free(sr);
	return failed != 0;
}
