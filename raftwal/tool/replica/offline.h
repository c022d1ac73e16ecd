/*
 * offline.h - read the log of another server from its data directory.
 */
#ifndef RAFTWAL_TOOL_REPLICA_OFFLINE_H
#define RAFTWAL_TOOL_REPLICA_OFFLINE_H

#include "raftctl/lib/base/errtext.h"
#include "raftwal/repair/repair.h"

struct offline;

/* Select the group as data_directory_open() does.  Return 0 or -errno. */
int offline_open(
    const char *dir, const char *group, struct offline **, struct errtext *);
void offline_close(struct offline *); /* accepts NULL */
/*
 * Write the id of the directory's cluster as 32 hex digits.  Return -errno if
 * the directory has no valid identity.
 */
int offline_cluster(const struct offline *, char text[33], struct errtext *);
/* Implements repair_fetch for a struct offline. */
int offline_fetch(void *offline, uint32_t group, uint64_t from, uint64_t to,
    struct repair_entries *, struct errtext *);

#endif
