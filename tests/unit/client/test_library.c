/*
 * test_library.c - libraftkit with a mock server that fails at chosen moments.
 * tests/cli/library has the tests with real servers.
 */
#include <check.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/public/raftkit.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "tests/common/suite.h"

#define BYTES(literal) literal, sizeof(literal) - 1
#define LONG_MS 60000

/* Append the response to a request.  Return false to disconnect after it. */
typedef bool respond_fn(const struct frame *, struct mp_buf *out);

static struct mock {
	char dir[32];
	struct sockaddr_un address;
	int listener, fd;
	pthread_t thread;
	respond_fn *_Atomic respond;
	atomic_uint requests; /* other than `hello` */
	atomic_uint connections, revocations;
	const char *_Atomic cluster; /* for `hello`; or NULL */
	int cancel_fd;
	atomic_bool is_surprised, is_awake;
	struct mp_buf first_params;
	const char *_Atomic joins; /* becomes `cluster` after a greeting */
} mock;
static struct raftkit *rk;

/* ---- the mock server -------------------------------------------------- */

static void
put_number_map(
    const struct frame *f, struct mp_buf *b, const char *key, uint64_t n)
{
	frame_put_ok(b, f->msgid);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, key, n);
}

static void
put_error(const struct frame *f, struct mp_buf *b, enum wire_status status)
{
	const struct wire_error e = {.status = status, .message = "mock"};

	frame_put_error(b, f->msgid);
	wire_put_error(b, &e, true);
	mp_put_nil(b);
}

static bool
serve_frame(const struct frame *f)
{
	struct mp_buf b = {0};
	bool stays = true;

	if (f->type != FRAME_REQUEST)
		return true;
	if (mp_span_eq(f->method, "hello") && mock.cluster != NULL) {
		frame_put_ok(&b, f->msgid);
		mp_put_map(&b, 1);
		mp_put_kv_str(&b, "cluster", mock.cluster);
		if (mock.joins != NULL)
			mock.cluster = mock.joins;
	} else if (mp_span_eq(f->method, "hello")) {
		put_number_map(f, &b, "time", 1);
	} else {
		mock.requests++;
		stays = mock.respond(f, &b);
	}
	if (b.len > 0)
		(void)send(mock.fd, b.data, b.len, MSG_NOSIGNAL);
	mp_buf_release(&b);
	return stays;
}

static void *
mock_thread(void *arg)
{
	while ((mock.fd = accept(mock.listener, NULL, NULL)) >= 0) {
		struct frame_reader reader;
		bool stays = true;
		struct frame f;
		size_t room;

		mock.connections++;
		frame_reader_init(&reader, 65536);
		while (stays) {
			uint8_t *p = frame_room(&reader, &room);
			const ssize_t n = read(mock.fd, p, room);

			stays = n > 0;
			frame_filled(&reader, stays ? (size_t)n : 0);
			while (stays && frame_next(&reader, &f) == 1)
				stays = serve_frame(&f);
		}
		frame_reader_release(&reader);
		(void)close(mock.fd);
	}
	return arg;
}

static void
setup(void)
{
	mock = (struct mock){
	    .dir = "/tmp/rklib.XXXXXX", .address.sun_family = AF_UNIX};
	ck_assert_ptr_nonnull(mkdtemp(mock.dir));
	(void)snprintf(mock.address.sun_path, sizeof(mock.address.sun_path),
	    "%s/socket", mock.dir);
	mock.listener = socket(AF_UNIX, SOCK_STREAM, 0);
	ck_assert_int_eq(bind(mock.listener, (struct sockaddr *)&mock.address,
			     sizeof(mock.address)),
	    0);
	ck_assert_int_eq(listen(mock.listener, 16), 0);
	ck_assert_int_eq(
	    pthread_create(&mock.thread, NULL, mock_thread, NULL), 0);
	rk = raftkit_new();
	ck_assert_int_eq(
	    raftkit_set(rk, "endpoints", mock.address.sun_path), RAFTKIT_OK);
	ck_assert_int_eq(raftkit_set(rk, "timeout", "60s"), RAFTKIT_OK);
}

static void
teardown(void)
{
	raftkit_free(rk);
	(void)shutdown(mock.listener, SHUT_RDWR);
	(void)pthread_join(mock.thread, NULL);
	(void)close(mock.listener);
	(void)unlink(mock.address.sun_path);
	(void)rmdir(mock.dir);
	mp_buf_release(&mock.first_params);
	ck_assert(!mock.is_surprised);
}

/* Return an integer option of a request [key, options], or 0. */
static uint64_t
get_option(const struct frame *f, const char *name)
{
	struct mp_cur c = mp_cur_span(f->params);
	uint64_t value = 0;
	struct mp_map m;
	uint32_t count;

	if (mp_read_array(&c, &count) == 0 && mp_skip(&c) == 0 &&
	    mp_read_mapping(&c, &m) == 0)
		(void)mp_opt_u64(&m, name, &value);
	return value;
}

/* ---- writes ----------------------------------------------------------- */

static int
put(void)
{
	return raftkit_put(rk, BYTES("k"), BYTES("v"), NULL, NULL);
}

static bool
respond_ok(const struct frame *f, struct mp_buf *b)
{
	put_number_map(f, b, "rev", 7);
	return true;
}

