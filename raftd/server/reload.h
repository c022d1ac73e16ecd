/*
 * reload.h - apply the settings that can change while the server runs: limits,
 * certificates and access rules.
 *
 * start.c calls the same functions to apply the first values.
 */
#ifndef RAFTD_SERVER_RELOAD_H
#define RAFTD_SERVER_RELOAD_H

#include "raftctl/lib/base/errtext.h"
#include "raftd/server/children/start_gateways.h"
#include "raftd/server/server.h"

/* Handle SIGHUP: read the configuration again, and apply it. */
void reload_conf(struct server *);

/* Pass the limits to the service, the peers and the host. */
void reload_set_limits(struct server *);
/* Read the TLS files for clients and for other servers, at the start. */
int reload_tls(struct server *, struct errtext *);
/* Check the certificates and the other settings, and log the problems. */
void reload_check_setup(struct server *);
/* Check the certificates again if that is due.  `now_ms` is the wall clock. */
void reload_repeat_check(struct server *, uint64_t now_ms);
/* Read the access rules.  After an error, keep the existing rules. */
int reload_access_rules(struct server *, struct errtext *);
/* Get the options of a gateway process from the configuration. */
void reload_get_gateway_options(
    const struct server *, enum gateway_kind, struct gateway_options *);

#endif
