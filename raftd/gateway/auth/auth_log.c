/*
 * auth_log.c - report failed logins and refused requests to raftd's log.
 */
#include "raftd/gateway/auth/auth_log.h"

#include <stdio.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

#define NAME_LEN_MAX 64 /* a longer name is truncated */

/* Append the gRPC method, or the HTTP method and the path. */
static void
put_method(struct mp_buf *b, const struct exchange *x)
{
	const char *name = strrchr(x->path, '/');
	char text[64];

	if (x->is_grpc && name != NULL)
		(void)snprintf(text, sizeof(text), "%s", name + 1);
	else
		(void)snprintf(text, sizeof(text), "%s %s", x->method, x->path);
	mp_put_bin(b, text, strlen(text));
}

static void
put_cause(struct mp_buf *b, const struct conn *c, struct mp_span user,
    const char *why)
{
	char name[NAME_LEN_MAX + 16] = "client", text[512];

	if (user.len > 0)
		(void)snprintf(name, sizeof(name), "user '%.*s'",
		    (int)(user.len < NAME_LEN_MAX ? user.len : NAME_LEN_MAX),
		    (const char *)user.p);
	(void)snprintf(text, sizeof(text), "etcd %s%s%s: %s", name,
	    c->address[0] != '\0' ? " at " : "", c->address, why);
	mp_put_bin(b, text, strlen(text));
}

void
auth_log_refusal(struct exchange *x, struct mp_span user, const char *why)
{
	struct auth_state *s = &x->gateway->auth;
	struct mp_buf b;

	if (x->conn == NULL || s->self == NULL || s->logged >= AUTH_LOG_MAX)
		return;
	s->logged++;
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, x->upstream->who, strlen(x->upstream->who));
	put_method(&b, x);
	put_cause(&b, x->conn, user, why);
	if (!b.failed)
		(void)upstream_call(s->self, "access.denied",
		    mp_span(b.data, b.len), CLIENT_ONCE | CLIENT_READ,
		    GATEWAY_REQUEST_MS, process_ignore_reply, NULL);
	mp_buf_release(&b);
}