/* Disconnect after the first request, and expect the same one again. */
static bool
respond_to_retry(const struct frame *f, struct mp_buf *b)
{
	struct mp_buf *first = &mock.first_params;

	if (mock.requests == 1) {
		mp_put_raw(first, f->params.p, f->params.len);
		return false;
	}
	if (mp_span_compare(f->params, mp_span(first->data, first->len)) != 0 ||
	    memmem(first->data, first->len, BYTES("session")) == NULL)
		mock.is_surprised = true;
	return respond_ok(f, b);
}

static bool
respond_never(const struct frame *f, struct mp_buf *b)
{
	(void)f;
	(void)b;
	return true;
}

static bool
respond_badly(const struct frame *f, struct mp_buf *b)
{
	if (mock.requests == 1)
		put_error(f, b, WIRE_BUG);
	else if (mock.requests == 2)
		put_number_map(f, b, "nonsense", 1);
	else
		put_error(f, b, WIRE_NOSPACE);
	return true;
}

/* Refuse further input, so that the client's next send(2) gets EPIPE. */
static bool
respond_and_stop_reading(const struct frame *f, struct mp_buf *b)
{
	struct pollfd p = {.fd = mock.fd};

	(void)respond_ok(f, b);
	if (mock.requests > 1)
		return true;
	(void)shutdown(mock.fd, SHUT_RD);
	(void)send(mock.fd, b->data, b->len, MSG_NOSIGNAL);
	mp_buf_reset(b);
	(void)poll(&p, 1, LONG_MS); /* until the client disconnects */
	return false;
}

START_TEST(test_write_is_retried_under_one_id)
{
	mock.respond = respond_to_retry;
	ck_assert_int_eq(put(), RAFTKIT_OK);
	ck_assert_uint_eq(mock.requests, 2);
}
END_TEST

START_TEST(test_call_of_kind_once_is_not_retried)
{
	mock.respond = respond_to_retry;
	ck_assert_int_eq(raftkit_call(rk, RAFTKIT_CALL_ONCE, "transfer", NULL,
			     0, NULL, NULL),
	    RAFTKIT_UNKNOWN);
	ck_assert_uint_eq(mock.requests, 1);
}
END_TEST

START_TEST(test_unanswered_write_is_unknown)
{
	mock.respond = respond_ok;
	ck_assert_int_eq(put(), RAFTKIT_OK);
	mock.respond = respond_never;
	ck_assert_int_eq(raftkit_set(rk, "timeout", "100ms"), RAFTKIT_OK);
	/* After a stall, the time may be over before the write is sent. */
	for (int i = 0; put() != RAFTKIT_UNKNOWN; i++)
		ck_assert_int_lt(i, 20);
}
END_TEST

static bool
respond_on_later_connections(const struct frame *f, struct mp_buf *b)
{
	return mock.connections == 1 || respond_ok(f, b);
}

/* Add an address before that of the mock, and set a limit below a second. */
static void
use_first(const char *address)
{
	char list[256];

	(void)snprintf(
	    list, sizeof(list), "%s,%s", address, mock.address.sun_path);
	ck_assert_int_eq(raftkit_set(rk, "endpoints", list), RAFTKIT_OK);
	ck_assert_int_eq(raftkit_set(rk, "timeout", "300ms"), RAFTKIT_OK);
}

START_TEST(test_short_write_leaves_a_stalled_server)
{
	use_first(mock.address.sun_path);
	mock.respond = respond_on_later_connections;
	for (int i = 0; put() != RAFTKIT_OK; i++)
		ck_assert_int_lt(i, 20);
}
END_TEST

START_TEST(test_unsent_write_is_not_applied)
{
	struct raftkit_watch *w;
	struct raftkit_lock *lock;

	ck_assert_int_eq(unlink(mock.address.sun_path), 0);
	ck_assert_int_eq(raftkit_set(rk, "timeout", "30ms"), RAFTKIT_OK);
	ck_assert_int_eq(put(), RAFTKIT_UNAVAILABLE);
	ck_assert_int_eq(
	    raftkit_watch_open(rk, BYTES("k"), 0, 1, &w), RAFTKIT_UNAVAILABLE);
	ck_assert_int_eq(raftkit_lock_acquire(rk, "l", 1000, LONG_MS, &lock),
	    RAFTKIT_UNAVAILABLE);
}
END_TEST

START_TEST(test_only_a_refusal_means_not_applied)
{
	mock.respond = respond_badly;
	ck_assert_int_eq(put(), RAFTKIT_UNKNOWN);
	ck_assert_int_eq(put(), RAFTKIT_UNKNOWN);
	ck_assert_int_eq(put(), RAFTKIT_UNAVAILABLE);
}
END_TEST

START_TEST(test_closed_connection_causes_no_sigpipe)
{
	void (*old)(int) = signal(SIGPIPE, SIG_DFL);

	mock.respond = respond_and_stop_reading;
	ck_assert_int_eq(put(), RAFTKIT_OK);
	ck_assert_int_eq(put(), RAFTKIT_OK);
	(void)signal(SIGPIPE, old);
}
END_TEST

/* ---- settings and arguments ------------------------------------------- */

