/*
 * test_net.c - addresses and sockets.
 */
#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftd/server/os/net.h"
#include "raftd/server/os/tcp_listener.h"
#include "tests/common/suite.h"

static char dir[64], path[96];
static struct errtext et;

static void
setup(void)
{
	(void)snprintf(dir, sizeof(dir), "/tmp/test_net.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(path, sizeof(path), "%s/s", dir);
	et.text[0] = '\0';
}

static void
teardown(void)
{
	(void)unlink(path);
	ck_assert_int_eq(rmdir(dir), 0);
}

static struct net_addr
addr(const char *text)
{
	struct net_addr a;

	ck_assert_int_eq(net_addr_parse(text, &a, &et), 0);
	return a;
}

static const struct {
	const char *text;
	bool is_unix, is_local, is_numeric;
	const char *host; /* or path */
	unsigned port;
} good[] = {
    {"unix:/a/b", true, true, true, "/a/b", 0},
    {"unix:rel", true, true, true, "rel", 0},
    {"/a:b", true, true, true, "/a:b", 0},
    {"127.0.0.1:1", false, true, true, "127.0.0.1", 1},
    {"127.9.9.9:65535", false, true, true, "127.9.9.9", 65535},
    {"[::1]:7001", false, true, true, "::1", 7001},
    {"localhost:0", false, true, false, "localhost", 0},
    {"0.0.0.0:5", false, false, true, "0.0.0.0", 5},
    {"[::]:5", false, false, true, "::", 5},
    {"192.0.2.1:5", false, false, true, "192.0.2.1", 5},
    {"db.example.org:5", false, false, false, "db.example.org", 5},
    {"127.example.org:5", false, false, false, "127.example.org", 5},
};

START_TEST(test_addresses_are_parsed)
{
	struct net_addr a = addr(good[_i].text);
	struct net_sock s;

	ck_assert_int_eq(a.is_unix, good[_i].is_unix);
	ck_assert_str_eq(a.is_unix ? a.path : a.host, good[_i].host);
	ck_assert_uint_eq(a.port, good[_i].port);
	ck_assert_str_eq(a.text, good[_i].text);
	ck_assert_int_eq(net_addr_is_local(&a), good[_i].is_local);
	ck_assert_int_eq(net_addr_numeric(&a, &s) == 0, good[_i].is_numeric);
}
END_TEST

static const char *const bad[] = {"", "host", ":1", "host:", "host:x",
    "host:1x", "host:+1", "host: 1", "host:65536", "::1:5", "[]:5", "[::1]5",
    "[::1:5", "unix:", "1.2.3.4"};

START_TEST(test_invalid_address_is_refused)
{
	struct net_addr a;

	memset(&a, 'Z', sizeof(a));
	ck_assert_int_eq(net_addr_parse(bad[_i], &a, &et), -EINVAL);
	ck_assert_str_ne(et.text, "");
	ck_assert_int_eq(a.text[0], 'Z'); /* not changed */
}
END_TEST

START_TEST(test_socket_path_length_is_limited)
{
	char text[HOST_ADDR_MAX + 8];
	struct net_addr a;

	memset(text, 'x', sizeof(text));
	text[0] = '/';
	text[107] = '\0';
	ck_assert_int_eq(net_addr_parse(text, &a, &et), 0);
	text[107] = 'x';
	text[108] = '\0';
	ck_assert_int_eq(net_addr_parse(text, &a, &et), -EINVAL);
	text[108] = 'x';
	text[sizeof(text) - 1] = '\0';
	ck_assert_int_eq(net_addr_parse(text, &a, &et), -EINVAL);
}
END_TEST

START_TEST(test_socket_of_a_dead_server_is_replaced)
{
	struct net_addr a = addr(path);
	struct net_listener l, again;

	ck_assert_int_eq(net_listen(&a, &l, &et), 0);
	/* Simulate a crash: the file remains, but no process listens. */
	(void)close(l.fd);
	ck_assert_int_eq(access(path, F_OK), 0);
	ck_assert_int_eq(net_listen(&a, &again, &et), 0);
	net_listener_close(&again);
	ck_assert_int_ne(access(path, F_OK), 0);
}
END_TEST

START_TEST(test_socket_of_a_running_server_is_not_replaced)
{
	struct net_addr a = addr(path);
	struct net_listener l, second;
	struct net_sock to;
	bool done;
	int fd;

	ck_assert_int_eq(net_listen(&a, &l, &et), 0);
	ck_assert_int_eq(net_listen(&a, &second, &et), -EADDRINUSE);
	ck_assert_ptr_nonnull(strstr(et.text, "another server"));
	ck_assert_int_eq(net_addr_numeric(&a, &to), 0);
	fd = net_dial(&to, NULL, &done);
	ck_assert_int_ge(fd, 0);
	ck_assert(done);
	(void)close(fd);
	net_listener_close(&l);
}
END_TEST

START_TEST(test_regular_file_is_never_removed)
{
	struct net_addr a = addr(path);
	struct net_listener l;
	int fd = open(path, O_CREAT | O_WRONLY | O_CLOEXEC, 0600);

	(void)close(fd);
	ck_assert_int_eq(net_listen(&a, &l, &et), -EEXIST);
	ck_assert_int_eq(access(path, F_OK), 0);
}
END_TEST

static void *
close_soon(void *arg)
{
	(void)usleep(200000);
	net_listener_close(arg);
	return NULL;
}

/* The address becomes free after a moment, as after a server was killed. */
START_TEST(test_listen_waits_until_the_address_is_free)
{
	struct net_addr a = addr(_i == 0 ? path : "127.0.0.1:0");
	struct net_listener old, next;
	pthread_t thread;

	ck_assert_int_eq(net_listen(&a, &old, &et), 0);
	a = addr(old.addr.text);
	ck_assert_int_eq(pthread_create(&thread, NULL, close_soon, &old), 0);
	ck_assert_int_eq(net_listen(&a, &next, &et), 0);
	ck_assert_int_eq(pthread_join(thread, NULL), 0);
	net_listener_close(&next);
}
END_TEST

START_TEST(test_close_keeps_the_socket_of_a_later_server)
{
	struct net_addr a = addr(path);
	struct net_listener l, next;
	int fd;

	ck_assert_int_eq(net_listen(&a, &l, &et), 0);
	fd = l.fd;
	(void)unlink(path);
	ck_assert_int_eq(net_listen(&a, &next, &et), 0);
	net_listener_close(&l);
	ck_assert_int_eq(l.fd, -1);
	ck_assert_int_ne(fcntl(fd, F_GETFD), 0);
	ck_assert_int_eq(access(path, F_OK), 0);
	net_listener_close(&next);
	net_listener_close(&next); /* a second call has no effect */
	ck_assert_int_ne(access(path, F_OK), 0);
}
END_TEST

START_TEST(test_port_0_is_replaced_by_the_chosen_port)
{
	struct net_addr a = addr("127.0.0.1:0"), seen;
	struct net_listener l, second;
	struct net_sock to;
	bool done;
	int fd;

	ck_assert_int_eq(net_listen(&a, &l, &et), 0);
	ck_assert_uint_ne(l.addr.port, 0);
	seen = addr(l.addr.text);
	ck_assert_uint_eq(seen.port, l.addr.port);
	ck_assert_int_eq(net_listen(&seen, &second, &et), -EADDRINUSE);
	ck_assert_int_eq(net_addr_numeric(&seen, &to), 0);
	fd = net_dial(&to, NULL, &done);
	ck_assert_int_ge(fd, 0);
	(void)close(fd);
	net_listener_close(&l);
}
END_TEST

/* The result of the resolver for a name.  Port 0 lets tests run in parallel. */
struct name {
	struct addrinfo info[LISTENER_SOCKETS_MAX + 1];
	struct sockaddr_in ip[LISTENER_SOCKETS_MAX + 1];
	unsigned count;
};

/* Return the address 127.96.0.N, which no other test uses. */
static uint32_t
loopback(unsigned n)
{
	return 0x7f600000u + n;
}

static void
add_ip(struct name *n, uint32_t ip)
{
	const unsigned i = n->count++;

	n->ip[i] = (struct sockaddr_in){
	    .sin_family = AF_INET, .sin_addr.s_addr = htonl(ip)};
	n->info[i] = (struct addrinfo){.ai_family = AF_INET,
	    .ai_addr = (struct sockaddr *)&n->ip[i],
	    .ai_addrlen = sizeof(n->ip[i])};
	if (i > 0)
		n->info[i - 1].ai_next = &n->info[i];
}

static int
listen_at(const struct name *n, uint16_t port, struct net_listener *l)
{
	struct net_addr a = addr("name:0");
	int ret, tries = 0;

	a.port = port;
	/* As net_listen() does, retry if the chosen port is partly in use. */
	do
		ret = tcp_listener_open(
		    &a, n->info, &(struct net_others){}, l, &et);
	while (ret == -EADDRINUSE && port == 0 && ++tries < 100);
	return ret;
}

static void
check_accepts(const struct net_listener *l, uint32_t ip)
{
	const struct sockaddr_in to = {.sin_family = AF_INET,
	    .sin_port = htons(l->addr.port),
	    .sin_addr.s_addr = htonl(ip)};
	const int client = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct pollfd p = {.fd = l->fd, .events = POLLIN};

	ck_assert_int_eq(
	    connect(client, (const struct sockaddr *)&to, sizeof(to)), 0);
	ck_assert_int_eq(poll(&p, 1, 60000), 1);
	const int fd = net_accept(l);

	ck_assert_int_ge(fd, 0);
	ck_assert_int_eq(net_accept(l), -EAGAIN);
	(void)close(client);
	(void)close(fd);
}

static int
first_free_descriptor(void)
{
	const int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);

	(void)close(fd);
	return fd;
}

