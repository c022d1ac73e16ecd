/*
 * merge_metrics.c - one page with the metrics of all groups of a server.
 */
#include "raftd/server/monitor/merge_metrics.h"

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
#include "raftd/server/os/fdpass.h"

#define REQUEST "GET /metrics HTTP/1.0\r\n\r\n"
#define FAMILIES_MAX 512
#define UP "raftd_group_up"

/* ---- merging ----------------------------------------------------------- */

/* The HELP and TYPE lines of a metric, followed by all its samples. */
struct family {
	const char *name;
	size_t len;
	struct mp_buf text;
};

struct merge {
	struct family family[FAMILIES_MAX];
	unsigned count;
};

static struct family *
find_family(struct merge *m, const char *name, size_t len, bool *is_new)
{
	struct family *f;

	*is_new = false;
	for (unsigned i = 0; i < m->count; i++)
		if (m->family[i].len == len &&
		    memcmp(m->family[i].name, name, len) == 0)
			return &m->family[i];
	if (m->count == FAMILIES_MAX)
		return NULL;
	*is_new = true;
	f = &m->family[m->count++];
	*f = (struct family){.name = name, .len = len};
	mp_buf_init(&f->text);
	return f;
}

static void
put_text(struct mp_buf *b, const char *text)
{
	mp_put_raw(b, text, strlen(text));
}

/* Append a sample, NAME{LABELS} VALUE, with the group as its first label. */
static void
put_sample(struct mp_buf *b, const char *line, size_t len, const char *group)
{
	size_t name = strcspn(line, "{ ");

	if (name >= len)
		return;
	mp_put_raw(b, line, name);
	put_text(b, "{group=\"");
	put_text(b, group);
	put_text(b, line[name] == '{' ? "\"," : "\"}");
	name += line[name] == '{';
	mp_put_raw(b, line + name, len - name);
	mp_put_raw(b, "\n", 1);
}

static void
merge_part(struct merge *m, const struct merge_metrics_part *p)
{
	static const char help[] = "# HELP ";
	const char *line = (const char *)p->text.data, *end, *name;
	struct family *f = NULL;
	bool is_new = false;

	for (; line != NULL && *line != '\0'; line = end + 1) {
		end = strchr(line, '\n');
		if (end == NULL)
			return;
		if (strncmp(line, help, strlen(help)) == 0) {
			name = line + strlen(help);
			f = find_family(m, name, strcspn(name, " \n"), &is_new);
		}
		if (f == NULL)
			continue;
		if (*line != '#')
			put_sample(
			    &f->text, line, (size_t)(end - line), p->name);
		else if (is_new)
			mp_put_raw(&f->text, line, (size_t)(end - line) + 1);
	}
}

void
merge_metrics(
    const struct merge_metrics_part *p, unsigned count, struct mp_buf *out)
{
	struct merge *m = calloc(1, sizeof(*m));
	char line[sizeof(p->name) + 64];

	if (m == NULL) {
		out->failed = true;
		return;
	}
	put_text(out, "# HELP " UP " 1 if the group has responded.\n"
		      "# TYPE " UP " gauge\n");
	for (unsigned i = 0; i < count; i++) {
		(void)snprintf(line, sizeof(line), UP "{group=\"%s\"} %d\n",
		    p[i].name, p[i].text.len > 0);
		put_text(out, line);
		if (p[i].text.len > 0)
			merge_part(m, &p[i]);
	}
	for (unsigned i = 0; i < m->count; i++) {
		mp_put_raw(out, m->family[i].text.data, m->family[i].text.len);
		out->failed |= m->family[i].text.failed;
		mp_buf_release(&m->family[i].text);
	}
	free(m);
}

/* ---- requests to the groups -------------------------------------------- */

int
merge_metrics_request(int channel)
{
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0,
		pair) < 0)
		return -1;
	if (fdpass_send(
		channel, FDPASS_HTTP, pair[1], REQUEST, strlen(REQUEST)) < 0) {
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
read_part(struct merge_metrics_part *p, int64_t end_ms)
{
	static const char ok[] = "HTTP/1.1 200 ";
	ssize_t n = -1;
	uint8_t *room;
	const char *body = NULL;

	while (p->text.len < MERGE_METRICS_PAGE_MAX && n != 0 &&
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
	int fd;
	bool with_body;
	unsigned count;
	struct merge_metrics_part part[];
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
	int64_t end_ms = (int64_t)mono_ms() + MERGE_METRICS_TIME_MS;
	struct page *p = arg;
	struct mp_buf body, head;
	char text[200];

	for (unsigned i = 0; i < p->count; i++)
		if (p->part[i].fd >= 0)
			read_part(&p->part[i], end_ms);
	mp_buf_init(&body);
	mp_buf_init(&head);
	merge_metrics(p->part, p->count, &body);
	(void)snprintf(text, sizeof(text),
	    "HTTP/1.1 %s\r\nContent-Type: text/plain; version=0.0.4; "
	    "charset=utf-8\r\nContent-Length: %zu\r\nCache-Control: "
	    "no-store\r\n"
	    "Connection: close\r\n\r\n",
	    body.failed ? "500 Internal Server Error" : "200 OK",
	    body.failed ? (size_t)0 : body.len);
	put_text(&head, text);
	if (p->with_body && !body.failed)
		mp_put_raw(&head, body.data, body.len);
	end_ms = (int64_t)mono_ms() + MERGE_METRICS_TIME_MS;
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
merge_metrics_send(
    int fd, bool with_body, struct merge_metrics_part *part, unsigned count)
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
	p->with_body = with_body;
	p->count = count;
	memcpy(p->part, part, count * sizeof(part[0]));
	if (atomic_fetch_add(&at_once, 1) < MERGE_METRICS_AT_ONCE &&
	    p->fd >= 0 && thread_start(&thread, send_page, p) == 0) {
		(void)pthread_detach(thread);
		return true;
	}
	(void)atomic_fetch_sub(&at_once, 1);
	page_free(p);
	return false;
}
