/*
 * issue.h - create and read certificates, for `raftctl cert`.
 *
 * The functions are in tls.so, so that raftctl does not link OpenSSL.  Load
 * them with module_load("tls.so", ISSUE_CALLS, et).
 *
 * An identity is a PEM text with three parts: a certificate, the certificate of
 * its authority, and the private key.  The identity of an authority lacks the
 * second part.  Because the key is in the same text as the certificate, one
 * rename(2) replaces both.
 */
#ifndef RAFTCTL_LIB_TLS_ISSUE_H
#define RAFTCTL_LIB_TLS_ISSUE_H

#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/tls/tls.h"

#define ISSUE_CALLS "issue_calls"
#define ISSUE_HOSTS_MAX 4096 /* bytes in a list of hosts, with the NUL */
#define ISSUE_SERIAL_MAX 41  /* 20 bytes in hexadecimal, with the NUL */
#define ISSUE_KEY_BEGIN "-----BEGIN PRIVATE KEY-----\n"
#define ISSUE_KEY_END "-----END PRIVATE KEY-----\n"

enum issue_role {
	ISSUE_AUTHORITY, /* signs certificates */
	ISSUE_PEER,   /* connects to servers, and accepts their connections */
	ISSUE_SERVER, /* only accepts connections */
	ISSUE_CLIENT, /* only connects */
};

/* The content of a certificate.  Times are in seconds since 1970. */
struct issue_subject {
	char name[TLS_NAME_MAX];
	char hosts
	    [ISSUE_HOSTS_MAX]; /* DNS names and IP addresses, with commas */
	int64_t from, until;
};

struct issue_about {
	struct issue_subject subject;
	char issuer[TLS_NAME_MAX]; /* name of the authority */
	char serial[ISSUE_SERIAL_MAX];
	int64_t expires; /* subject.until, or the authority's if earlier */
};

struct issue_calls {
	/*
	 * Create an identity with a new key.  `authority` is the identity that
	 * signs, or NULL for ISSUE_AUTHORITY.  Return NULL after an error.  The
	 * caller frees the result.
	 */
	char *(*create)(enum issue_role, const struct issue_subject *,
	    const char *authority, struct errtext *);
	/* Describe an identity.  Return 0, or -EBADMSG if it is damaged. */
	int (*describe)(
	    const char *identity, struct issue_about *, struct errtext *);
	/*
	 * Return a revocation list in PEM with the entries of all `lists`,
	 * which can be empty, and the `serials`, which end with NULL.  It is
	 * valid from the time `from`, but always newer than the lists.  Return
	 * NULL after an error.  The caller frees the result.
	 */
	char *(*revoke)(const char *lists, const char *const *serials,
	    int64_t from, const char *authority, struct errtext *);
};

extern const struct issue_calls issue_calls;

#endif
