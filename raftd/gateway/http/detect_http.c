/*
 * detect_http.c - detect HTTP/1.1 or HTTP/2 by the first bytes of a connection.
 */
#include "raftd/gateway/http/detect_http.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/gateway_common/connection.h"

/* The connection preface of an HTTP/2 client: RFC 9113, 3.4. */
static const char preface[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
#define PREFACE_LEN (sizeof(preface) - 1)

struct first {
	uint8_t bytes[PREFACE_LEN];
	size_t len;
};

static int
first_open(struct conn *c)
{
	c->state = calloc(1, sizeof(struct first));
	return c->state == NULL ? -ENOMEM : 0;
}

static bool
first_input(struct conn *c, const uint8_t *p, size_t len)
{
	const struct conn_protocol *found = &http1_protocol;
	struct first *f = c->state, all;
	size_t n = PREFACE_LEN - f->len;

	if (n > len)
		n = len;
	memcpy(f->bytes + f->len, p, n);
	f->len += n;
	if (memcmp(f->bytes, preface, f->len) == 0) {
		if (f->len < PREFACE_LEN)
			return true;
		found = &http2_protocol;
	}
	all = *f; /* conn_set_protocol() frees f */
	return conn_set_protocol(c, found) == 0 &&
	       found->input(c, all.bytes, all.len) &&
	       (len == n || found->input(c, p + n, len - n));
}

static void
first_output(struct conn *c)
{
	(void)c;
}

static bool
return_true(const struct conn *c)
{
	(void)c;
	return true;
}

static bool
first_drain(struct conn *c)
{
	const struct first *f = c->state;

	return f->len == 0;
}

static void
first_close(struct conn *c)
{
	free(c->state);
	c->state = NULL;
}

const struct conn_protocol first_protocol = {
    .open = first_open,
    .input = first_input,
    .output = first_output,
    .has_partial_head = return_true,
    .is_idle = return_true,
    .drain = first_drain,
    .close = first_close,
};
