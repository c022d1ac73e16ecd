/*
 * linked_tls.c - the TLS module of libraftkit.
 *
 * raftkit's programs load tls.so from a path relative to their own, but a
 * user's program can be anywhere.  The library therefore contains the module,
 * and the Makefile makes linked_tls() its module_load().  Each call of a client
 * that reaches OpenSSL gets a guard.
 */
#include <errno.h>

#include "raftctl/lib/public/openssl_guard.h"
#include "raftctl/lib/tls/tls_module.h"

const void *linked_tls(const char *file, const char *name, struct errtext *);

static int
guarded_new(const struct tls_files *f, struct tls **out, struct errtext *et)
{
	struct openssl_guard g;
	int result;

	if (!openssl_guard_open(&g))
		return errtext(et, -EINVAL, "OpenSSL was shut down");
	result = tls_calls_4.new(f, out, et);
	openssl_guard_close(&g);
	return result;
}

static int
guarded_renew(struct tls *t, const struct tls_files *f, struct errtext *et)
{
	struct openssl_guard g;
	int result;

	if (!openssl_guard_open(&g))
		return errtext(et, -EINVAL, "OpenSSL was shut down");
	result = tls_calls_4.renew(t, f, et);
	openssl_guard_close(&g);
	return result;
}

static void
guarded_free(struct tls *t)
{
	struct openssl_guard g;

	if (!openssl_guard_open(&g))
		return;
	tls_calls_4.free(t);
	openssl_guard_close(&g);
}

static struct tls_conn *
guarded_conn_new(struct tls *t, int fd, const struct tls_target *to)
{
	struct openssl_guard g;
	struct tls_conn *result;

	if (!openssl_guard_open(&g))
		return NULL;
	result = tls_calls_4.conn_new(t, fd, to);
	openssl_guard_close(&g);
	return result;
}

static enum tls_step
guarded_handshake(struct tls_conn *c)
{
	struct openssl_guard g;
	enum tls_step result;

	if (!openssl_guard_open(&g))
		return TLS_REFUSED;
	result = tls_calls_4.handshake(c);
	openssl_guard_close(&g);
	return result;
}

static ssize_t
guarded_read(struct tls_conn *c, void *data, size_t room)
{
	struct openssl_guard g;
	ssize_t result;

	if (!openssl_guard_open(&g))
		return -1;
	result = tls_calls_4.read(c, data, room);
	openssl_guard_close(&g);
	return result;
}

static ssize_t
guarded_writev(struct tls_conn *c, const struct iovec *piece, int count)
{
	struct openssl_guard g;
	ssize_t result;

	if (!openssl_guard_open(&g))
		return -1;
	result = tls_calls_4.writev(c, piece, count);
	openssl_guard_close(&g);
	return result;
}

static void
guarded_close(struct tls_conn *c)
{
	struct openssl_guard g;

	if (!openssl_guard_open(&g))
		return;
	tls_calls_4.close(c);
	openssl_guard_close(&g);
}

const void *
linked_tls(const char *file, const char *name, struct errtext *et)
{
	static struct tls_calls calls;

	(void)file;
	(void)name;
	(void)et;
	openssl_guard_init();
	calls = tls_calls_4;
	calls.new = guarded_new;
	calls.renew = guarded_renew;
	calls.free = guarded_free;
	calls.conn_new = guarded_conn_new;
	calls.handshake = guarded_handshake;
	calls.read = guarded_read;
	calls.writev = guarded_writev;
	calls.close = guarded_close;
	return &calls;
}
