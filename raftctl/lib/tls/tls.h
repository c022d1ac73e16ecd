/*
 * tls.h - TLS connections with certificates on both sides.
 *
 * The caller passes a connected socket to tls_wrap(), and gets back a
 * descriptor that carries the plaintext.  This descriptor is one end of a
 * socket pair.  A thread relays data between the pair's other end and the
 * connected socket, encrypting and decrypting as it goes.  Therefore, the
 * caller can use the same code with and without TLS, and encryption does not
 * block its event loop.
 *
 * Each side has a certificate and accepts a peer's certificate only if a
 * trusted authority has signed it.  The connecting side also checks the name or
 * IP address in the certificate.
 *
 * If a peer closes the connection, the caller can still read all data that the
 * peer sent before closing.  NOTE: if a client closes only its sending side,
 * the whole connection closes, and outstanding responses are lost.
 *
 * Limits: at most TLS_HOLD_MAX bytes are buffered in each direction.  A
 * handshake takes at most TLS_HANDSHAKE_S.  After the caller closes its
 * descriptor, the thread sends the remaining bytes.  It gives up if the peer
 * accepts nothing for TLS_LINGER_S.
 *
 * Threads: any thread can call these functions, but only one at a time for each
 * struct tls.
 */
#ifndef RAFTCTL_LIB_TLS_TLS_H
#define RAFTCTL_LIB_TLS_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"

#define TLS_HOLD_MAX ((size_t)256 * 1024)
#define TLS_HANDSHAKE_S 5
#define TLS_LINGER_S 2
#define TLS_REASON_MAX 256
#define TLS_NAMES_MAX 100 /* size of a list of names and addresses */
#define TLS_NAME_MAX 65	  /* includes the NUL */

struct tls;

/*
 * PEM files.  In the file `certificate`, our own certificate can be followed by
 * the intermediate certificates that link it to the authority.
 */
struct tls_files {
	const char *authority, *certificate, *key;
	const char *strangers; /* authorities that are refused; can be NULL */
	/* refuse an encrypted key instead of asking for its passphrase */
	bool never_prompts;
};

/*
 * Read the files, and create the struct tls for the other functions.  Return 0,
 * -EINVAL with a reason, or -ENOMEM.
 */
int tls_new(const struct tls_files *, struct tls **, struct errtext *);
/*
 * Read the files again, and use their contents for new connections.  After an
 * error, keep the previous contents.
 */
int tls_renew(struct tls *, const struct tls_files *, struct errtext *);
/* Close all connections.  Do nothing if the argument is NULL. */
void tls_free(struct tls *);

/*
 * Our own certificate.  The times are the validity period of the whole chain,
 * in seconds since 1970.
 */
struct tls_about {
	int64_t from, until;
	bool is_foreign; /* not signed by any of our authorities */
};
void tls_about(const struct tls *, struct tls_about *);
/*
 * Return true if our own certificate is valid for this host name or IP address.
 * List the names and addresses of the certificate in `names`.
 */
bool tls_is_for(
    const struct tls *, const char *host, char names[TLS_NAMES_MAX]);

enum tls_side { TLS_ACCEPT, TLS_CONNECT };

/*
 * Start TLS on fd, which must be connected and nonblocking.  Take ownership of
 * fd, and return the descriptor to use instead, or -errno.  For TLS_CONNECT,
 * `name` is the host name or IP address that the certificate must contain.
 */
int tls_wrap(struct tls *, int fd, enum tls_side, const char *name);

/*
 * Return true, with the reason in `why`, if the connection was closed because
 * the handshake failed.  In this case, the peer has received none of the data
 * that was written to fd.  fd is a descriptor from tls_wrap().  Call this
 * function only once, and before closing fd.
 */
bool tls_refused(struct tls *, int fd, char why[TLS_REASON_MAX]);

/*
 * Get the common name in the peer's certificate.  fd is a descriptor from
 * tls_wrap(), and the caller must already have read some data from fd.  Return
 * false if there is no name.
 */
bool tls_name(struct tls *, int fd, char name[TLS_NAME_MAX]);

/*
 * Return the number of open connections.  Each connection occupies descriptors
 * in this process, even after the descriptor from tls_wrap() was passed to
 * another process.
 */
unsigned tls_open(const struct tls *);

#endif
