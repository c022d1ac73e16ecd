/*
 * linked_modules.c - the modules of the raftctl that `make static` builds.
 *
 * That program is copied without lib/raftkit, so it contains the modules.  The
 * Makefile makes linked_module() its module_load().
 */
#include <openssl/crypto.h>
#include <string.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/tls/issue.h"
#include "raftctl/lib/tls/tls_module.h"
#include "raftctl/lib/unpack/unpack.h"
#include "raftctl/lib/users/password.h"

const void *linked_module(const char *file, const char *name, struct errtext *);
int linked_no_object(void *address, void *result);

static const struct {
	const char *name;
	const void *calls;
} modules[] = {
    {TLS_CALLS, &tls_calls_4},
    {ISSUE_CALLS, &issue_calls},
    {UNPACK_MODULE, &unpack_module},
    {PASSWORD_MODULE, &password_module},
};

const void *
linked_module(const char *file, const char *name, struct errtext *et)
{
	/* The machine's openssl.cnf is for another version of OpenSSL.  It can
	 * name algorithms that this one lacks, or load incompatible code. */
	(void)OPENSSL_init_crypto(
	    OPENSSL_INIT_NO_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL);
	for (size_t i = 0; i < sizeof(modules) / sizeof(modules[0]); i++)
		if (strcmp(modules[i].name, name) == 0)
			return modules[i].calls;
	(void)errtext(et, 0, "this raftctl was built without %s", file);
	return NULL;
}

/*
 * Replace _dl_find_object(), so that the program also starts with glibc 2.34.
 * Only the exceptions of snappy's C++ need it, and no code catches them.
 */
int
linked_no_object(void *address, void *result)
{
	(void)address;
	(void)result;
	return -1;
}