START_TEST(test_environment_applies_only_on_request)
{
	struct raftkit *bare = raftkit_new();

	mock.respond = respond_ok;
	(void)setenv("RAFT_CLIENT_CONFIG", "", 1);
	(void)setenv("RAFT_ENDPOINTS", mock.address.sun_path, 1);
	(void)setenv("RAFT_GROUP", "orders", 1);
	ck_assert_int_eq(
	    raftkit_delete(bare, BYTES("k"), NULL, NULL), RAFTKIT_INVALID);
	ck_assert_int_eq(put(), RAFTKIT_OK);
	/* An error changes no setting. */
	(void)setenv("RAFT_TIMEOUT", "soon", 1);
	ck_assert_int_eq(raftkit_load_settings(rk), RAFTKIT_INVALID);
	ck_assert_int_eq(put(), RAFTKIT_OK);
	(void)unsetenv("RAFT_TIMEOUT");
	ck_assert_int_eq(raftkit_load_settings(rk), RAFTKIT_OK);
	ck_assert_int_eq(put(), RAFTKIT_INVALID);
	ck_assert_ptr_nonnull(strstr(raftkit_error(), "only group 1"));
	(void)unsetenv("RAFT_GROUP");
	(void)unsetenv("RAFT_ENDPOINTS");
	raftkit_free(bare);
}
END_TEST

static const struct {
	int kind;
	const char *method, *params, *request_id;
} bad_calls[] = {
    {0, "status", "", NULL},
    {RAFTKIT_CALL_READ, NULL, "", NULL},
    {RAFTKIT_CALL_READ, "a.method.with.a.name.of.32.bytes", "", NULL},
    {RAFTKIT_CALL_READ, "hello", "", NULL},
    {RAFTKIT_CALL_READ, "get", "\x92\x01", NULL},
    {RAFTKIT_CALL_READ, "get", "\x90\x90", NULL},
    {RAFTKIT_CALL_READ, "get", "\x80", NULL},
    {RAFTKIT_CALL_ONCE, "put", "\x91\x80", "id"},
    {RAFTKIT_CALL_WRITE, "put", "", NULL},
    {RAFTKIT_CALL_WRITE, "put", "\x92\x80\x01", NULL},
    {RAFTKIT_CALL_WRITE, "put", "\x91\x80", ""},
    {RAFTKIT_CALL_WRITE, "guarded", "\x91\x80", NULL},
};

START_TEST(test_bad_call_is_refused)
{
	mock.respond = respond_ok;
	ck_assert_int_eq(
	    raftkit_call(rk, bad_calls[_i].kind, bad_calls[_i].method,
		bad_calls[_i].params, strlen(bad_calls[_i].params),
		bad_calls[_i].request_id, NULL),
	    RAFTKIT_INVALID);
	ck_assert_uint_eq(mock.requests, 0);
}
END_TEST

/* ---- lists and watches ------------------------------------------------ */

static void
put_page(const struct frame *f, struct mp_buf *b, uint64_t rev, const char *key,
    bool more)
{
	frame_put_ok(b, f->msgid);
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "rev", rev);
	mp_put_kv_bool(b, "more", more);
	mp_put_str(b, "records");
	mp_put_array(b, 1);
	mp_put_map(b, 2);
	mp_put_kv_str(b, "key", key);
	mp_put_kv_u64(b, "mod_rev", 1);
}

/* Discard revision 5 after its first page. */
static bool
respond_with_pages(const struct frame *f, struct mp_buf *b)
{
	const uint64_t rev = get_option(f, "rev");

	if (mock.requests == 1)
		put_page(f, b, 5, "deleted", true);
	else if (rev == 5)
		put_error(f, b, WIRE_COMPACTED);
	else if (mock.requests == 3)
		put_page(f, b, 6, "a", true);
	else
		put_page(f, b, rev == 6 ? 6 : 7, "b", false);
	return true;
}

START_TEST(test_list_has_one_revision)
{
	struct raftkit_result *r;

	mock.respond = respond_with_pages;
	ck_assert_int_eq(raftkit_list(rk, NULL, 0, &r), RAFTKIT_OK);
	ck_assert_uint_eq(raftkit_result_rev(r), 6);
	ck_assert_uint_eq(raftkit_result_count(r), 2);
	ck_assert_str_eq(raftkit_result_record(r, 0)->key, "a");
	ck_assert_str_eq(raftkit_result_record(r, 1)->key, "b");
	raftkit_result_free(r);
}
END_TEST

static void
put_event(struct mp_buf *b, const char *type, uint64_t rev, const char *key,
    bool more)
{
	frame_put_notify(b, "watch.event");
	mp_put_array(b, 3);
	mp_put_u64(b, 1);
	mp_put_map(b, 3);
	mp_put_kv_str(b, "type", type);
	mp_put_kv_u64(b, "rev", rev);
	mp_put_kv_str(b, "key", key);
	mp_put_bool(b, more);
}

/* Respond to the read that checks the position of a watch, if `f` is one. */
static bool
respond_to_check(const struct frame *f, struct mp_buf *b)
{
	if (mp_span_eq(f->method, "watch"))
		return false;
	put_number_map(f, b, "rev", 9);
	return true;
}

/* Disconnect within revision 5 and after it.  Then report a compaction. */
static bool
respond_with_events(const struct frame *f, struct mp_buf *b)
{
	const uint64_t since = get_option(f, "since");

	if (respond_to_check(f, b))
		return true;
	frame_put_ok(b, f->msgid);
	mp_put_u64(b, 1);
	if (mock.requests == 1) {
		put_event(b, "sync", 4, "", false);
		put_event(b, "put", 5, "a", true);
	} else if (since == 4) {
		put_event(b, "put", 5, "a", true);
		put_event(b, "put", 5, "b", false);
	} else if (since == 5) {
		put_event(b, "put", 6, "c", false);
	} else {
		put_event(b, "compacted", 9, "", false);
	}
	return false;
}