START_TEST(test_name_listens_on_all_addresses_up_to_the_limit)
{
	const int free_fd = first_free_descriptor();
	struct net_listener l;
	struct name n = {};

	for (unsigned i = 1; i <= LISTENER_SOCKETS_MAX; i++)
		add_ip(&n, loopback(i));
	ck_assert_int_eq(listen_at(&n, 0, &l), 0);
	for (unsigned i = 1; i <= LISTENER_SOCKETS_MAX; i++)
		check_accepts(&l, loopback(i));
	net_listener_close(&l);
	add_ip(&n, loopback(LISTENER_SOCKETS_MAX + 1));
	ck_assert_int_eq(listen_at(&n, 0, &l), -E2BIG);
	ck_assert_int_eq(first_free_descriptor(), free_fd);
}
END_TEST

START_TEST(test_repeated_address_and_later_wildcard_are_skipped)
{
	struct net_listener l;
	struct name n = {};

	add_ip(&n, loopback(1));
	add_ip(&n, loopback(1));
	add_ip(&n, INADDR_ANY);
	ck_assert_int_eq(listen_at(&n, 0, &l), 0);
	ck_assert_uint_eq(l.socket_count, 1);
	check_accepts(&l, loopback(1));
	net_listener_close(&l);
}
END_TEST

