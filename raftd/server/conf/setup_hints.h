/*
 * setup_hints.h - find settings that probably keep other machines from
 * connecting to this server.
 *
 * Each of these settings can also be intended, for example with a proxy or a
 * port mapping.  The server therefore starts, and only logs a warning.
 * `raftctl doctor` prints the hints if a connection is missing.
 */
#ifndef RAFTD_SERVER_CONF_SETUP_HINTS_H
#define RAFTD_SERVER_CONF_SETUP_HINTS_H

#include "raftctl/lib/wire/mp.h"
#include "raftd/server/conf/conf.h"
#include "raftd/server/os/net.h"

struct setup {
	const struct conf *conf;
	const struct host *host;
	const struct net_listener *peer; /* listener for other servers */
	const struct tls *tls;		 /* for other servers; NULL: no TLS */
	const char *wildcard_hint;	 /* see wildcard_hint.h; can be "" */
};

void setup_log_hints(const struct setup *);
/* Append the hints as an array of strings. */
void setup_put_hints(const struct setup *, struct mp_buf *);

/* Log a warning if the listener's host name has a loopback address. */
void setup_check_listener(const char *setting, const struct net_listener *);
/*
 * Print the hints that a server with this configuration would log, except those
 * that depend on its data.  `tls` is for other servers, and can be NULL.  This
 * function can wait for the resolver.
 */
void setup_print_hints(const struct conf *, const struct tls *, FILE *);

#endif
