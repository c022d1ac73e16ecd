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
tls_free(struct tls *t)
{
	if (t != NULL)
		calls->free(t);
}

void
tls_about(const struct tls *t, struct tls_about *out)
{
	calls->about(t, out);
}

bool
tls_is_for(const struct tls *t, const char *host, char names[TLS_NAMES_MAX])
{
	return calls->is_for(t, host, names);
}

int
tls_wrap(struct tls *t, int fd, enum tls_side side, const char *name)
{
	return calls->wrap(t, fd, side, name);
}

unsigned
tls_open(const struct tls *t)
{
	return calls->open(t);
}

bool
tls_refused(struct tls *t, int fd, char why[TLS_REASON_MAX])
{
	return calls->refused(t, fd, why);
}

bool
tls_name(struct tls *t, int fd, char name[TLS_NAME_MAX])
{
	return calls->name(t, fd, name);
}
