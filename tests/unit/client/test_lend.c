/*
 * test_lend.c - lent bytes reach the server intact and in order, even if their
 * call ends while the server does not read.
 */
#include <check.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/wire/frame.h"
#include "tests/common/suite.h"

#define LEN (1u << 20) /* exceeds the buffers of a socket */
#define TURNS_MAX 100000
#define LONG_MS 60000

static char dir[32];
static struct sockaddr_un address = {.sun_family = AF_UNIX};
static struct event_base *base;
static struct client_set *set;
static struct client *client;
static struct frame_reader reader;
static int listener, peer;
static uint8_t bytes[2][LEN];
static unsigned ended;

static void
setup(void)
{
	struct errtext et;

	ended = 0;
	(void)snprintf(dir, sizeof(dir), "/tmp/test_lend.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(address.sun_path, sizeof(address.sun_path), "%s/s", dir);
	listener = socket(AF_UNIX, SOCK_STREAM, 0);
	ck_assert_int_eq(
	    bind(listener, (struct sockaddr *)&address, sizeof(address)), 0);
	ck_assert_int_eq(listen(listener, 1), 0);
	base = event_base_new();
	ck_assert_int_eq(
	    client_set_new(base,
		&(struct client_config){.endpoints = address.sun_path,
		    .connect_ms = LONG_MS,
		    .stall_ms = LONG_MS},
		&set, &et),
	    0);
	client = client_new(set, 0);
	frame_reader_init(&reader, 2 * LEN);
	for (size_t i = 0; i < LEN; i++) {
		bytes[0][i] = (uint8_t)(i % 251);
		bytes[1][i] = (uint8_t)(i % 241);
	}
}

static void
teardown(void)
{
	client_free(client);
	client_set_free(set);
	event_base_free(base);
	frame_reader_release(&reader);
	(void)close(peer);
	(void)close(listener);
	(void)unlink(address.sun_path);
	(void)rmdir(dir);
}

/* The lender may reuse its bytes as soon as the callback runs. */
static void
end_cb(const struct client_reply *reply, void *lent)
{
	(void)reply;
	memset(lent, 0, LEN);
	ended++;
}

/* Begin a call with the params [bytes[i], i]. */
static void
begin_call(unsigned i)
{
	struct mp_buf b = {0};
	size_t at;

	mp_put_array(&b, 2);
	mp_put_bin_head(&b, LEN);
	at = b.len;
	mp_put_u64(&b, i);
	ck_assert_int_eq(client_call(client, "put", mp_span(b.data, b.len),
			     CLIENT_ONCE, LONG_MS, end_cb, bytes[i]),
	    0);
	client_lend(client_last_call(client), at, mp_span(bytes[i], LEN));
	mp_buf_release(&b);
}

static void
accept_client(void)
{
	for (int i = 0; i < 10; i++)
		(void)event_base_loop(base, EVLOOP_NONBLOCK);
	peer = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
	ck_assert_int_ge(peer, 0);
}

/* Read the next `put`, and check that it is the call of begin_call(i). */
static void
expect_call(unsigned i)
{
	struct frame f = {.type = FRAME_NOTIFY};
	struct mp_span value;
	uint64_t number;
	struct mp_cur c;
	uint32_t count;

	for (int n = 0; !mp_span_eq(f.method, "put"); n++) {
		const int found = frame_next(&reader, &f);
		size_t room;
		uint8_t *p;
		ssize_t len;

		ck_assert(found >= 0 && n < TURNS_MAX);
		if (found == 1)
			continue;
		(void)event_base_loop(base, EVLOOP_NONBLOCK);
		p = frame_room_for(&reader, FRAME_READ_SIZE, &room);
		if ((len = read(peer, p, room)) > 0)
			frame_filled(&reader, (size_t)len);
	}
	c = mp_cur_span(f.params);
	ck_assert(mp_read_array(&c, &count) == 0 &&
		  mp_read_bytes(&c, &value) == 0 &&
		  mp_read_u64(&c, &number) == 0);
	ck_assert_uint_eq(number, i);
	ck_assert_uint_eq(value.len, LEN);
	for (size_t k = 0; k < LEN; k++)
		if (value.p[k] != k % (i == 0 ? 251 : 241))
			ck_abort_msg("byte %zu of call %u is wrong", k, i);
}

START_TEST(test_lent_bytes_arrive_in_order)
{
	begin_call(0);
	begin_call(1);
	accept_client();
	expect_call(0);
	expect_call(1);
}
END_TEST

/* A premature response ends the first call.  Its msgid follows `hello`. */
START_TEST(test_call_ends_before_its_bytes_are_sent)
{
	struct mp_buf b = {0};

	begin_call(0);
	begin_call(1);
	accept_client();
	frame_put_ok(&b, 2);
	mp_put_nil(&b);
	ck_assert_int_eq(write(peer, b.data, b.len), b.len);
	mp_buf_release(&b);
	for (int i = 0; i < TURNS_MAX && ended == 0; i++)
		(void)event_base_loop(base, EVLOOP_NONBLOCK);
	ck_assert_uint_eq(ended, 1);
	expect_call(0);
	expect_call(1);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("lend");
	TCase *t = tcase_create("lend");

	tcase_set_timeout(t, 60);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_lent_bytes_arrive_in_order);
	tcase_add_test(t, test_call_ends_before_its_bytes_are_sent);
	suite_add_tcase(s, t);
	return run_suite(s);
}
