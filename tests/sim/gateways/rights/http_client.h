/*
 * http_client.h - one HTTP/1.1 request to the gateway, on its own connection.
 */
#ifndef TESTS_SIM_GATEWAYS_RIGHTS_HTTP_CLIENT_H
#define TESTS_SIM_GATEWAYS_RIGHTS_HTTP_CLIENT_H

#include "tests/sim/gateways/task_socket.h"

#define HTTP_HEAD_MAX 1024

struct http_request {
	unsigned node;
	const char *who;
	const char *method, *path, *body;
	const char *token, *accept; /* NULL or "": omit the header */
};

struct http_call {
	struct task_socket socket;
	unsigned status; /* 0: no response yet */
	char head[HTTP_HEAD_MAX];
	struct mp_buf body; /* followed by a NUL; see http_text() */
	bool is_complete;
};

/* Send a request.  Return false if the gateway accepts no clients. */
bool http_open(struct http_call *, struct task *, const struct http_request *);
/*
 * Wait until the body has grown or is complete.  Return false at the time
 * `until`, or if the connection is closed.
 */
bool http_read(struct http_call *, uint64_t until);
/* Wait for the whole response.  Return its status, or 0. */
unsigned http_finish(struct http_call *, uint64_t until);
void http_close(struct http_call *);

static inline char *
http_text(struct http_call *c)
{
	return (char *)c->body.data;
}

#endif
