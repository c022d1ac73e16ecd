/*
 * certificates.h - create and renew the Secrets with a cluster's certificates.
 *
 * `raftctl cert` makes the files.  NAME-authority has the authority,
 * NAME-servers the files of all possible pods, and NAME-client those of the
 * client "admin".  NAME-client-APP has the files of each further client APP.
 * Certificates are renewed after two thirds of their lifetime, and those of the
 * servers also when their names change.
 */
#ifndef RAFTD_OPERATOR_SECURITY_CERTIFICATES_H
#define RAFTD_OPERATOR_SECURITY_CERTIFICATES_H

#include "raftd/operator/cluster.h"

/*
 * Update the Secrets, unless the cluster is paused.  Then let raftctl use the
 * client's files, which are written to the current directory.
 */
int certificates_update(struct cluster *, struct errtext *);
/*
 * Renew the Secrets of spec.tls.clients, and create the missing ones if
 * `may_create` is true.  Call it after certificates_update().  A failure
 * becomes the problem of the cluster.
 */
void certificates_update_clients(struct cluster *, bool may_create);

#endif
