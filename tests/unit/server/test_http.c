/*
 * test_http.c - the small HTTP server, its limits, and the format of metrics.
 */
#include <check.h>
#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftd/host/report/metrics.h"
#include "raftd/server/monitor/http.h"
#include "tests/common/suite.h"

#define TURNS_MAX 2000

static char dir[64], path[96];
static struct event_base *base;
static struct http *http;
static size_t body_len;

static void
page(void *ctx, const char *name, struct http_answer *a)
{
	uint8_t *p;

	(void)ctx;
	if (strcmp(name, "/") != 0) {
		a->status = 404;
		return;
	}
	p = mp_buf_reserve(&a->body, body_len);
	memset(p, 'x', body_len);
	a->body.len += body_len;
}

static void
setup(void)
{
	struct net_listener l;
	struct net_addr addr;

	(void)snprintf(dir, sizeof(dir), "/tmp/test_http.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(path, sizeof(path), "%s/s", dir);
	base = event_base_new();
	ck_assert_int_eq(net_addr_parse(path, &addr, NULL), 0);
	ck_assert_int_eq(net_listen(&addr, &l, NULL), 0);
	ck_assert_int_eq(http_new(base, &l, page, NULL, &http), 0);
	body_len = 3;
}

static void
teardown(void)
{
	http_free(http);
	event_base_free(base);
	ck_assert_int_eq(rmdir(dir), 0);
}

static int
dial(void)
{
	struct net_addr addr;
	struct net_sock s = {.len = 0};
	bool done;
	int fd;

	ck_assert_int_eq(net_addr_parse(path, &addr, NULL), 0);
	ck_assert_int_eq(net_addr_numeric(&addr, &s), 0);
	fd = net_dial(&s, NULL, &done);
	ck_assert_int_ge(fd, 0);
	return fd;
}

static void
turn(void)
{
	(void)event_base_loop(base, EVLOOP_NONBLOCK);
}

/* Read until the server closes the connection.  Return the length. */
static size_t
read_answer(int fd, char *buf, size_t size)
{
	size_t len = 0;
	ssize_t n;

	for (int i = 0; i < TURNS_MAX; i++) {
		turn();
		n = recv(fd, buf + len, size - 1 - len, MSG_DONTWAIT);
		if (n == 0 || (n < 0 && errno != EAGAIN)) {
			buf[len] = '\0';
			return len;
		}
		if (n < 0)
			(void)usleep(1000);
		else
			len += (size_t)n;
	}
	ck_abort_msg("no response, and the connection stays open");
}

static void
send_request(const char *request, char *buf, size_t size)
{
	int fd = dial();

	ck_assert_int_eq(
	    send(fd, request, strlen(request), 0), (ssize_t)strlen(request));
	(void)read_answer(fd, buf, size);
	(void)close(fd);
	turn();
}

static const struct {
	const char *text;
	int ret;
	const char *path;
	bool is_get, is_head;
} heads[] = {
    {"GET / HTTP/1.1\r\n\r\n", 1, "/", true, false},
    {"GET /metrics?a=b HTTP/1.0\r\nHost: x\r\n\r\n", 1, "/metrics", true,
	false},
    {"GET http://x:1/metrics?a HTTP/1.1\n\n", 1, "/metrics", true, false},
    {"GET HTTPS://x?a/b HTTP/1.1\n\n", 1, "/", true, false},
    {"HEAD /a HTTP/1.1\n\n", 1, "/a", false, true},
    {"POST /a HTTP/1.1\r\n\r\n{}", 1, "/a", false, false},
    {"GETS / HTTP/1.1\r\n\r\n", 1, "/", false, false},
    {"GET / HTTP/1.1\r\n", 0, NULL, false, false},
    {"GET / HTTP/1.1\r\nA: b\r\n", 0, NULL, false, false},
    {"GET / HT", 0, NULL, false, false},
    {"", 0, NULL, false, false},
    {"\r\n", -EPROTO, NULL, false, false},
    {"GET /\r\n\r\n", -EPROTO, NULL, false, false},
    {"GET  / HTTP/1.1\r\n\r\n", -EPROTO, NULL, false, false},
    {"GET / HTTP/2.0\r\n\r\n", -EPROTO, NULL, false, false},
    {"GET / HTTP/1.1 \r\n\r\n", -EPROTO, NULL, false, false},
    {"GET /\x01 HTTP/1.1\r\n\r\n", -EPROTO, NULL, false, false},
};

START_TEST(test_request_heads_are_parsed)
{
	struct http_request r = {.path = "untouched"};
	int ret = http_parse(heads[_i].text, strlen(heads[_i].text), &r);

	ck_assert_int_eq(ret, heads[_i].ret);
	ck_assert_str_eq(r.path, ret == 1 ? heads[_i].path : "untouched");
	ck_assert_int_eq(r.is_get, heads[_i].is_get);
	ck_assert_int_eq(r.is_head, heads[_i].is_head);
}
END_TEST

START_TEST(test_too_long_path_matches_no_page)
{
	char text[HTTP_PATH_LEN_MAX + 64];
	struct http_request r;
	int n = snprintf(text, sizeof(text), "GET /%0*d HTTP/1.1\r\n\r\n",
	    HTTP_PATH_LEN_MAX - 1, 0);

	ck_assert_int_eq(http_parse(text, (size_t)n, &r), 1);
	ck_assert_str_eq(r.path, "");
}
END_TEST

START_TEST(test_server_answers_requests)
{
	char buf[1024];

	send_request("GET / HTTP/1.1\r\n\r\n", buf, sizeof(buf));
	ck_assert_ptr_nonnull(strstr(buf, "HTTP/1.1 200 OK\r\n"));
	ck_assert_ptr_nonnull(strstr(buf, "Content-Length: 3\r\n"));
	ck_assert_str_eq(buf + strlen(buf) - 7, "\r\n\r\nxxx");
	send_request("HEAD / HTTP/1.1\r\n\r\n", buf, sizeof(buf));
	ck_assert_ptr_nonnull(strstr(buf, "Content-Length: 3\r\n"));
	ck_assert_str_eq(buf + strlen(buf) - 4, "\r\n\r\n");
	send_request("GET /x HTTP/1.1\r\n\r\n", buf, sizeof(buf));
	ck_assert_ptr_nonnull(strstr(buf, "404 Not Found"));
	send_request("PUT / HTTP/1.1\r\n\r\n", buf, sizeof(buf));
	ck_assert_ptr_nonnull(strstr(buf, "405 Method"));
	send_request("nonsense\n", buf, sizeof(buf));
	ck_assert_ptr_nonnull(strstr(buf, "400 Bad"));
}
END_TEST

static int passed_fd;
static char passed[256];
static size_t passed_len;

static bool
pass_connection(void *ctx, const char *name, int fd, const void *p, size_t len)
{
	(void)ctx;
	if (strncmp(name, "/else/", 6) != 0)
		return false;
	passed_fd = dup(fd);
	memcpy(passed, p, len);
	passed_len = len;
	return true;
}

START_TEST(test_connection_is_passed_to_another_process)
{
	static const char request[] = "GET /else/where HTTP/1.1\r\n\r\n";
	static const char ours[] = "GET / HTTP/1.1\r\n\r\n";
	char buf[1024];
	int fd = dial();

	http_set_pass(http, pass_connection, NULL);
	ck_assert_int_eq(
	    send(fd, request, strlen(request), 0), (ssize_t)strlen(request));
	for (int i = 0; i < TURNS_MAX && passed_len == 0; i++)
		turn();
	ck_assert_uint_eq(passed_len, strlen(request));
	ck_assert_int_eq(memcmp(passed, request, passed_len), 0);
	/* The other process serves the page as usual. */
	http_add_connection(http, passed_fd, ours, strlen(ours));
	(void)read_answer(fd, buf, sizeof(buf));
	ck_assert_ptr_nonnull(strstr(buf, "200 OK"));
	ck_assert_ptr_nonnull(strstr(buf, "\r\n\r\nxxx"));
	(void)close(fd);
	send_request(ours, buf, sizeof(buf));
	ck_assert_ptr_nonnull(strstr(buf, "200 OK"));
}
END_TEST

START_TEST(test_too_long_head_is_refused)
{
	static char text[HTTP_HEAD_LEN_MAX + 1];
	char buf[1024];

	memset(text, 'a', sizeof(text) - 1);
	memcpy(text, "GET / HTTP/1.1\r\n", 16);
	send_request(text, buf, sizeof(buf));
	ck_assert_ptr_nonnull(strstr(buf, "431 Request"));
}
END_TEST

START_TEST(test_long_answer_is_complete)
{
	static char buf[4 << 20];
	const char *request = "GET / HTTP/1.1\r\n\r\n";
	int fd = dial();
	size_t len;

	body_len = 3 << 20; /* more than the socket buffer */
	ck_assert_int_gt(send(fd, request, strlen(request), 0), 0);
	len = read_answer(fd, buf, sizeof(buf));
	ck_assert_uint_eq(
	    (size_t)(strstr(buf, "\r\n\r\n") - buf) + 4 + body_len, len);
	(void)close(fd);
}
END_TEST

START_TEST(test_slow_client_is_disconnected)
{
	struct http_stat st;
	char buf[64];
	int fd;

	http_set_time_limit(http, 20);
	fd = dial();
	ck_assert_int_eq(send(fd, "GET", 3, 0), 3);
	ck_assert_uint_eq(read_answer(fd, buf, sizeof(buf)), 0);
	(void)close(fd);
	http_stat(http, &st);
	ck_assert_uint_eq(st.late, 1);
	ck_assert_uint_eq(st.answered, 0);
}
END_TEST

START_TEST(test_new_connection_replaces_the_oldest)
{
	int fd[HTTP_CONNECTIONS_MAX + 1];
	struct http_stat st;
	char buf[1024];

	for (int i = 0; i <= HTTP_CONNECTIONS_MAX; i++) {
		fd[i] = dial();
		turn();
	}
	http_stat(http, &st);
	ck_assert_uint_eq(st.accepted, HTTP_CONNECTIONS_MAX + 1);
	ck_assert_uint_eq(st.crowded, 1);
	ck_assert_uint_eq(read_answer(fd[0], buf, sizeof(buf)), 0);
	ck_assert_int_eq(send(fd[1], "GET / HTTP/1.1\n\n", 16, 0), 16);
	ck_assert_uint_gt(read_answer(fd[1], buf, sizeof(buf)), 0);
	for (int i = 0; i <= HTTP_CONNECTIONS_MAX; i++)
		(void)close(fd[i]);
}
END_TEST

/* ---- metrics ------------------------------------------------------------ */

START_TEST(test_bucket_includes_its_upper_bound)
{
	struct histogram h = {.sum_ns = 0};

	histogram_add(&h, 0);
	histogram_add(&h, HISTOGRAM_UNIT_NS);
	ck_assert_uint_eq(h.bucket[0], 2);
	histogram_add(&h, HISTOGRAM_UNIT_NS + 1);
	histogram_add(&h, 2 * HISTOGRAM_UNIT_NS);
	ck_assert_uint_eq(h.bucket[1], 2);
	for (unsigned i = 2; i + 1 < HISTOGRAM_BUCKETS; i++) {
		histogram_add(&h, ((uint64_t)HISTOGRAM_UNIT_NS << i) - 1);
		histogram_add(&h, (uint64_t)HISTOGRAM_UNIT_NS << i);
		ck_assert_uint_eq(h.bucket[i], 2);
	}
	histogram_add(&h, UINT64_MAX);
	ck_assert_uint_eq(h.bucket[HISTOGRAM_BUCKETS - 1], 1);
}
END_TEST

START_TEST(test_labels_are_escaped)
{
	char buf[METRIC_LABEL_MAX], longer[2 * METRIC_LABEL_MAX];

	ck_assert_str_eq(
	    metric_label(buf, "a", "b\"c\\d\ne"), "a=\"b\\\"c\\\\d\\ne\"");
	memset(longer, '"', sizeof(longer) - 1);
	longer[sizeof(longer) - 1] = '\0';
	(void)metric_label(buf, "a", longer);
	ck_assert_uint_lt(strlen(buf), sizeof(buf));
	ck_assert_str_eq(buf + strlen(buf) - 3, "\\\"\"");
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("http");
	TCase *tc = tcase_create("http");

	tcase_add_checked_fixture(tc, setup, teardown);
	tcase_add_loop_test(tc, test_request_heads_are_parsed, 0,
	    (int)(sizeof(heads) / sizeof(heads[0])));
	tcase_add_test(tc, test_too_long_path_matches_no_page);
	tcase_add_test(tc, test_server_answers_requests);
	tcase_add_test(tc, test_connection_is_passed_to_another_process);
	tcase_add_test(tc, test_too_long_head_is_refused);
	tcase_add_test(tc, test_long_answer_is_complete);
	tcase_add_test(tc, test_slow_client_is_disconnected);
	tcase_add_test(tc, test_new_connection_replaces_the_oldest);
	tcase_add_test(tc, test_bucket_includes_its_upper_bound);
	tcase_add_test(tc, test_labels_are_escaped);
	suite_add_tcase(s, tc);
	return run_suite(s);
}