/* Wait for the next result in calls that each wait for wait_ms. */
static int
next_result(
    struct raftkit_watch *w, uint32_t wait_ms, struct raftkit_result **r)
{
	const uint64_t end_ms = mono_ms() + LONG_MS;
	int status;

	while (
	    (status = raftkit_watch_next(w, wait_ms, r)) == RAFTKIT_TIMEOUT &&
	    mono_ms() < end_ms)
		(void)poll(NULL, 0, 1);
	return status;
}

START_TEST(test_watch_neither_skips_nor_repeats)
{
	const uint32_t wait_ms = _i == 0 ? 0 : LONG_MS;
	struct raftkit_result *r;
	struct raftkit_watch *w;

	mock.respond = respond_with_events;
	ck_assert_int_eq(raftkit_watch_open(rk, NULL, 0, RAFTKIT_WATCH_PREFIX,
			     RAFTKIT_NOW, &w),
	    RAFTKIT_OK);
	ck_assert_int_eq(next_result(w, wait_ms, &r), RAFTKIT_OK);
	ck_assert_uint_eq(raftkit_result_rev(r), 5);
	ck_assert_uint_eq(raftkit_result_count(r), 2);
	ck_assert_str_eq(raftkit_result_record(r, 0)->key, "a");
	ck_assert_str_eq(raftkit_result_record(r, 1)->key, "b");
	raftkit_result_free(r);
	ck_assert_int_eq(next_result(w, wait_ms, &r), RAFTKIT_OK);
	ck_assert_uint_eq(raftkit_result_count(r), 1);
	ck_assert_str_eq(raftkit_result_record(r, 0)->key, "c");
	raftkit_result_free(r);
	ck_assert_int_eq(next_result(w, wait_ms, &r), RAFTKIT_COMPACTED);
	raftkit_watch_close(w);
}
END_TEST

/* Start a watch at revision 10 and disconnect.  Then be at revision 9. */
static bool
respond_as_new_cluster(const struct frame *f, struct mp_buf *b)
{
	if (respond_to_check(f, b))
		return true;
	frame_put_ok(b, f->msgid);
	mp_put_u64(b, 1);
	put_event(b, mock.requests == 1 ? "sync" : "put", 9 + mock.requests,
	    "a", false);
	return false;
}

START_TEST(test_watch_reports_a_position_ahead_of_the_cluster)
{
	struct raftkit_result *r;
	struct raftkit_watch *w;

	mock.respond = respond_as_new_cluster;
	ck_assert_int_eq(
	    raftkit_watch_open(rk, BYTES("a"), 0, RAFTKIT_NOW, &w), RAFTKIT_OK);
	ck_assert_int_eq(next_result(w, LONG_MS, &r), RAFTKIT_COMPACTED);
	raftkit_watch_close(w);
	ck_assert_int_eq(
	    raftkit_watch_open(rk, BYTES("a"), 0, 10, &w), RAFTKIT_COMPACTED);
}
END_TEST

#define OURS "0123456789abcdef0123456789abcdef"
#define OTHER "ffffffffffffffffffffffffffffffff"
#define EMPTY "00000000000000000000000000000000"

static const struct {
	const char *greeting, *cluster;
	int status;
} successors[] = {
    {OURS, OURS, RAFTKIT_OK},
    {OTHER, OTHER, RAFTKIT_COMPACTED},
    /* The server joins a cluster after its greeting. */
    {EMPTY, OURS, RAFTKIT_OK},
    {EMPTY, OTHER, RAFTKIT_COMPACTED},
};
static atomic_int successor;

/* Start a watch at revision 10 and disconnect.  Then be at revision 20. */
static bool
respond_as_successor(const struct frame *f, struct mp_buf *b)
{
	const bool is_first = mock.requests == 1;

	if (is_first) {
		mock.cluster = successors[successor].greeting;
		mock.joins = successors[successor].cluster;
	}
	if (!mp_span_eq(f->method, "watch")) {
		put_number_map(f, b, "rev", 20);
		return true;
	}
	frame_put_ok(b, f->msgid);
	mp_put_u64(b, 1);
	put_event(b, is_first ? "sync" : "put", is_first ? 10 : 20, "a", false);
	return !is_first;
}

START_TEST(test_watch_continues_only_in_its_cluster)
{
	struct raftkit_result *r;
	struct raftkit_watch *w;

	successor = _i;
	mock.cluster = OURS;
	mock.respond = respond_as_successor;
	ck_assert_int_eq(
	    raftkit_watch_open(rk, BYTES("a"), 0, RAFTKIT_NOW, &w), RAFTKIT_OK);
	ck_assert_int_eq(next_result(w, LONG_MS, &r), successors[_i].status);
	raftkit_result_free(r);
	raftkit_watch_close(w);
}
END_TEST

static bool
move_and_hang_up(const struct frame *f, struct mp_buf *b)
{
	(void)f;
	(void)b;
	mock.cluster = OTHER;
	mock.respond = respond_ok;
	return false;
}

