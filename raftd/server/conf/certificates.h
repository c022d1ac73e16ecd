/*
 * certificates.h - judge the server's own certificates.
 *
 * A server starts with any certificate that it can read, because it can still
 * serve clients on Unix sockets.  The certificate can be renewed without a
 * restart.
 *
 * Some flaws are certain: every peer refuses an expired certificate.  Others
 * are not, because a peer can trust other CAs, or use another address.  Such a
 * doubt counts only at a reload, if the previous certificate did not raise it.
 */
#ifndef RAFTD_SERVER_CONF_CERTIFICATES_H
#define RAFTD_SERVER_CONF_CERTIFICATES_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/tls/tls.h"
#include "raftd/server/conf/conf.h"

/*
 * Purpose of a certificate: connections with clients, or with other servers.
 * For client connections, the two sides can have certificates from different
 * CAs.
 */
enum certificate_for { CERTIFICATE_CLIENTS, CERTIFICATE_PEERS };

#define CERTIFICATE_TEXT_MAX 128
#define CERTIFICATE_CHECK_MS (24 * 3600 * 1000) /* between repeated warnings */

struct certificate_verdict {
	struct host_certificate facts; /* for the status */
	/* what is wrong with the certificate, or else when it expires */
	char text[CERTIFICATE_TEXT_MAX];
	bool is_unusable; /* it has a certain flaw */
	bool is_revoked;
	bool is_foreign; /* a peer certificate that none of our CAs signed */
	bool needs_warning;
};

void certificate_judge(const struct conf *, const struct tls *,
    enum certificate_for, struct certificate_verdict *);
/* Return false if only Unix sockets serve clients.  They use no TLS. */
bool certificate_has_clients(const struct conf *);

/*
 * Log a warning if one is due, and return the facts for the status.  They are
 * zero if `tls` is NULL.
 */
struct host_certificate certificate_check(
    const struct conf *, const struct tls *, enum certificate_for);

/*
 * Return -EINVAL with a reason if peers would probably accept the old
 * certificate, but refuse the new one.  Otherwise return 0.  `address` is the
 * one at which they reach this server, or NULL.
 */
int certificate_check_renewal(const struct conf *, enum certificate_for,
    const struct tls *old, const struct tls *new, const char *address,
    struct errtext *);

#endif
