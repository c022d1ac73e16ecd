/*
 * test_save_stream.c - save a stream group from mock servers that have
 * different bases, damaged files, or no replica.
 */
#include <check.h>
#include <fcntl.h>
#include <ftw.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "raftctl/lib/wire/frame.h"
#include "raftd/fsm/stream/stream.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/backup_groups.h"
#include "raftsnap/save/save_stream.h"
#include "raftsnap/state/open_snapshot.h"
#include "raftsnap/state/state.h"
#include "raftsnap/state/stream_backup.h"
#include "raftwal/file/crc32c.h"
#include "tests/common/suite.h"

#define GROUP 2
#define SERVERS 2
#define CONNECTIONS_MAX 64

/* The log.  From DELETION on, the state needs no entry up to LATER_BASE. */
enum {
	FIRST_RECORD = 2,
	LATER_BASE = 3,
	DECISION = 4, /* ends transaction 101 */
	DELETION = 5,
	NEW_RECORD = 6,
	LAST = 7,
};

struct mock {
	int listener;
	_Atomic uint64_t base, applied;
	_Atomic uint64_t bad_entry, level;
	atomic_bool has_bad_base, has_lost_base, is_silent;
	atomic_int refusal; /* enum wire_status of the requests */
};

struct connection {
	struct mock *server;
	int fd;
};

static char dir[32];
static struct mock mock[SERVERS];
static struct mp_buf entry[LAST + 1], snapshot[LAST + 1];
static struct stream_source *source;
static struct stream_cut cut;
static struct stream_backup saved;
static int read_status; /* expected from reading the backup */

/* ---- the log and its snapshots ------------------------------------------- */

static void
put_command(struct mp_buf *b, uint64_t index)
{
	const bool ends = index == DECISION, deletes = index == DELETION;

	mp_put_str(b, ends	? "stream.end"
		      : deletes ? "stream.delete"
				: "append");
	mp_put_array(b, deletes ? 2 : 3);
	mp_put_str(b, "t");
	if (ends) {
		mp_put_u64(b, 101);
	} else if (!deletes) {
		mp_put_array(b, 1);
		mp_put_str(b, "value");
	}
	mp_put_map(b, 0);
}

static int
put_in_buffer(void *b, const void *data, size_t len)
{
	mp_put_raw(b, data, len);
	return 0;
}

static void
make_snapshot(struct fsm *f, uint64_t index)
{
	struct snap_meta m = {.group = GROUP, .index = index, .term = 1};
	struct snap_writer *w;

	state_digest(&stream_ops, f, m.digest);
	ck_assert_int_eq(
	    snap_writer_new(&m, 0, put_in_buffer, &snapshot[index], &w), 0);
	ck_assert_int_eq(stream_ops.save(f, snap_write, w), 0);
	ck_assert_int_eq(snap_writer_finish(w, NULL), 0);
	snap_writer_free(w);
}

static void
make_log(void)
{
	struct fsm *f = stream_ops.new(GROUP);

	for (uint64_t i = 1; i <= LAST; i++) {
		struct fsm_command c = {.index = i, .term = 1};
		struct mp_buf b = {0};
		struct wire_error why;

		if (i > 1)
			put_command(&b, i);
		ck_assert_int_ne(fsm_run(&stream_ops, f, &c,
				     mp_span(b.data, b.len), NULL, &why),
		    WIRE_BUG);
		if (i == 1)
			mp_put_map(&b, 0);
		record_put(&entry[i],
		    &(struct record){.group = GROUP,
			.kind = i > 1 ? RECORD_COMMAND : RECORD_CONFIG,
			.index = i,
			.term = 1,
			.payload = b.data,
			.len = (uint32_t)b.len});
		mp_buf_release(&b);
		make_snapshot(f, i);
	}
	ck_assert_uint_eq(stream_ops.log->needs(f), NEW_RECORD);
	stream_ops.free(f);
}

/* ---- the mock servers ---------------------------------------------------- */

