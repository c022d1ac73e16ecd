/*
 * own_certificate.h - verify our own certificate as a peer would.
 */
#ifndef RAFTCTL_LIB_TLS_OWN_CERTIFICATE_H
#define RAFTCTL_LIB_TLS_OWN_CERTIFICATE_H

#include <openssl/ssl.h>

#include "raftctl/lib/tls/tls.h"

/* Implement tls_about() for the certificate of this context. */
void own_certificate_about(
    SSL_CTX *, bool connects, int64_t now_s, struct tls_about *);

#endif
