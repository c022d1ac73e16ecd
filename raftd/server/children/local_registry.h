/*
 * local_registry.h - read this server's copy of the registry, which can lag.
 * The host serves group 1.
 */
#ifndef RAFTD_SERVER_CHILDREN_LOCAL_REGISTRY_H
#define RAFTD_SERVER_CHILDREN_LOCAL_REGISTRY_H

#include "raftctl/lib/records/registry.h"
#include "raftd/host/host.h"

typedef void local_registry_cb(const struct registry_group *, void *ctx);
void local_registry_visit(const struct host *, local_registry_cb *, void *ctx);
/*
 * Return the former revision of a group (registry.h), or 0 if it has none.
 * NOTE: if no replica responded to `group rm`, the successor starts only above
 * the clock and group 1.  That is too low if the old group was far ahead of
 * both, for example through `raftsnap restore --advance`.
 */
uint64_t local_registry_former_rev(
    const struct host *, const struct registry_group *);

#endif
