/*
 * single_server.h - run a single server if only a data directory is given.
 *
 * A single server founds a cluster of its own, as server 1.  It does not listen
 * for other servers, and cannot add any.  A member of a cluster must never do
 * this by mistake, because it would then serve an empty store.  Therefore:
 *
 * - No setting may concern a cluster, and there is no configuration file.
 * - The directory is empty, or has the file SINGLE_FILE.
 * - The directory does not belong to the systemd service.
 *
 * The file is created before all others.  The first start with an ID and a peer
 * address deletes it, before any other server can see this one.
 */
#ifndef RAFTD_SERVER_CONF_SINGLE_SERVER_H
#define RAFTD_SERVER_CONF_SINGLE_SERVER_H

#include "raftd/server/conf/conf.h"

#define SINGLE_FILE "single-server"

struct disk;

/*
 * Return 0 if the directory suits the settings, or else -EINVAL.  Change
 * nothing.
 */
int single_check_directory(const struct conf *, struct errtext *);
/* Create the directory and SINGLE_FILE, if necessary.  Return 0 or -errno. */
int single_mark(const struct conf *, struct errtext *);
/* Delete SINGLE_FILE, if it exists.  Return 0 or -errno. */
int single_unmark(struct disk *, struct errtext *);
/* Return -EINVAL if the opened data is that of a member, or else 0. */
int single_check_data(const struct host *, struct errtext *);
/* Print how to reach the server at this client address. */
void single_print_welcome(const char *address, FILE *);

#endif
