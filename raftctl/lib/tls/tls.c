/*
 * tls.c - load tls.so when TLS is needed.
 *
 * If OpenSSL were linked into raftctl, startup would take 50 percent longer.
 * Most scripts run on the same machine as the server and do not need TLS.
 */
#include "raftctl/lib/tls/tls.h"

#include <errno.h>
#include <pthread.h>

#include "raftctl/lib/program/module.h"
#include "raftctl/lib/tls/tls_module.h"

static const struct tls_calls *calls;
static struct errtext failure;

static void
load_module(void)
{
	calls = module_load("tls.so", TLS_CALLS, &failure);
}

int
tls_new(const struct tls_files *f, struct tls **out, struct errtext *et)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	(void)pthread_once(&once, load_module);
	if (calls == NULL)
		return errtext(
		    et, -EINVAL, "TLS is not available: %s", failure.text);
	return calls->new (f, out, et);
}

int
tls_renew(struct tls *t, const struct tls_files *f, struct errtext *et)
{
	return calls->renew(t, f, et);
}

void
tls_replace(struct tls *t, struct tls *new)
{
	calls->replace(t, new);
}

void
tls_free(struct tls *t)
{
	if (t != NULL)
		calls->free(t);
}

void
tls_about(
    const struct tls *t, bool connects, int64_t now_s, struct tls_about *out)
{
	calls->about(t, connects, now_s, out);
}

bool
tls_is_for(const struct tls *t, const char *host, char names[TLS_NAMES_MAX])
{
	return calls->is_for(t, host, names);
}

struct tls_conn *
tls_conn_new(struct tls *t, int fd, const struct tls_target *to)
{
	return calls->conn_new(t, fd, to);
}

enum tls_step
tls_handshake(struct tls_conn *c)
{
	return calls->handshake(c);
}

int
tls_start(
    struct tls_conn *c, struct event_base *base, const struct tls_waiter *w)
{
	return calls->start(c, base, w);
}

const char *
tls_refusal(const struct tls_conn *c)
{
	return calls->refusal(c);
}

bool
tls_has_certificate(const struct tls_conn *c)
{
	return calls->has_certificate(c);
}

bool
tls_name(const struct tls_conn *c, char name[TLS_NAME_MAX])
{
	return calls->name(c, name);
}

ssize_t
tls_read(struct tls_conn *c, void *data, size_t room)
{
	return calls->read(c, data, room);
}

ssize_t
tls_writev(struct tls_conn *c, const struct iovec *piece, int count)
{
	return calls->writev(c, piece, count);
}

bool
tls_end_output(struct tls_conn *c)
{
	return calls->end_output(c);
}

void
tls_close(struct tls_conn *c)
{
	if (c != NULL)
		calls->close(c);
}

void
tls_relay(struct tls_conn *c, int fd)
{
	calls->relay(c, fd);
}

unsigned
tls_relays(const struct tls *t)
{
	return calls->relays(t);
}
