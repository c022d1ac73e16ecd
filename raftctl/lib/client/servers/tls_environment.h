/*
 * tls_environment.h - set up TLS from environment variables.
 */
#ifndef RAFTCTL_LIB_CLIENT_SERVERS_TLS_ENVIRONMENT_H
#define RAFTCTL_LIB_CLIENT_SERVERS_TLS_ENVIRONMENT_H

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/client/servers/settings.h"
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

/* Another process that has loaded TLS already, and encrypts for this one. */
struct tls_agent {
	/* Return true if an agent with the contents of these files is ready. */
	bool (*find)(const struct tls_files *);
	/* Give it a copy of a socket.  Return a socket that behaves as
	 * tls_relay() describes, or -1. */
	int (*wrap)(int fd, const struct tls_target *);
	/* The commands of an agent share the address that has recently lost a
	 * race, see client_race.c.  NULL: none.  Setting it can fail. */
	bool (*was_late)(const char *address);
	bool (*set_late)(const char *address);
};

/* The TLS state of a set of clients. */
struct client_tls {
	bool is_on;
	/* NULL: those of the process.  Others refuse an encrypted key. */
	const struct settings *settings;
	const struct tls_agent *agent; /* NULL: none, or no longer used */
	struct tls *own; /* NULL until it is needed; free it with tls_free() */
	struct tls **used; /* `own`, or client_config.shared_tls */
};

/* Set up TLS like tls_from_environment(), with the same errors. */
int client_tls_init(struct client_tls *, const struct client_config *,
    const struct endpoint *, unsigned count, struct errtext *);
/* Prepare for TCP addresses that come later.  Errors appear when connecting. */
void client_tls_allow_tcp(struct client_tls *);
/*
 * Begin TLS on a connected socket.  Either set *out, or replace *fd with a
 * socket of the agent.  Return 0 or -errno.
 */
int client_tls_begin(struct client_tls *, int *fd, const struct tls_target *,
    struct tls_conn **out);
/* Use the current files, and no agent, for all later connections. */
void client_tls_renew(struct client_tls *);

#endif
