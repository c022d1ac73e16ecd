/*
 * tls_environment.h - set up TLS from environment variables.
 */
#ifndef RAFTCTL_LIB_CLIENT_TLS_ENVIRONMENT_H
#define RAFTCTL_LIB_CLIENT_TLS_ENVIRONMENT_H

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/client/endpoint.h"
#include "raftctl/lib/client/settings.h"
#include "raftctl/lib/tls/tls.h"

/*
 * Set up TLS for connections to these servers, using the files named by
 * RAFT_TLS_CA, RAFT_TLS_CERT and RAFT_TLS_KEY.  Set *out to NULL if all three
 * variables are unset, or if no server uses TCP.  Return -EINVAL if only some
 * of the variables are set.  Otherwise, return 0 or an error from tls_new().
 */
int tls_from_environment(const struct endpoint *, unsigned count,
    struct tls **out, struct errtext *);

/*
 * Reload the TLS files after a server has refused the client, because the user
 * may have renewed the certificates.  If the new files are invalid, keep the
 * old ones.
 */
void tls_environment_renew(struct tls *);

/*
 * Do the same with separate settings, and never ask for the passphrase of a
 * key.  NULL selects the settings of the process, like the functions above.
 */
int tls_from_settings(const struct settings *, const struct endpoint *,
    unsigned count, struct tls **out, struct errtext *);
void tls_settings_renew(const struct settings *, struct tls *);

#endif