static void
put_hold(const struct mock *s, struct mp_buf *b)
{
	mp_put_map(b, 6);
	mp_put_kv_u64(b, "level", s->level);
	mp_put_kv_u64(b, "base", s->base);
	mp_put_kv_u64(b, "applied", s->applied);
	mp_put_kv_u64(b, "bytes", snapshot[s->base].len);
	mp_put_kv_str(b, "hash", "0123456789abcdef0123456789abcdef");
	mp_put_kv_str(b, "config", "");
}

static void
put_base(const struct mock *s, struct mp_buf *b)
{
	struct mp_buf file = {0};

	mp_put_raw(&file, snapshot[s->base].data, snapshot[s->base].len);
	file.data[file.len / 2] ^= s->has_bad_base;
	mp_put_map(b, 4);
	mp_put_kv_u64(b, "offset", 0);
	mp_put_kv_u64(b, "total", file.len);
	mp_put_kv_u64(b, "check", crc32c(0, file.data, file.len));
	mp_put_kv_bin(b, "data", file.data, file.len);
	mp_buf_release(&file);
}

/* Append the entry that a request for a range begins with. */
static enum wire_status
put_entry(const struct mock *s, const struct frame *f, struct mp_buf *b)
{
	struct mp_cur cur = mp_cur_span(f->params);
	uint32_t count;
	uint64_t from;

	if (mp_read_array(&cur, &count) < 0 || mp_read_u64(&cur, &from) < 0 ||
	    from <= s->base || from > s->applied || from == s->bad_entry)
		return WIRE_ABSENT;
	mp_put_map(b, 1);
	mp_put_kv_bin(b, "records", entry[from].data, entry[from].len);
	return WIRE_OK;
}

static enum wire_status
put_result(const struct mock *s, const struct frame *f, struct mp_buf *b)
{
	if (s->refusal != WIRE_OK &&
	    (s->refusal != WIRE_NOSPACE || !mp_span_eq(f->method, "hello")))
		return (enum wire_status)s->refusal;
	if (mp_span_eq(f->method, "backup.read"))
		return put_entry(s, f, b);
	if (mp_span_eq(f->method, "backup.hold")) {
		put_hold(s, b);
		return s->has_lost_base ? WIRE_ABSENT : WIRE_OK;
	}
	if (mp_span_eq(f->method, "snapshot.read")) {
		put_base(s, b);
		return WIRE_OK;
	}
	/* This is the result of both hello and backup.index. */
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "group", GROUP);
	mp_put_kv_u64(b, "index", s->applied);
	mp_put_kv_u64(b, "rev", 0);
	return WIRE_OK;
}

static void
respond(const struct connection *c, const struct frame *f)
{
	struct wire_error e = {.message = "mock failure"};
	struct mp_buf b = {0};

	frame_put_ok(&b, f->msgid);
	e.status = put_result(c->server, f, &b);
	if (e.status != WIRE_OK) {
		mp_buf_reset(&b);
		frame_put_error(&b, f->msgid);
		wire_put_error(&b, &e, true);
		mp_put_nil(&b);
	}
	(void)send(c->fd, b.data, b.len, MSG_NOSIGNAL);
	if (e.status == WIRE_NO_LEADER)
		(void)shutdown(c->fd, SHUT_RDWR);
	mp_buf_release(&b);
}

static void *
serve_connection(void *connection)
{
	const struct connection *c = connection;
	struct frame_reader reader;
	struct frame f;
	ssize_t n;

	frame_reader_init(&reader, 4096);
	do {
		size_t len;
		uint8_t *room = frame_room(&reader, &len);

		n = read(c->fd, room, len);
		frame_filled(&reader, n > 0 ? (size_t)n : 0);
		while (frame_next(&reader, &f) == 1)
			if (f.type == FRAME_REQUEST && !c->server->is_silent)
				respond(c, &f);
	} while (n > 0);
	frame_reader_release(&reader);
	(void)close(c->fd);
	return NULL;
}

