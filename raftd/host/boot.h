/*
 * boot.h - open a data directory: the first start, and the replay of the log.
 */
#ifndef RAFTD_HOST_BOOT_H
#define RAFTD_HOST_BOOT_H

#include "raftd/host/base/base.h"

/* boot.c */
int boot_open(struct host *, struct errtext *);
/*
 * Record in the identity file that an old promise has expired.  Before its last
 * restart, this server may have promised not to vote during a leader's lease.
 * Once the expiry is recorded, later restarts need not honour that promise.
 */
void boot_end_promise(struct host *);
void boot_free(struct host *);

/* first_start.c */
/*
 * Prepare a directory without an identity for a first start.  Return -EBADMSG
 * if the files show that a server has already run in this directory.
 */
int first_start_prepare(
    struct host *, const struct wal_options *, struct errtext *);

#endif