START_TEST(test_call_does_not_continue_in_another_cluster)
{
	mock.cluster = OURS;
	mock.respond = respond_ok;
	ck_assert_int_eq(put(), RAFTKIT_OK);
	mock.respond = move_and_hang_up;
	ck_assert_int_eq(raftkit_put(rk, BYTES("k"), BYTES("v"), "id", NULL),
	    RAFTKIT_UNKNOWN);
	ck_assert_ptr_nonnull(strstr(raftkit_error(), "belongs to " OTHER));
	ck_assert_uint_eq(mock.requests, 2);
	/* The program knows now, so its next call can use the new cluster. */
	ck_assert_int_eq(put(), RAFTKIT_OK);
}
END_TEST

START_TEST(test_cluster_id_keeps_requests_from_another_cluster)
{
	mock.cluster = OTHER;
	mock.respond = respond_ok;
	ck_assert_int_eq(raftkit_set(rk, "cluster-id", "x"), RAFTKIT_INVALID);
	ck_assert_int_eq(raftkit_set(rk, "cluster-id", OURS), RAFTKIT_OK);
	ck_assert_int_eq(raftkit_set(rk, "timeout", "100ms"), RAFTKIT_OK);
	ck_assert_int_eq(put(), RAFTKIT_UNAVAILABLE);
	ck_assert_uint_eq(mock.requests, 0);
	mock.cluster = OURS;
	ck_assert_int_eq(raftkit_set(rk, "timeout", "60s"), RAFTKIT_OK);
	ck_assert_int_eq(put(), RAFTKIT_OK);
}
END_TEST

/* Lag at revision 3.  The cluster has revision 9, or refuses to tell. */
static bool
respond_as_follower(const struct frame *f, struct mp_buf *b)
{
	if (mp_span_eq(f->method, "watch.next")) {
		put_number_map(f, b, "rev", 3);
	} else if (mp_span_eq(f->method, "list")) {
		put_error(f, b, WIRE_NO_LEADER);
	} else if (!respond_to_check(f, b)) {
		frame_put_ok(b, f->msgid);
		mp_put_u64(b, 1);
		put_event(b, "put", 9, "a", false);
	}
	return true;
}

START_TEST(test_watch_waits_for_a_lagging_server)
{
	const unsigned flags = _i == 0 ? 0 : RAFTKIT_WATCH_PREFIX;
	struct raftkit_result *r;
	struct raftkit_watch *w;

	mock.respond = respond_as_follower;
	ck_assert_int_eq(
	    raftkit_watch_open(rk, BYTES("a"), flags, 8, &w), RAFTKIT_OK);
	ck_assert_int_eq(next_result(w, LONG_MS, &r), RAFTKIT_OK);
	raftkit_result_free(r);
	raftkit_watch_close(w);
}
END_TEST

/* Send a change so slowly that it takes longer than a server may be silent. */
static bool
respond_slowly(const struct frame *f, struct mp_buf *b)
{
	const bool is_hopeless = mock.requests > 6;

	if (respond_to_check(f, b))
		return true;
	frame_put_ok(b, f->msgid);
	mp_put_u64(b, 1);
	(void)send(mock.fd, b->data, b->len, MSG_NOSIGNAL);
	mp_buf_reset(b);
	put_event(b, "put", 5, "a", false);
	for (size_t i = 0; i < b->len; i++) {
		(void)poll(NULL, 0, is_hopeless ? 0 : (int)(2800 / b->len));
		(void)send(mock.fd, b->data + i, 1, MSG_NOSIGNAL);
	}
	mp_buf_reset(b);
	mock.is_surprised = is_hopeless;
	return true;
}

START_TEST(test_watch_waits_for_the_rest_of_a_change)
{
	struct raftkit_result *r;
	struct raftkit_watch *w;

	mock.respond = respond_slowly;
	ck_assert_int_eq(
	    raftkit_watch_open(rk, BYTES("a"), 0, 4, &w), RAFTKIT_OK);
	ck_assert_int_eq(raftkit_watch_next(w, LONG_MS, &r), RAFTKIT_OK);
	ck_assert_uint_eq(raftkit_result_rev(r), 5);
	raftkit_result_free(r);
	raftkit_watch_close(w);
}
END_TEST

static bool
is_ready(int fd, int wait_ms)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};

	return poll(&p, 1, wait_ms) == 1;
}

START_TEST(test_watch_resumes_between_calls)
{
	static const int statuses[] = {
	    RAFTKIT_OK, RAFTKIT_OK, RAFTKIT_COMPACTED};
	struct raftkit_result *r;
	struct raftkit_watch *w;

	mock.respond = respond_with_events;
	ck_assert_int_eq(
	    raftkit_watch_open(rk, BYTES("a"), 0, RAFTKIT_NOW, &w), RAFTKIT_OK);
	for (int i = 0; i < 3; i++) {
		ck_assert(is_ready(raftkit_watch_fd(w), LONG_MS));
		ck_assert_int_eq(raftkit_watch_next(w, 0, &r), statuses[i]);
		raftkit_result_free(r);
	}
	raftkit_watch_close(w);
}
END_TEST

/* Send the next change, which has 300 KB, and disconnect. */
static bool
respond_endlessly(const struct frame *f, struct mp_buf *b)
{
	static char key[300000];

	if (!mp_span_eq(f->method, "watch")) {
		put_number_map(f, b, "rev", UINT32_MAX);
		return true;
	}
	memset(key, 'k', sizeof(key) - 1);
	frame_put_ok(b, f->msgid);
	mp_put_u64(b, 1);
	put_event(b, "put", get_option(f, "since") + 1, key, false);
	return false;
}

