/*
 * authority.h - verify certificates.
 *
 * An authority in the file tls_files.authority is trusted even if it is not a
 * root authority.  Users can therefore limit their trust to one branch of a
 * larger hierarchy.  The revocation lists in the same file apply to the peer's
 * chain and to the authorities of the file, see raftd.conf(5).
 *
 * Servers and clients can have different authorities.  A server's certificate
 * is refused if its chain contains an authority for clients.  A client's
 * certificate is refused if its chain contains an authority for servers.
 * Therefore, an authority for clients must be neither an ancestor nor a
 * descendant of an authority for servers.
 */
#ifndef RAFTCTL_LIB_TLS_AUTHORITY_H
#define RAFTCTL_LIB_TLS_AUTHORITY_H

#include <openssl/ssl.h>

#include "raftctl/lib/tls/tls.h"

/*
 * Configure the SSL_CTX so that its connections verify the peer's certificate
 * against the files named in the struct tls_files.  Return 0, or -EINVAL or
 * -ENOMEM with a reason.
 */
int authority_use(SSL_CTX *, const struct tls_files *, struct errtext *);

/* Return the trusted authorities.  They belong to the context. */
const STACK_OF(X509) * authority_get_all(const SSL_CTX *);

/*
 * Return the error with which this context refuses a chain that contains the
 * certificate although OpenSSL accepts it, or X509_V_OK.
 */
int authority_find_refusal(const SSL_CTX *, X509 *);

/*
 * Return true if the lists of this context revoke the peer of an established
 * connection, which may have been verified with an older context.
 */
bool authority_revokes(const SSL_CTX *, const SSL *);

/*
 * Write the last error of OpenSSL and the name of this file to the error text.
 * Return -EINVAL.
 */
int authority_file_error(const char *file, struct errtext *);

#endif
