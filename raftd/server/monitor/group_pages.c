/*
 * group_pages.c - HTTP pages that cover all groups of a server.
 */
#include "raftd/server/monitor/group_pages.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/thread.h"
#include "raftd/server/monitor/merge_metrics.h"
#include "raftd/server/os/fdpass.h"

/* ---- the pages ----------------------------------------------------------- */

static void
put_text(struct mp_buf *b, const char *text)
{
	mp_put_raw(b, text, strlen(text));
}

static bool
put_metrics(const struct group_page *p, unsigned count, struct mp_buf *out)
{
	merge_metrics(p, count, out);
	return true;
}

/* List the groups that are not in sync.  Their names need no escapes. */
static bool
put_sync(const struct group_page *p, unsigned count, struct mp_buf *out)
{
	bool ok = true;

	put_text(out, "{\"out_of_sync\":[");
	for (unsigned i = 0; i < count; i++) {
		if (p[i].text.len > 0)
			continue;
		put_text(out, ok ? "\"" : ",\"");
		put_text(out, p[i].name);
		put_text(out, "\"");
		ok = false;
	}
	put_text(out, ok ? "],\"ok\":true}\n" : "],\"ok\":false}\n");
	return ok;
}

static const struct group_summary summaries[] = {
    {"/metrics", "text/plain; version=0.0.4; charset=utf-8", put_metrics},
    {"/syncz", "application/json", put_sync},
};

const struct group_summary *
group_pages_find(const char *path)
{
	static const char prefix[] = "/groups";

	if (strncmp(path, prefix, strlen(prefix)) != 0)
		return NULL;
	for (size_t i = 0; i < sizeof(summaries) / sizeof(summaries[0]); i++)
		if (strcmp(path + strlen(prefix), summaries[i].page) == 0)
			return &summaries[i];
	return NULL;
}

/* ---- requests to the groups -------------------------------------------- */

int
group_pages_request(int channel, const char *page)
{
	char request[64];
	const int len =
	    snprintf(request, sizeof(request), "GET %s HTTP/1.0\r\n\r\n", page);
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
		pair) < 0)
		return -1;
	if (fdpass_send(channel, FDPASS_HTTP, pair[1], request, (size_t)len) <
	    0) {
		(void)close(pair[0]);
		pair[0] = -1;
	}
	(void)close(pair[1]);
	return pair[0];
}

/* Wait until the descriptor is ready.  Return false after a timeout. */
static bool
wait_until_ready(int fd, short what, int64_t end_ms)
{
	struct pollfd p = {.fd = fd, .events = what};
	int64_t left;
	int n = 0;

	while (n <= 0 && (left = end_ms - (int64_t)mono_ms()) > 0) {
		n = poll(&p, 1, (int)left);
		if (n < 0 && errno != EINTR)
			return false;
	}
	return n > 0;
}

/*
 * Read the response of a group.  Set p->text to its body, followed by a NUL.
 * After an error, p->text is empty.
 */
static void
read_part(struct group_page *p, int64_t end_ms)
{
	static const char ok[] = "HTTP/1.1 200 ";
	ssize_t n = -1;
	uint8_t *room;
	const char *body = NULL;

	while (p->text.len < GROUP_PAGE_LEN_MAX && n != 0 &&
	       wait_until_ready(p->fd, POLLIN, end_ms) &&
	       (room = mp_buf_reserve(&p->text, 65536)) != NULL) {
		n = read(p->fd, room, 65536);
		if (n < 0 && errno != EINTR && errno != EAGAIN)
			break;
		if (n > 0)
			p->text.len += (size_t)n;
	}
	mp_put_raw(&p->text, "", 1);
	if (n == 0 && !p->text.failed &&
	    strncmp((const char *)p->text.data, ok, strlen(ok)) == 0)
		body = strstr((const char *)p->text.data, "\r\n\r\n");
	if (body == NULL) {
		mp_buf_reset(&p->text);
		return;
	}
	body += 4;
	p->text.len = strlen(body);
	memmove(p->text.data, body, p->text.len + 1);
}

/* ---- the answer to the client ------------------------------------------ */

struct page {
	const struct group_summary *summary;
	int fd;
	bool with_body;
	unsigned count;
	struct group_page part[];
};

static atomic_uint at_once;

static void
page_free(struct page *p)
{
	for (unsigned i = 0; i < p->count; i++) {
		if (p->part[i].fd >= 0)
			(void)close(p->part[i].fd);
		mp_buf_release(&p->part[i].text);
	}
	if (p->fd >= 0)
		(void)close(p->fd);
	free(p);
}

static void
send_all(int fd, const uint8_t *data, size_t len, int64_t end_ms)
{
	ssize_t n;

	while (len > 0 && wait_until_ready(fd, POLLOUT, end_ms)) {
		n = send(fd, data, len, MSG_NOSIGNAL);
		if (n < 0 && errno != EINTR && errno != EAGAIN)
			return;
		if (n > 0) {
			data += n;
			len -= (size_t)n;
		}
	}
}

static void *
send_page(void *arg)
{
	int64_t end_ms = (int64_t)mono_ms() + GROUP_PAGES_TIME_MS;
	struct page *p = arg;
	struct mp_buf body, head;
	char text[200];
	bool ok;

	for (unsigned i = 0; i < p->count; i++)
		if (p->part[i].fd >= 0)
			read_part(&p->part[i], end_ms);
	mp_buf_init(&body);
	mp_buf_init(&head);
	ok = p->summary->put(p->part, p->count, &body);
	(void)snprintf(text, sizeof(text),
	    "HTTP/1.1 %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n"
	    "Cache-Control: no-store\r\nConnection: close\r\n\r\n",
	    body.failed ? "500 Internal Server Error"
	    : ok	? "200 OK"
			: "503 Service Unavailable",
	    p->summary->type, body.failed ? (size_t)0 : body.len);
	put_text(&head, text);
	if (p->with_body && !body.failed)
		mp_put_raw(&head, body.data, body.len);
	end_ms = (int64_t)mono_ms() + GROUP_PAGES_TIME_MS;
	if (!head.failed)
		send_all(p->fd, head.data, head.len, end_ms);
	/* Wait until the client closes the connection.  Input that arrives
	 * after close(2) would reset the connection, and the client could lose
	 * the page. */
	(void)shutdown(p->fd, SHUT_WR);
	(void)wait_until_ready(p->fd, POLLIN, end_ms);
	mp_buf_release(&body);
	mp_buf_release(&head);
	page_free(p);
	(void)atomic_fetch_sub(&at_once, 1);
	return NULL;
}

bool
group_pages_send(const struct group_summary *summary, int fd, bool with_body,
    struct group_page *part, unsigned count)
{
	struct page *p = malloc(sizeof(*p) + count * sizeof(p->part[0]));
	pthread_t thread;

	if (p == NULL) {
		for (unsigned i = 0; i < count; i++) {
			if (part[i].fd >= 0)
				(void)close(part[i].fd);
			mp_buf_release(&part[i].text);
		}
		return false;
	}
	p->fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	p->summary = summary;
	p->with_body = with_body;
	p->count = count;
	memcpy(p->part, part, count * sizeof(part[0]));
	if (atomic_fetch_add(&at_once, 1) < GROUP_PAGES_AT_ONCE && p->fd >= 0 &&
	    thread_start(&thread, send_page, p) == 0) {
		(void)pthread_detach(thread);
		return true;
	}
	(void)atomic_fetch_sub(&at_once, 1);
	page_free(p);
	return false;
}