/* Accept connections until teardown() shuts the listener down. */
static void *
serve(void *server)
{
	struct connection c[CONNECTIONS_MAX];
	pthread_t thread[CONNECTIONS_MAX];
	unsigned n = 0;

	for (; n < CONNECTIONS_MAX; n++) {
		c[n].server = server;
		c[n].fd = accept(c[n].server->listener, NULL, NULL);
		if (c[n].fd < 0 || pthread_create(&thread[n], NULL,
				       serve_connection, &c[n]) != 0)
			break;
	}
	while (n > 0)
		(void)pthread_join(thread[--n], NULL);
	return NULL;
}

static pthread_t server_thread[SERVERS];

static void
setup(void)
{
	(void)snprintf(dir, sizeof(dir), "/tmp/rksave.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	ck_assert_int_eq(chdir(dir), 0);
	ck_assert_int_eq(setenv("RAFT_CLIENT_CONFIG", "", 1), 0);
	snaptool = (struct tool_options){
	    .server = "unix:0,unix:1", .timeout_ms = 60000};
	cut = (struct stream_cut){.rev = 1000};
	source = NULL;
	read_status = TOOL_OK;
	memset(&saved, 0, sizeof(saved));
	memset(mock, 0, sizeof(mock));
	make_log();
	for (int i = 0; i < SERVERS; i++) {
		const struct sockaddr_un a = {
		    .sun_family = AF_UNIX, .sun_path = {(char)('0' + i)}};
		const int fd = socket(AF_UNIX, SOCK_STREAM, 0);

		ck_assert_int_eq(
		    bind(fd, (const struct sockaddr *)&a, sizeof(a)), 0);
		ck_assert_int_eq(listen(fd, CONNECTIONS_MAX), 0);
		mock[i].listener = fd;
		mock[i].base = 1;
		mock[i].applied = LAST;
		ck_assert_int_eq(
		    pthread_create(&server_thread[i], NULL, serve, &mock[i]),
		    0);
	}
}

static int
remove_cb(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st, (void)type, (void)ftw;
	return remove(path);
}

static void
teardown(void)
{
	stream_source_close(source);
	stream_backup_close(&saved);
	for (int i = 0; i < SERVERS; i++) {
		(void)shutdown(mock[i].listener, SHUT_RDWR);
		(void)pthread_join(server_thread[i], NULL);
		(void)close(mock[i].listener);
	}
	for (int i = 1; i <= LAST; i++) {
		mp_buf_release(&entry[i]);
		mp_buf_release(&snapshot[i]);
	}
	(void)nftw(dir, remove_cb, 16, FTW_DEPTH | FTW_PHYS);
}

/* ---- the client ---------------------------------------------------------- */

static void
choose_range(void)
{
	ck_assert_int_eq(stream_source_open(GROUP, &source), TOOL_OK);
	ck_assert_int_eq(stream_source_mark(source), TOOL_OK);
	ck_assert_int_eq(stream_source_limit(source), TOOL_OK);
}

/* Read the stream group into `saved`, and skip group 1. */
static int
read_group_cb(void *ctx, struct tool_input *in, struct snap_sum *sum)
{
	int status;

	(void)ctx;
	*sum = (struct snap_sum){.blocks = 0};
	if (!backup_at_stream(in))
		return TOOL_OK;
	status = stream_backup_open(in, &saved);
	while (status == TOOL_OK && in->entry.part != BACKUP_END)
		status = stream_backup_next(&saved);
	*sum = saved.sum;
	return status;
}

/* Save the group, and return the exit status.  After success, read the file. */
static int
save(bool can_rewind)
{
	const struct backup_entry first = {.group = BACKUP_FIRST};
	const struct backup_entry group = {
	    .group = GROUP, .name = "logs", .part = BACKUP_HEAD};
	struct tool_output out = {.can_rewind = can_rewind,
	    .fd = open("backup", O_WRONLY | O_CREAT, 0600)};
	struct backup_writer w = {.out = &out};
	struct tool_input in;
	int status;

	ck_assert_int_eq(backup_write_entry(&w, &first, &entry[1]), TOOL_OK);
	backup_note(&w.list, &first, (uint8_t[SNAP_ID_LEN]){0});
	status = stream_source_save(source, &cut, &w, &group);
	if (status == TOOL_OK) {
		ck_assert_int_eq(backup_write_end(&w), TOOL_OK);
		ck_assert_int_eq(snaptool_open_whole("backup", &in), TOOL_OK);
		ck_assert_int_eq(
		    backup_walk(&in, read_group_cb, NULL), read_status);
		snaptool_close(&in);
	}
	(void)close(out.fd);
	mp_buf_release(&w.list);
	return status;
}

static void
must_save(bool can_rewind, uint64_t base)
{
	ck_assert_int_eq(save(can_rewind), TOOL_OK);
	ck_assert_uint_eq(saved.base, base);
	ck_assert_uint_eq(saved.meta.index, LAST);
}

/* ---- tests --------------------------------------------------------------- */

enum fault { BAD_ENTRY, BAD_BASE, LOST_BASE, DENIES, IS_FULL, FAULTS };

static void
add_fault(struct mock *s, enum fault fault)
{
	s->bad_entry = fault == BAD_ENTRY ? NEW_RECORD : 0;
	s->has_bad_base = fault == BAD_BASE;
	s->has_lost_base = fault == LOST_BASE;
	s->refusal = fault == DENIES	? WIRE_DENIED
		     : fault == IS_FULL ? WIRE_NOSPACE
					: WIRE_OK;
}

/* The fault begins before the backup, or after its range was chosen. */
START_TEST(test_another_server_replaces_a_faulty_one)
{
	if (_i < FAULTS)
		add_fault(&mock[0], _i);
	choose_range();
	add_fault(&mock[0], _i % FAULTS);
	must_save(false, 1);
}
END_TEST

START_TEST(test_save_fails_if_all_servers_have_the_fault)
{
	choose_range();
	add_fault(&mock[0], _i);
	add_fault(&mock[1], _i);
	ck_assert_int_ne(save(true), TOOL_OK);
}
END_TEST

START_TEST(test_server_without_replica_is_skipped)
{
	mock[0].refusal = WIRE_NO_LEADER;
	choose_range();
	must_save(false, 1);
}
END_TEST

/* The server accepts connections, as a stopped process does. */
START_TEST(test_silent_server_is_skipped)
{
	mock[0].is_silent = true;
	snaptool.timeout_ms = 10000;
	choose_range();
	must_save(false, 1);
}
END_TEST

START_TEST(test_servers_with_different_damage_complement_each_other)
{
	mock[0].bad_entry = FIRST_RECORD;
	mock[1].bad_entry = NEW_RECORD;
	choose_range();
	must_save(false, 1);
}
END_TEST

START_TEST(test_server_without_base_can_send_entries)
{
	mock[0].bad_entry = NEW_RECORD;
	mock[1].has_lost_base = true;
	choose_range();
	must_save(false, 1);
}
END_TEST

/* A file can begin again with the later base, but a pipe cannot. */
START_TEST(test_damaged_entry_that_the_other_server_has_deleted)
{
	mock[0].bad_entry = LATER_BASE;
	mock[1].base = LATER_BASE;
	choose_range();
	if (_i == 0)
		must_save(true, LATER_BASE);
	else
		ck_assert_int_eq(save(false), TOOL_BUSY);
}
END_TEST

static void
move_base_after_the_range_is_chosen(void)
{
	mock[0].applied = LATER_BASE;
	choose_range();
	mock[0].applied = LAST;
	mock[0].base = LATER_BASE;
}

START_TEST(test_moved_base_extends_the_log)
{
	mock[0].level = FSM_LEVEL_LAST + _i;
	move_base_after_the_range_is_chosen();
	must_save(false, LATER_BASE);
}
END_TEST

/* The log ends before DECISION, so its state still has the deleted records. */
START_TEST(test_moved_base_fails_if_the_state_needs_earlier_entries)
{
	mock[0].level = FSM_LEVEL_LAST + _i;
	move_base_after_the_range_is_chosen();
	cut.rev = 100;
	ck_assert_int_eq(save(false), TOOL_BUSY);
}
END_TEST

/* A base with DECISION would bypass the cut. */
START_TEST(test_base_after_the_mark_is_refused)
{
	mock[0].applied = mock[1].applied = LATER_BASE;
	choose_range();
	mock[0].applied = mock[1].applied = LAST;
	mock[0].base = DELETION;
	mock[1].base = _i == 0 ? DELETION : 1;
	cut.rev = 100;
	ck_assert_int_eq(save(true), _i == 0 ? TOOL_BUSY : TOOL_OK);
	ck_assert_uint_lt(saved.meta.index, DECISION);
}
END_TEST

START_TEST(test_only_a_newer_group_can_have_unknown_entries)
{
	static const uint8_t unknown[] = {0xa3, 'n', 'e', 'w', 0x90};

	mp_buf_reset(&entry[LAST]);
	record_put(&entry[LAST], &(struct record){.group = GROUP,
				     .kind = RECORD_COMMAND,
				     .index = LAST,
				     .term = 1,
				     .payload = unknown,
				     .len = sizeof(unknown)});
	mock[0].level = FSM_LEVEL_LAST + _i;
	choose_range();
	read_status = TOOL_DATA;
	ck_assert_int_eq(save(false), _i == 0 ? TOOL_DATA : TOOL_OK);
	ck_assert_int_eq(saved.entries.len == entry[LAST].len, _i);
}
END_TEST

START_TEST(test_newer_base_is_not_loaded_but_checked)
{
	const struct snap_meta m = {
	    .group = GROUP, .index = 1, .term = 1, .level = FSM_LEVEL_LAST + 1};
	struct snap_writer *w;

	mp_buf_reset(&snapshot[1]);
	ck_assert_int_eq(
	    snap_writer_new(&m, 0, put_in_buffer, &snapshot[1], &w), 0);
	ck_assert_int_eq(snap_write(w, "a new format", 12), 0);
	ck_assert_int_eq(snap_writer_finish(w, NULL), 0);
	snap_writer_free(w);
	mock[0].level = mock[1].level = m.level;
	mock[0].has_bad_base = mock[1].has_bad_base = true;
	choose_range();
	ck_assert_int_eq(save(true), TOOL_DATA);
	mock[0].has_bad_base = mock[1].has_bad_base = false;
	read_status = TOOL_DATA;
	ck_assert_int_eq(save(true), TOOL_OK);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("save_stream");
	TCase *tc = tcase_create("save_stream");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_set_timeout(tc, 120);
	tcase_add_loop_test(
	    tc, test_another_server_replaces_a_faulty_one, 0, 2 * FAULTS);
	tcase_add_loop_test(
	    tc, test_save_fails_if_all_servers_have_the_fault, 0, FAULTS);
	tcase_add_test(tc, test_server_without_replica_is_skipped);
	tcase_add_test(tc, test_silent_server_is_skipped);
	tcase_add_test(
	    tc, test_servers_with_different_damage_complement_each_other);
	tcase_add_test(tc, test_server_without_base_can_send_entries);
	tcase_add_loop_test(
	    tc, test_damaged_entry_that_the_other_server_has_deleted, 0, 2);
	tcase_add_loop_test(tc, test_moved_base_extends_the_log, 0, 2);
	tcase_add_loop_test(
	    tc, test_moved_base_fails_if_the_state_needs_earlier_entries, 0, 2);
	tcase_add_loop_test(
	    tc, test_only_a_newer_group_can_have_unknown_entries, 0, 2);
	tcase_add_test(tc, test_newer_base_is_not_loaded_but_checked);
	tcase_add_loop_test(tc, test_base_after_the_mark_is_refused, 0, 2);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
