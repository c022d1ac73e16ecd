/*
 * test_tls.c - TLS connections behave like their sockets.
 *
 * The tests read only after poll(2) has reported input, as an event loop does.
 */
#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/program/module.h"
#include "raftctl/lib/tls/internal.h"
#include "raftctl/lib/tls/issue.h"
#include "raftctl/lib/tls/tls_module.h"
#include "raftctl/lib/wire/frame.h"
#include "tests/common/suite.h"

#define WAIT_MS 30000
#define DATA_LEN (1 << 20)
#define ROUNDS_MAX 1000000

struct side {
	struct tls *tls;
	struct tls_conn *conn;
	int fd;
};

static struct event_base *base;
static struct side client, server;
static enum tls_step client_step, server_step;
static char named_group[64];
static int passed_fd; /* -1: pass_cb() declines; 0: it stores a copy here */
static uint8_t want[DATA_LEN], got[DATA_LEN + TLS_ROOM_MIN];
static size_t got_len;

/* ---- certificates and connections ---------------------------------------- */

/* This test is linked with the objects of tls.so. */
extern const struct issue_calls issue_calls;

const void *
module_load(const char *file, const char *name, struct errtext *et)
{
	(void)file;
	(void)name;
	(void)et;
	return &tls_calls_4;
}

static char *
create(enum issue_role role, const char *name, const char *authority)
{
	struct issue_subject s = {.hosts = "127.0.0.1",
	    .from = time(NULL) - 86400,
	    .until = time(NULL) + 86400};
	struct errtext et = {""};
	char *text;

	(void)snprintf(s.name, sizeof(s.name), "%s", name);
	text = issue_calls.create(role, &s, authority, &et);
	ck_assert_msg(text != NULL, "%s", et.text);
	return text;
}

static void
save(char *path, const char *text)
{
	int fd = mkstemp(path);

	ck_assert_int_eq(write(fd, text, strlen(text)), strlen(text));
	close(fd);
}

static struct tls *
load(const char *name, const char *signer, const char *trusted)
{
	char own[] = "/tmp/test_tls.XXXXXX", ca[] = "/tmp/test_tls.XXXXXX";
	const struct tls_files f = {
	    .authority = ca, .certificate = own, .key = own};
	char *identity = create(ISSUE_PEER, name, signer);
	struct errtext et = {""};
	struct tls *t;
	int r;

	save(own, identity);
	save(ca, trusted);
	free(identity);
	r = tls_new(&f, &t, &et);
	unlink(own);
	unlink(ca);
	ck_assert_msg(r == 0, "%s", et.text);
	return t;
}

