/*
 * http_client.c - one HTTP/1.1 request to the gateway, on its own connection.
 */
#include "tests/sim/gateways/rights/http_client.h"

#include <stdio.h>

#define LENGTH_HEADER "\r\ncontent-length:"

static void
append_body(struct http_call *c, const void *data, size_t len)
{
	mp_put_raw(&c->body, data, len);
	mp_put_raw(&c->body, "", 1);
	c->body.len--;
}

bool
http_open(struct http_call *c, struct task *t, const struct http_request *q)
{
	char *text;
	size_t len;
	FILE *out;

	*c = (struct http_call){0};
	append_body(c, "", 0);
	if (!socket_open(&c->socket, t, q->node, SERVICE_GATEWAY, q->who))
		return false;
	world_log(t->world, "'%s' to n%u: %s %s %s", q->who, q->node + 1,
	    q->method, q->path, q->body);
	out = nonnull(open_memstream(&text, &len));
	fprintf(
	    out, "%s %s HTTP/1.1\r\nHost: localhost\r\n", q->method, q->path);
	if (q->token != NULL && q->token[0] != '\0')
		fprintf(out, "Authorization: %s\r\n", q->token);
	if (q->accept != NULL)
		fprintf(out, "Accept: %s\r\n", q->accept);
	fprintf(out, "Content-Length: %zu\r\n\r\n%s", strlen(q->body), q->body);
	if (fclose(out) != 0)
		abort();
	socket_send(&c->socket, text, len);
	free(text);
	return true;
}

/* Wait for `end`.  Return the length of the input up to its end, or 0. */
static size_t
await_text(struct task_socket *s, const char *end, uint64_t until)
{
	const uint8_t *p;

	while (s->in.len == 0 ||
	       (p = memmem(s->in.data, s->in.len, end, strlen(end))) == NULL)
		if (!socket_await(s, s->in.len + 1, until))
			return 0;
	return (size_t)(p - s->in.data) + strlen(end);
}

static bool
read_head(struct http_call *c, uint64_t until)
{
	const size_t len = await_text(&c->socket, "\r\n\r\n", until);

	if (len == 0)
		return false;
	snprintf(c->head, sizeof(c->head), "%.*s", (int)len, c->socket.in.data);
	socket_consume(&c->socket, len);
	c->status = (unsigned)strtoul(c->head + strlen("HTTP/1.1"), NULL, 10);
	return true;
}

static bool
read_chunk(struct http_call *c, uint64_t until)
{
	struct task_socket *s = &c->socket;
	const size_t start = await_text(s, "\r\n", until);
	size_t len;

	if (start == 0)
		return false;
	len = strtoul((const char *)s->in.data, NULL, 16);
	if (!socket_await(s, start + len + 2, until))
		return false;
	append_body(c, s->in.data + start, len);
	socket_consume(s, start + len + 2);
	c->is_complete = len == 0;
	return true;
}

bool
http_read(struct http_call *c, uint64_t until)
{
	const char *header;
	size_t len = 0;

	if (c->is_complete || (c->status == 0 && !read_head(c, until)))
		return false;
	if (strcasestr(c->head, "chunked") != NULL)
		return read_chunk(c, until);
	header = strcasestr(c->head, LENGTH_HEADER);
	if (header != NULL)
		len = strtoul(header + strlen(LENGTH_HEADER), NULL, 10);
	if (!socket_await(&c->socket, len, until))
		return false;
	if (len > 0)
		append_body(c, c->socket.in.data, len);
	c->is_complete = true;
	return true;
}

unsigned
http_finish(struct http_call *c, uint64_t until)
{
	while (http_read(c, until))
		;
	world_log(c->socket.task->world, "%s %u gets %u %s",
	    c->socket.task->name, c->socket.task->number, c->status,
	    http_text(c));
	return c->is_complete ? c->status : 0;
}

void
http_close(struct http_call *c)
{
	socket_close(&c->socket, NULL);
	mp_buf_release(&c->body);
}
