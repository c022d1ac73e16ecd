/*
 * host_env.h - connect the host to the disk, the other servers and the clients.
 */
#ifndef RAFTD_SERVER_HOST_ENV_H
#define RAFTD_SERVER_HOST_ENV_H

#include "raftd/host/host.h"
#include "raftd/server/conf/setup_hints.h"
#include "raftd/server/storage/scrub.h"

struct server;

/* Return the functions through which the host uses the server. */
struct host_env env_get_host_env(struct server *);
/* Return the functions through which the scrubber uses the host. */
struct scrub_calls env_get_scrub_calls(struct server *);
/* Pass a finished storage job to the host.  `ctx` is the struct server. */
void env_job_done(struct job *, void *ctx);
struct setup env_get_setup(const struct server *);
/* Exit immediately, but remove the listening sockets first. */
void env_exit_now(struct server *, int status);

#endif