START_TEST(test_watch_limits_its_queue)
{
	struct raftkit_result *r;
	struct raftkit_watch *w;

	mock.respond = respond_endlessly;
	ck_assert_int_eq(
	    raftkit_watch_open(rk, BYTES("k"), 0, 0, &w), RAFTKIT_OK);
	(void)poll(NULL, 0, 300);
	ck_assert_uint_le(mock.connections, 8);
	for (uint64_t rev = 1; rev < 12; rev++) {
		ck_assert_int_eq(
		    raftkit_watch_next(w, LONG_MS, &r), RAFTKIT_OK);
		ck_assert_uint_eq(raftkit_result_rev(r), rev);
		raftkit_result_free(r);
	}
	raftkit_watch_close(w);
}
END_TEST

/* ---- locks ------------------------------------------------------------ */

static void
put_place(const struct frame *f, struct mp_buf *b, bool is_held)
{
	frame_put_ok(b, f->msgid);
	mp_put_map(b, 5);
	mp_put_kv_bool(b, "held", is_held);
	mp_put_kv_bool(b, "waiting", !is_held);
	mp_put_kv_u64(b, "lease", 3);
	mp_put_kv_u64(b, "token", 42);
	mp_put_kv_u64(b, "order", 1);
}

static bool
respond_with_lock(const struct frame *f, struct mp_buf *b)
{
	put_place(f, b, true);
	return true;
}

static bool
respond_absent(const struct frame *f, struct mp_buf *b)
{
	put_error(f, b, WIRE_ABSENT);
	return true;
}

static bool
is_readable(const struct raftkit_lock *lock, int wait_ms)
{
	return is_ready(raftkit_lock_fd(lock), wait_ms);
}

/* Acquire a lock.  A stall can make the grant late, so try several times. */
static struct raftkit_lock *
acquire(uint32_t ttl_ms)
{
	struct raftkit_lock *lock = NULL;

	mock.respond = respond_with_lock;
	for (int i = 0; i < 20 && lock == NULL; i++)
		(void)raftkit_lock_acquire(rk, "l", ttl_ms, 0, &lock);
	ck_assert_uint_eq(raftkit_lock_token(lock), 42);
	return lock;
}

/* Put a server that never responds before the mock, and return its socket. */
static int
use_stalled_first(struct sockaddr_un *a)
{
	const int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	*a = (struct sockaddr_un){.sun_family = AF_UNIX};
	(void)snprintf(
	    a->sun_path, sizeof(a->sun_path), "%s/stalled", mock.dir);
	ck_assert_int_eq(bind(fd, (struct sockaddr *)a, sizeof(*a)), 0);
	ck_assert_int_eq(listen(fd, 64), 0);
	use_first(a->sun_path);
	return fd;
}

START_TEST(test_short_acquire_leaves_a_stalled_server)
{
	struct sockaddr_un a;
	const int fd = use_stalled_first(&a);

	(void)raftkit_lock_release(acquire(LONG_MS));
	(void)unlink(a.sun_path);
	(void)close(fd);
}
END_TEST

static bool
respond_and_disconnect(const struct frame *f, struct mp_buf *b)
{
	return !respond_ok(f, b);
}

START_TEST(test_lock_starts_at_the_working_server)
{
	struct sockaddr_un a;
	const int fd = use_stalled_first(&a);
	bool has_dialed = true;

	/* If the mock is late, the lock rightly tries the other server. */
	for (int i = 0; i < 10 && has_dialed; i++) {
		use_first(a.sun_path);
		mock.respond = respond_and_disconnect;
		if (put() != RAFTKIT_OK)
			continue;
		while (is_ready(fd, 0))
			(void)close(accept(fd, NULL, NULL));
		(void)raftkit_lock_release(acquire(LONG_MS));
		has_dialed = is_ready(fd, 0);
	}
	(void)unlink(a.sun_path);
	(void)close(fd);
	ck_assert(!has_dialed);
}
END_TEST

START_TEST(test_locks_reuse_a_connection)
{
	for (int i = 0; i < 5; i++)
		ck_assert_int_eq(
		    raftkit_lock_release(acquire(LONG_MS)), RAFTKIT_OK);
	ck_assert_uint_eq(mock.connections, 1);
}
END_TEST

START_TEST(test_loss_is_reported_before_the_expiry)
{
	struct raftkit_lock *lock = acquire(1000);

	/* The server has received all renewals that will succeed. */
	mock.respond = respond_never;
	(void)poll(NULL, 0, 750);
	ck_assert_int_eq(raftkit_lock_check(lock), RAFTKIT_LOST);
	ck_assert(is_readable(lock, 0));
	mock.respond = respond_with_lock;
	ck_assert_int_eq(raftkit_lock_release(lock), RAFTKIT_LOST);
}
END_TEST

/* Return true if the loss comes at the renewal, long before the timer's 70%. */
static bool
is_revocation_noticed(uint32_t ttl_ms)
{
	const uint64_t begun_ms = mono_ms();
	struct raftkit_lock *lock = acquire(ttl_ms);
	uint64_t spent_ms;

	mock.respond = respond_absent;
	ck_assert(is_readable(lock, LONG_MS));
	spent_ms = mono_ms() - begun_ms;
	ck_assert_int_eq(raftkit_lock_release(lock), RAFTKIT_LOST);
	return spent_ms < ttl_ms * 6 / 10;
}