START_TEST(test_name_fails_if_one_of_its_addresses_is_in_use)
{
	struct net_listener l, other;
	struct name n = {}, taken = {};

	add_ip(&taken, loopback(2));
	ck_assert_int_eq(listen_at(&taken, 0, &other), 0);
	const int free_fd = first_free_descriptor();

	add_ip(&n, loopback(1));
	add_ip(&n, loopback(2));
	add_ip(&n, loopback(3));
	ck_assert_int_eq(listen_at(&n, other.addr.port, &l), -EADDRINUSE);
	ck_assert_int_eq(first_free_descriptor(), free_fd);
	net_listener_close(&other);
}
END_TEST

static Suite *
suite(void)
{
	Suite *s = suite_create("net");
	TCase *t = tcase_create("net");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_loop_test(t, test_addresses_are_parsed, 0,
	    (int)(sizeof(good) / sizeof(good[0])));
	tcase_add_loop_test(t, test_invalid_address_is_refused, 0,
	    (int)(sizeof(bad) / sizeof(bad[0])));
	tcase_add_test(t, test_socket_path_length_is_limited);
	tcase_add_test(t, test_socket_of_a_dead_server_is_replaced);
	tcase_add_test(t, test_socket_of_a_running_server_is_not_replaced);
	tcase_add_test(t, test_regular_file_is_never_removed);
	tcase_add_loop_test(
	    t, test_listen_waits_until_the_address_is_free, 0, 2);
	tcase_add_test(t, test_close_keeps_the_socket_of_a_later_server);
	tcase_add_test(t, test_port_0_is_replaced_by_the_chosen_port);
	tcase_add_test(t, test_name_listens_on_all_addresses_up_to_the_limit);
	tcase_add_test(t, test_repeated_address_and_later_wildcard_are_skipped);
	tcase_add_test(t, test_name_fails_if_one_of_its_addresses_is_in_use);
	suite_add_tcase(s, t);
	return s;
}

int
main(void)
{
	return run_suite(suite());
}
