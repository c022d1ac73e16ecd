/*
 * certificates.h - check the server's own certificates, and log problems.
 *
 * A server starts even if its certificate has expired, because the server can
 * still serve clients on Unix sockets.  The certificate can be renewed without
 * a restart.
 */
#ifndef RAFTD_SERVER_CONF_CERTIFICATES_H
#define RAFTD_SERVER_CONF_CERTIFICATES_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/tls/tls.h"

/*
 * Purpose of a certificate: connections with clients, or with other servers.
 * For client connections, the two sides can have certificates from different
 * CAs.  For connections between servers, the same CA must sign all
 * certificates.
 */
enum certificate_for { CERTIFICATE_CLIENTS, CERTIFICATE_PEERS };

#define CERTIFICATE_TEXT_MAX 80
#define CERTIFICATE_CHECK_MS (24 * 3600 * 1000) /* between repeated warnings */

/*
 * Describe in `text` when the certificate expires, or what is wrong with it.
 * Return true if there is a problem, or if the certificate expires in less than
 * WIRE_CERT_DAYS days.
 */
bool certificate_describe(
    const struct tls *, enum certificate_for, char text[CERTIFICATE_TEXT_MAX]);
/*
 * Log a warning if certificate_describe() returns true.  Return the time when
 * the certificate expires, in ms since 1970, or 0 without TLS.
 */
uint64_t certificate_check(
    const struct tls *, enum certificate_for, const char *file);

#endif