START_TEST(test_revocation_is_reported_at_the_next_renewal)
{
	/* A busy machine needs more time between the two. */
	ck_assert(is_revocation_noticed(600) || is_revocation_noticed(4000) ||
		  is_revocation_noticed(20000));
}
END_TEST

static bool
outlives_ttl(uint32_t ttl_ms)
{
	struct raftkit_lock *lock = acquire(ttl_ms);
	const bool is_held = !is_readable(lock, (int)ttl_ms * 3 / 2) &&
			     raftkit_lock_check(lock) == RAFTKIT_OK;

	(void)raftkit_lock_release(lock);
	return is_held;
}

START_TEST(test_renewed_lock_is_not_lost)
{
	/* On a stalled machine, a short lease is rightly lost. */
	ck_assert(
	    outlives_ttl(600) || outlives_ttl(4000) || outlives_ttl(20000));
}
END_TEST

START_TEST(test_release_reports_a_revoked_lease)
{
	struct raftkit_lock *lock = acquire(10 * LONG_MS);

	mock.respond = respond_absent;
	ck_assert_int_eq(raftkit_lock_check(lock), RAFTKIT_OK);
	ck_assert(!is_readable(lock, 0));
	ck_assert_int_eq(raftkit_lock_release(lock), RAFTKIT_LOST);
}
END_TEST

/* ---- campaigns, cancellation and ephemeral keys ----------------------- */

/* Fail with an unknown outcome first, and then as a full store. */
static bool
respond_unavailable(const struct frame *f, struct mp_buf *b)
{
	put_error(f, b, mock.requests == 1 ? WIRE_BUG : WIRE_NOSPACE);
	return true;
}

static struct raftkit_lock *
campaign(respond_fn *respond)
{
	struct raftkit_lock *lock;

	mock.respond = respond;
	ck_assert_int_eq(
	    raftkit_lock_campaign(rk, "l", "me", LONG_MS, &lock), RAFTKIT_OK);
	return lock;
}

START_TEST(test_campaign_outlasts_an_outage)
{
	struct raftkit_lock *lock = campaign(respond_unavailable);

	for (int i = 0; mock.requests < 2; i++)
		ck_assert(i < LONG_MS / 10 &&
			  !is_ready(raftkit_lock_wait_fd(lock), 10));
	ck_assert_int_eq(raftkit_lock_wait(lock, 0), RAFTKIT_UNAVAILABLE);
	mock.respond = respond_with_lock;
	ck_assert_int_eq(raftkit_lock_wait(lock, LONG_MS), RAFTKIT_OK);
	ck_assert_uint_eq(raftkit_lock_token(lock), 42);
	ck_assert_int_eq(raftkit_lock_release(lock), RAFTKIT_OK);
}
END_TEST

/* Stall until the test wakes the mock.  Expect only copies of one request. */
static bool
respond_after_stall(const struct frame *f, struct mp_buf *b)
{
	struct mp_buf *first = &mock.first_params;

	if (!mp_span_eq(f->method, "lock"))
		return respond_with_lock(f, b);
	if (first->len == 0)
		mp_put_raw(first, f->params.p, f->params.len);
	if (mp_span_compare(f->params, mp_span(first->data, first->len)) != 0)
		mock.is_surprised = true;
	return !mock.is_awake || respond_with_lock(f, b);
}

START_TEST(test_campaign_repeats_its_request_after_a_stall)
{
	struct raftkit_lock *lock;

	ck_assert_int_eq(raftkit_set(rk, "timeout", "100ms"), RAFTKIT_OK);
	lock = campaign(respond_after_stall);
	for (int i = 0; mock.requests < 2 ||
			raftkit_lock_wait(lock, 0) != RAFTKIT_UNAVAILABLE;
	     i++)
		ck_assert(i < LONG_MS / 10 &&
			  !is_ready(raftkit_lock_wait_fd(lock), 10));
	mock.is_awake = true;
	ck_assert_int_eq(raftkit_lock_wait(lock, LONG_MS), RAFTKIT_OK);
	(void)raftkit_lock_release(lock); /* 100 ms can be too short */
}
END_TEST

static bool
respond_denied(const struct frame *f, struct mp_buf *b)
{
	put_error(f, b, WIRE_DENIED);
	return true;
}

START_TEST(test_refusal_ends_a_campaign)
{
	struct raftkit_lock *lock = campaign(respond_denied);

	ck_assert(is_ready(raftkit_lock_wait_fd(lock), LONG_MS));
	ck_assert_int_eq(raftkit_lock_wait(lock, 0), RAFTKIT_DENIED);
	ck_assert_int_eq(raftkit_lock_release(lock), RAFTKIT_LOST);
}
END_TEST

/* Queue the client, and cancel its wait from the thread of the mock. */
static bool
respond_with_place(const struct frame *f, struct mp_buf *b)
{
	if (mp_span_eq(f->method, "lock.wait"))
		return eventfd_write(mock.cancel_fd, 1) == 0;
	mock.revocations += mp_span_eq(f->method, "lease.revoke");
	put_place(f, b, false);
	return true;
}