static void
connect_sockets(void)
{
	struct sockaddr_in a = {
	    .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	int listener = socket(AF_INET, SOCK_STREAM, 0), small = 40000, on = 1;
	socklen_t len = sizeof(a);

	ck_assert_int_eq(bind(listener, (struct sockaddr *)&a, len), 0);
	ck_assert_int_eq(getsockname(listener, (struct sockaddr *)&a, &len), 0);
	ck_assert_int_eq(listen(listener, 1), 0);
	client.fd = socket(AF_INET, SOCK_STREAM, 0);
	ck_assert_int_eq(connect(client.fd, (struct sockaddr *)&a, len), 0);
	ck_assert_int_eq(fcntl(client.fd, F_SETFL, O_NONBLOCK), 0);
	server.fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK);
	close(listener);
	setsockopt(client.fd, SOL_SOCKET, SO_SNDBUF, &small, sizeof(small));
	setsockopt(client.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
	setsockopt(server.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
}

static void
set_up(bool is_stranger)
{
	char *ca = create(ISSUE_AUTHORITY, "ca", NULL);
	char *other = create(ISSUE_AUTHORITY, "other", NULL);

	base = event_base_new();
	client =
	    (struct side){load("me", is_stranger ? other : ca, ca), NULL, -1};
	server = (struct side){load("server", ca, ca), NULL, -1};
	free(ca);
	free(other);
	connect_sockets();
	named_group[0] = '\0';
	passed_fd = -1;
	got_len = 0;
	for (size_t i = 0; i < DATA_LEN; i++)
		want[i] = (uint8_t)(i % 251);
}

static void
close_side(struct side *s)
{
	tls_close(s->conn);
	s->conn = NULL;
}

static void
teardown(void)
{
	close_side(&client);
	close_side(&server);
	tls_free(client.tls);
	tls_free(server.tls);
	event_base_free(base);
}

static void
wait_for(int fd, short what)
{
	struct pollfd p = {.fd = fd, .events = what};

	ck_assert_int_eq(poll(&p, 1, WAIT_MS), 1);
}

static void
done_cb(enum tls_step step, void *ctx)
{
	*(enum tls_step *)ctx = step;
}

static bool
pass_cb(const char *group, void *ctx)
{
	(void)ctx;
	(void)snprintf(named_group, sizeof(named_group), "%s", group);
	if (passed_fd == 0)
		passed_fd = dup(server.fd);
	return passed_fd > 0;
}

static void
start_server(void)
{
	const struct tls_waiter w = {done_cb, pass_cb, &server_step};

	server_step = TLS_NEEDS_READ;
	server.conn = tls_conn_new(server.tls, server.fd, NULL);
	ck_assert_int_eq(tls_start(server.conn, base, &w), 0);
}

static void
start_client(const char *group)
{
	const struct tls_target to = {"127.0.0.1", group};

	client.conn = tls_conn_new(client.tls, client.fd, &to);
	client_step = tls_handshake(client.conn);
}

static void
finish_client(void)
{
	while (client_step == TLS_NEEDS_READ) {
		wait_for(client.fd, POLLIN);
		client_step = tls_handshake(client.conn);
	}
	ck_assert_int_eq(client_step, TLS_DONE);
}

static enum tls_step
finish_server(void)
{
	while (server_step == TLS_NEEDS_READ)
		ck_assert_int_eq(event_base_loop(base, EVLOOP_ONCE), 0);
	return server_step;
}

static void
establish(void)
{
	set_up(false);
	start_server();
	start_client(NULL);
	finish_client();
	ck_assert_int_eq(finish_server(), TLS_DONE);
}

/* Wait for input, and append it to `got`.  Return false at the end. */
static bool
receive(const struct side *s)
{
	ssize_t n;

	wait_for(s->fd, POLLIN);
	n = s->conn != NULL ? tls_read(s->conn, got + got_len, TLS_ROOM_MIN)
			    : read(s->fd, got + got_len, TLS_ROOM_MIN);
	ck_assert_msg(n >= 0 || errno == EAGAIN, "%s", strerror(errno));
	got_len += n > 0 ? (size_t)n : 0;
	return n != 0;
}

static void
receive_exactly(const struct side *s, size_t len)
{
	while (got_len < len)
		ck_assert(receive(s));
	ck_assert_uint_eq(got_len, len);
	ck_assert_int_eq(memcmp(got, want, len), 0);
}

static void
receive_until_end(const struct side *s, size_t len)
{
	receive_exactly(s, len);
	while (receive(s))
		ck_assert_uint_eq(got_len, len);
}

/* Write `want` from this position until the socket is full. */
static size_t
fill(const struct side *s, size_t at, size_t piece_len)
{
	ssize_t n = 1;

	while (at < DATA_LEN && n > 0) {
		size_t len =
		    DATA_LEN - at < piece_len ? DATA_LEN - at : piece_len;
		const struct iovec v[] = {
		    {want + at, len / 3}, {want + at + len / 3, len - len / 3}};

		n = s->conn != NULL ? tls_writev(s->conn, v, 2)
				    : writev(s->fd, v, 2);
		ck_assert(n > 0 || errno == EAGAIN);
		at += n > 0 ? (size_t)n : 0;
	}
	return at;
}

static void
transfer(const struct side *from, const struct side *to, size_t piece_len)
{
	size_t sent = 0;

	got_len = 0;
	for (int i = 0; i < ROUNDS_MAX && sent < DATA_LEN; i++) {
		sent = fill(from, sent, piece_len);
		receive_exactly(to, sent);
	}
	ck_assert_uint_eq(got_len, DATA_LEN);
}

/* ---- established connections --------------------------------------------- */

static const size_t piece_lens[] = {100, 5000, 16384, 16385, 70000, DATA_LEN};

/* The reader gets exactly the bytes that the writer has counted. */
START_TEST(test_each_written_byte_raises_an_event)
{
	establish();
	transfer(&client, &server, piece_lens[_i]);
	transfer(&server, &client, piece_lens[_i]);
}
END_TEST

START_TEST(test_data_that_follows_the_handshake_raises_an_event)
{
	set_up(false);
	start_client(NULL);
	server.conn = tls_conn_new(server.tls, server.fd, NULL);
	wait_for(server.fd, POLLIN);
	ck_assert_int_eq(tls_handshake(server.conn), TLS_NEEDS_READ);
	finish_client();
	ck_assert_int_eq(tls_write(client.conn, want, 10), 10);
	do
		wait_for(server.fd, POLLIN);
	while (tls_handshake(server.conn) == TLS_NEEDS_READ);
	receive_exactly(&server, 10);
}
END_TEST

START_TEST(test_half_closed_client_gets_its_answer)
{
	establish();
	ck_assert_int_eq(tls_write(client.conn, want, 10), 10);
	ck_assert(_i == 0 ? tls_end_output(client.conn)
			  : shutdown(client.fd, SHUT_WR) == 0);
	receive_until_end(&server, 10);
	transfer(&server, &client, 70000);
}
END_TEST

/* The client's close_notify arrives with data, but its socket stays open. */
START_TEST(test_end_of_tls_alone_raises_an_event)
{
	int real, pair[2];
	ssize_t n;

	establish();
	real = dup(client.fd);
	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
	ck_assert_int_eq(dup2(pair[0], client.fd), client.fd);
	ck_assert_int_eq(tls_write(client.conn, want, 10), 10);
	ck_assert(tls_end_output(client.conn));
	n = read(pair[1], got, sizeof(got));
	ck_assert_int_eq(write(real, got, (size_t)n), n);
	receive_until_end(&server, 10);
	close(real);
	close(pair[0]);
	close(pair[1]);
}
END_TEST

START_TEST(test_close_with_unread_input_delivers_the_output)
{
	size_t sent;

	establish();
	ck_assert_int_eq(tls_write(client.conn, want, 10), 10);
	wait_for(server.fd, POLLIN);
	sent = fill(&server, 0, 70000);
	close_side(&server);
	receive_until_end(&client, sent);
}
END_TEST

/*
 * Return a socket that holds the server's output, so that the test alone
 * decides when there is room.  forward() passes the output on.
 */
static int
divert_output(int *real)
{
	int pair[2], small = 1;

	*real = dup(server.fd);
	ck_assert_int_eq(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
	setsockopt(pair[0], SOL_SOCKET, SO_SNDBUF, &small, sizeof(small));
	ck_assert_int_eq(dup2(pair[0], server.fd), server.fd);
	close(pair[0]);
	return pair[1];
}

static void
forward(int from, int to)
{
	uint8_t data[TLS_ROOM_MIN];
	ssize_t n = read(from, data, sizeof(data));

	if (n > 0)
		ck_assert_int_eq(write(to, data, (size_t)n), n);
}

/* Write small records until the socket is full, and return the count. */
static size_t
fill_with_records(size_t len)
{
	size_t sent = 0;
	ssize_t n;

	while ((n = tls_write(server.conn, want + sent, len)) > 0)
		sent += (size_t)n;
	ck_assert_int_eq(errno, EAGAIN);
	return sent;
}

enum after_full { LONGER_WRITE, SHORTER_WRITE, NO_WRITE, SHORT_RECORDS };

/* A client relies on this when it reports a request as not sent. */
START_TEST(test_peer_gets_only_the_counted_bytes)
{
	int real, held;
	size_t sent;
	ssize_t n;

	set_up(false);
	if (_i == SHORT_RECORDS)
		SSL_CTX_set_tlsext_max_fragment_length(
		    client.tls->ctx, TLSEXT_max_fragment_length_512);
	start_server();
	start_client(NULL);
	finish_client();
	ck_assert_int_eq(finish_server(), TLS_DONE);
	held = divert_output(&real);
	sent = fill_with_records(_i == SHORT_RECORDS ? 16000 : 100);
	forward(held, real);
	if (_i == LONGER_WRITE) {
		n = tls_write(server.conn, want + sent, 16000);
		sent += n > 0 ? (size_t)n : 0;
	} else if (_i == SHORTER_WRITE) {
		ck_assert_int_eq(tls_write(server.conn, want + sent, 99), -1);
		ck_assert_int_eq(errno, EINVAL);
	}
	forward(held, real);
	close_side(&server);
	forward(held, real);
	close(held);
	close(real);
	receive_until_end(&client, sent);
}
END_TEST

/* A socket for packets shows where each system call has ended. */
START_TEST(test_records_share_a_system_call)
{
	const ssize_t len = 100000;
	int pair[2];

	establish();
	ck_assert_int_eq(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair), 0);
	ck_assert_int_eq(dup2(pair[0], server.fd), server.fd);
	ck_assert_int_eq(tls_write(server.conn, want, (size_t)len), len);
	ck_assert_int_gt(read(pair[1], got, DATA_LEN), len);
	ck_assert_ptr_null(server.conn->unsent);
	close(pair[0]);
	close(pair[1]);
}
END_TEST

/* The socket takes only a part of a record in each call. */
START_TEST(test_each_record_of_a_batch_is_counted_at_its_end)
{
	int real, held;
	size_t sent = 0;

	establish();
	held = divert_output(&real);
	for (int i = 0; i < ROUNDS_MAX && sent < DATA_LEN; i++) {
		sent = fill(&server, sent, DATA_LEN);
		forward(held, real);
		receive_exactly(&client, sent);
	}
	ck_assert_uint_eq(got_len, DATA_LEN);
	close(held);
	close(real);
}
END_TEST

START_TEST(test_blocked_output_keeps_no_room_for_a_batch)
{
	const size_t len = 20000;
	int real, held;

	establish();
	held = divert_output(&real);
	(void)fill_with_records(len);
	ck_assert_uint_gt(server.conn->unsent_len, 0);
	ck_assert_uint_lt(server.conn->unsent_cap, 2 * len);
	close(held);
	close(real);
}
END_TEST

/* A socket for packets drops the rest of a packet after a short read. */
START_TEST(test_one_system_call_reads_many_records)
{
	const ssize_t len = 100000;
	int pair[2];

	establish();
	ck_assert_int_eq(
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, pair), 0);
	ck_assert_int_eq(dup2(pair[0], server.fd), server.fd);
	ck_assert_int_eq(dup2(pair[1], client.fd), client.fd);
	ck_assert_int_eq(tls_write(server.conn, want, (size_t)len), len);
	ck_assert_int_eq(tls_read(client.conn, got, DATA_LEN), len);
	ck_assert_int_eq(memcmp(got, want, (size_t)len), 0);
	close(pair[0]);
	close(pair[1]);
}
END_TEST

/* The data of the first record fills the gap before the encrypted input. */
START_TEST(test_last_byte_of_a_record_arrives_with_further_records)
{
	const ssize_t full = SSL3_RT_MAX_PLAIN_LENGTH, len = 4 * full;
	uint8_t last;
	int pair[2];
	ssize_t n;

	establish();
	ck_assert_int_eq(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
	ck_assert_int_eq(dup2(pair[0], server.fd), server.fd);
	ck_assert_int_eq(dup2(pair[1], client.fd), client.fd);
	ck_assert_int_eq(tls_write(server.conn, want, (size_t)full), full);
	n = read(client.fd, got, DATA_LEN) - 1;
	ck_assert_int_gt(n, full);
	last = got[n];
	ck_assert_int_eq(write(server.fd, got, (size_t)n), n);
	ck_assert_int_eq(tls_read(client.conn, got, DATA_LEN), -1);
	ck_assert_int_eq(errno, EAGAIN);
	ck_assert_int_eq(write(server.fd, &last, 1), 1);
	ck_assert_int_eq(
	    tls_write(server.conn, want + full, (size_t)(len - full)),
	    len - full);
	ck_assert_int_eq(tls_read(client.conn, got, DATA_LEN), len);
	ck_assert_int_eq(memcmp(got, want, (size_t)len), 0);
	close(pair[0]);
	close(pair[1]);
}
END_TEST

/* Ask for new keys, and let the server read up to the data that follows. */
static void
update_keys(int count)
{
	for (int i = 0; i < count; i++) {
		ck_assert_int_eq(
		    SSL_key_update(client.conn->ssl, SSL_KEY_UPDATE_REQUESTED),
		    1);
		ck_assert_int_eq(SSL_do_handshake(client.conn->ssl), 1);
	}
	ck_assert_int_eq(tls_write(client.conn, want, 10), 10);
	got_len = 0;
	receive_exactly(&server, 10);
	got_len = 0;
}

/* Write until the server keeps a part of a record. */
static size_t
block_output(void)
{
	int small = 40000, window = 100000;

	establish();
	setsockopt(client.fd, SOL_SOCKET, SO_RCVBUF, &window, sizeof(window));
	setsockopt(server.fd, SOL_SOCKET, SO_SNDBUF, &small, sizeof(small));
	return fill(&server, 0, DATA_LEN);
}

START_TEST(test_key_updates_do_not_disturb_blocked_output)
{
	size_t sent = block_output();

	ck_assert_uint_lt(sent, DATA_LEN);
	update_keys(4);
	for (int i = 0; i < ROUNDS_MAX && got_len < DATA_LEN; i++) {
		receive_exactly(&client, sent);
		sent = fill(&server, sent, DATA_LEN);
	}
	ck_assert_uint_eq(got_len, DATA_LEN);
}
END_TEST

START_TEST(test_key_updates_send_no_uncounted_bytes)
{
	size_t sent = block_output();

	receive_exactly(&client, sent);
	update_keys(4);
	close_side(&server);
	got_len = sent;
	memcpy(got, want, sent);
	receive_until_end(&client, sent);
}
END_TEST

START_TEST(test_unread_key_updates_are_limited)
{
	size_t sent = block_output();

	/* More at once could fill the client's socket. */
	for (int i = 0; i < 1500; i++)
		update_keys(2);
	ck_assert_int_eq(
	    tls_write(server.conn, want + sent, DATA_LEN - sent), -1);
	ck_assert_int_eq(errno, ENOBUFS);
}
END_TEST

START_TEST(test_changed_record_is_an_error)
{
	static const uint8_t forged[5 + 32] = {23, 3, 3, 0, 32};

	establish();
	ck_assert_int_eq(
	    write(client.fd, forged, sizeof(forged)), sizeof(forged));
	wait_for(server.fd, POLLIN);
	ck_assert_int_eq(tls_read(server.conn, got, TLS_ROOM_MIN), -1);
	ck_assert_int_eq(errno, EPROTO);
	ck_assert_int_eq(tls_write(server.conn, want, 1), -1);
}
END_TEST

/* Servers keep an incomplete message in a buffer of exactly its length. */
START_TEST(test_small_frame_buffer_grows_enough)
{
	struct frame_reader r;
	size_t room;

	set_up(false);
	frame_reader_init(&r, DATA_LEN);
	r.data = calloc(1, 3);
	r.end = r.cap = 3;
	ck_assert_ptr_nonnull(frame_room(&r, &room));
	ck_assert_uint_ge(room, TLS_ROOM_MIN);
	frame_reader_release(&r);
	close(client.fd);
	close(server.fd);
}
END_TEST

/* ---- handshakes ---------------------------------------------------------- */

/* establish() finishes the client before it runs the server's loop. */
START_TEST(test_handshake_needs_no_turn_of_the_loop)
{
	char name[TLS_NAME_MAX];

	establish();
	ck_assert(tls_name(server.conn, name));
	ck_assert_str_eq(name, "me");
	ck_assert_ptr_null(tls_refusal(server.conn));
	ck_assert_str_eq(named_group, "");
}
END_TEST

START_TEST(test_close_cancels_a_handshake)
{
	char byte;

	set_up(false);
	start_server();
	close_side(&server);
	wait_for(client.fd, POLLIN);
	ck_assert_int_eq(read(client.fd, &byte, 1), 0);
	ck_assert_int_eq(event_base_loop(base, EVLOOP_ONCE), 0);
	ck_assert_int_eq(server_step, TLS_NEEDS_READ);
	ck_assert_int_eq(fcntl(server.fd, F_GETFD), -1);
	close(client.fd);
}
END_TEST

START_TEST(test_both_sides_learn_of_a_refusal)
{
	set_up(true);
	start_server();
	start_client(NULL);
	finish_client();
	ck_assert_int_eq(finish_server(), TLS_REFUSED);
	ck_assert_ptr_nonnull(strstr(tls_refusal(server.conn),
	    "'me' is signed by 'other', a CA that is not trusted here"));
	close_side(&server);
	ck_assert_int_eq(tls_write(client.conn, want, 10), 10);
	wait_for(client.fd, POLLIN);
	ck_assert_int_eq(tls_read(client.conn, got, TLS_ROOM_MIN), -1);
	ck_assert_ptr_nonnull(
	    strstr(tls_refusal(client.conn), "refuses our certificate"));
}
END_TEST

START_TEST(test_socket_is_passed_before_the_handshake)
{
	set_up(false);
	passed_fd = 0;
	start_server();
	start_client("orders");
	ck_assert_int_eq(finish_server(), TLS_PASSED);
	ck_assert_str_eq(named_group, "orders");
	close_side(&server);
	server.fd = passed_fd;
	passed_fd = -1;
	start_server();
	/* The second process gets the name, too, and keeps the socket. */
	ck_assert_int_eq(event_base_loop(base, EVLOOP_ONCE), 0);
	finish_client();
	ck_assert_int_eq(finish_server(), TLS_DONE);
	transfer(&client, &server, 70000);
}
END_TEST

/* ---- relays -------------------------------------------------------------- */

static struct side
start_relay(void)
{
	int pair[2];

	establish();
	ck_assert_int_eq(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
	tls_relay(server.conn, pair[0]);
	server.conn = NULL;
	ck_assert_uint_eq(tls_relays(server.tls), 1);
	return (struct side){.fd = pair[1]};
}

START_TEST(test_relay_delivers_everything_before_it_closes)
{
	struct side near = start_relay();
	size_t sent;

	transfer(&client, &near, 70000);
	transfer(&near, &client, 70000);
	got_len = 0;
	sent = fill(_i == 0 ? &near : &client, 0, 70000);
	if (_i == 0) {
		close(near.fd);
		receive_until_end(&client, sent);
	} else {
		close_side(&client);
		receive_until_end(&near, sent);
		close(near.fd);
	}
	ck_assert_uint_eq(tls_relays(server.tls), 0);
}
END_TEST

START_TEST(test_relay_reports_a_refusal)
{
	const struct tls_waiter w = {done_cb, NULL, &client_step};
	const struct tls_target to = {
	    _i == 0 ? "127.0.0.1" : "127.0.0.2", NULL};
	struct side near = {.conn = NULL};
	int pair[2];

	set_up(_i == 0);
	start_server();
	client_step = TLS_NEEDS_READ;
	client.conn = tls_conn_new(client.tls, client.fd, &to);
	ck_assert_int_eq(tls_start(client.conn, base, &w), 0);
	while (client_step == TLS_NEEDS_READ)
		ck_assert_int_eq(event_base_loop(base, EVLOOP_ONCE), 0);
	ck_assert_int_eq(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
	tls_relay(client.conn, pair[0]);
	client.conn = NULL;
	near.fd = pair[1];
	ck_assert(receive(&near));
	ck_assert(!receive(&near));
	close(near.fd);
	got[got_len] = '\0';
	ck_assert_int_eq(got[0], TLS_REFUSAL_MARK);
	ck_assert_ptr_nonnull(strstr((char *)got,
	    _i == 0 ? "refuses our certificate" : "not for 127.0.0.2"));
}
END_TEST

static Suite *
suite(void)
{
	Suite *s = suite_create("tls");
	TCase *t = tcase_create("tls");

	tcase_add_checked_fixture(t, NULL, teardown);
	tcase_add_loop_test(t, test_each_written_byte_raises_an_event, 0,
	    sizeof(piece_lens) / sizeof(piece_lens[0]));
	tcase_add_test(t, test_data_that_follows_the_handshake_raises_an_event);
	tcase_add_loop_test(t, test_half_closed_client_gets_its_answer, 0, 2);
	tcase_add_test(t, test_end_of_tls_alone_raises_an_event);
	tcase_add_test(t, test_close_with_unread_input_delivers_the_output);
	tcase_add_loop_test(
	    t, test_peer_gets_only_the_counted_bytes, 0, SHORT_RECORDS + 1);
	tcase_add_test(t, test_records_share_a_system_call);
	tcase_add_test(t, test_each_record_of_a_batch_is_counted_at_its_end);
	tcase_add_test(t, test_blocked_output_keeps_no_room_for_a_batch);
	tcase_add_test(t, test_one_system_call_reads_many_records);
	tcase_add_test(
	    t, test_last_byte_of_a_record_arrives_with_further_records);
	tcase_add_test(t, test_key_updates_do_not_disturb_blocked_output);
	tcase_add_test(t, test_key_updates_send_no_uncounted_bytes);
	tcase_add_test(t, test_unread_key_updates_are_limited);
	tcase_add_test(t, test_changed_record_is_an_error);
	tcase_add_test(t, test_small_frame_buffer_grows_enough);
	tcase_add_test(t, test_handshake_needs_no_turn_of_the_loop);
	tcase_add_test(t, test_close_cancels_a_handshake);
	tcase_add_test(t, test_both_sides_learn_of_a_refusal);
	tcase_add_test(t, test_socket_is_passed_before_the_handshake);
	tcase_add_loop_test(
	    t, test_relay_delivers_everything_before_it_closes, 0, 2);
	tcase_add_loop_test(t, test_relay_reports_a_refusal, 0, 2);
	suite_add_tcase(s, t);
	return s;
}

int
main(void)
{
	return run_suite(suite());
}
