/*
 * certificate.h - check and describe certificates.
 */
#ifndef RAFTCTL_LIB_TLS_CERTIFICATE_H
#define RAFTCTL_LIB_TLS_CERTIFICATE_H

#include <openssl/ssl.h>

#include "raftctl/lib/tls/tls.h"

/* Return seconds since 1970, or 0 for an invalid time. */
int64_t certificate_time(const ASN1_TIME *);
/* Return the last common name, which is the most specific one, or NULL. */
const ASN1_STRING *certificate_common_name(const X509_NAME *);
/*
 * Copy a host without the parts that certificates lack: the final dot of an
 * absolute DNS name, and the zone of an IPv6 address.
 */
#define CERTIFICATE_HOST_MAX 256
void certificate_host(const char *host, char out[CERTIFICATE_HOST_MAX]);
/* Implement tls_is_for() for the certificate of this context. */
bool certificate_is_for(SSL_CTX *, const char *host, char names[TLS_NAMES_MAX]);
/*
 * Describe why the verification of a peer's certificate has failed.
 * `is_stranger` is true if an authority from tls_files.strangers has signed it.
 */
void certificate_explain(
    X509_STORE_CTX *, bool is_stranger, char why[TLS_REASON_MAX]);

#endif