START_TEST(test_cancelled_acquire_leaves_the_queue)
{
	struct raftkit_lock *lock;

	mock.cancel_fd = eventfd(0, 0);
	mock.respond = respond_with_place;
	ck_assert_int_eq(raftkit_set_cancel_fd(rk, -2), RAFTKIT_INVALID);
	ck_assert_int_eq(raftkit_set_cancel_fd(rk, mock.cancel_fd), RAFTKIT_OK);
	ck_assert_int_eq(raftkit_lock_acquire(rk, "l", LONG_MS, LONG_MS, &lock),
	    RAFTKIT_CANCELLED);
	for (int i = 0; mock.revocations == 0; i++)
		ck_assert(i < 1000 && poll(NULL, 0, 10) == 0);
	/* Calls without a wait still work. */
	ck_assert_int_eq(raftkit_lock_release(acquire(LONG_MS)), RAFTKIT_OK);
	(void)close(mock.cancel_fd);
}
END_TEST

START_TEST(test_cancelled_watch_stays_usable)
{
	const int fd = eventfd(1, 0);
	struct raftkit_result *r;
	struct raftkit_watch *w;
	eventfd_t count;

	mock.respond = respond_as_follower;
	ck_assert_int_eq(raftkit_set_cancel_fd(rk, fd), RAFTKIT_OK);
	ck_assert_int_eq(
	    raftkit_watch_open(rk, BYTES("a"), 0, 8, &w), RAFTKIT_OK);
	ck_assert_int_eq(raftkit_watch_next(w, LONG_MS, &r), RAFTKIT_CANCELLED);
	ck_assert_int_eq(eventfd_read(fd, &count), 0);
	mock.respond = respond_never;
	ck_assert_int_eq(raftkit_watch_next(w, LONG_MS, &r), RAFTKIT_OK);
	ck_assert(!is_ready(raftkit_watch_fd(w), 0));
	raftkit_result_free(r);
	raftkit_watch_close(w);
	(void)close(fd);
}
END_TEST

/* Accept a put at revision 7, and return another client's record for a get. */
static bool
respond_with_newer_key(const struct frame *f, struct mp_buf *b)
{
	if (mp_span_eq(f->method, "put"))
		return respond_ok(f, b);
	if (!mp_span_eq(f->method, "get"))
		mock.is_surprised = true;
	frame_put_ok(b, f->msgid);
	mp_put_map(b, 2);
	mp_put_kv_u64(b, "mod_rev", 8);
	mp_put_kv_u64(b, "lease", 3);
	return true;
}

START_TEST(test_key_that_changed_at_once_is_lost)
{
	struct raftkit_ephemeral *e;

	mock.respond = respond_with_newer_key;
	ck_assert_int_eq(
	    raftkit_ephemeral_put(rk, BYTES("k"), BYTES("v"), LONG_MS, &e),
	    RAFTKIT_OK);
	ck_assert_int_eq(raftkit_ephemeral_release(e), RAFTKIT_LOST);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("library");
	TCase *tc = tcase_create("library");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_test(tc, test_write_is_retried_under_one_id);
	tcase_add_test(tc, test_call_of_kind_once_is_not_retried);
	tcase_add_test(tc, test_unanswered_write_is_unknown);
	tcase_add_test(tc, test_short_write_leaves_a_stalled_server);
	tcase_add_test(tc, test_unsent_write_is_not_applied);
	tcase_add_test(tc, test_only_a_refusal_means_not_applied);
	tcase_add_test(tc, test_closed_connection_causes_no_sigpipe);
	tcase_add_test(tc, test_environment_applies_only_on_request);
	tcase_add_loop_test(tc, test_bad_call_is_refused, 0,
	    sizeof(bad_calls) / sizeof(bad_calls[0]));
	tcase_add_test(tc, test_list_has_one_revision);
	tcase_add_loop_test(tc, test_watch_neither_skips_nor_repeats, 0, 2);
	tcase_add_test(tc, test_watch_reports_a_position_ahead_of_the_cluster);
	tcase_add_loop_test(tc, test_watch_continues_only_in_its_cluster, 0,
	    sizeof(successors) / sizeof(successors[0]));
	tcase_add_test(tc, test_call_does_not_continue_in_another_cluster);
	tcase_add_test(tc, test_cluster_id_keeps_requests_from_another_cluster);
	tcase_add_loop_test(tc, test_watch_waits_for_a_lagging_server, 0, 2);
	tcase_add_test(tc, test_watch_waits_for_the_rest_of_a_change);
	tcase_add_test(tc, test_short_acquire_leaves_a_stalled_server);
	tcase_add_test(tc, test_loss_is_reported_before_the_expiry);
	tcase_add_test(tc, test_revocation_is_reported_at_the_next_renewal);
	tcase_add_test(tc, test_renewed_lock_is_not_lost);
	tcase_add_test(tc, test_release_reports_a_revoked_lease);
	tcase_add_test(tc, test_watch_resumes_between_calls);
	tcase_add_test(tc, test_watch_limits_its_queue);
	tcase_add_test(tc, test_locks_reuse_a_connection);
	tcase_add_test(tc, test_lock_starts_at_the_working_server);
	tcase_add_test(tc, test_campaign_outlasts_an_outage);
	tcase_add_test(tc, test_campaign_repeats_its_request_after_a_stall);
	tcase_add_test(tc, test_refusal_ends_a_campaign);
	tcase_add_test(tc, test_cancelled_acquire_leaves_the_queue);
	tcase_add_test(tc, test_cancelled_watch_stays_usable);
	tcase_add_test(tc, test_key_that_changed_at_once_is_lost);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
