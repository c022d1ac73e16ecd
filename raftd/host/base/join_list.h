/*
 * join_list.h - compare peer addresses with the setting `join`.
 */
#ifndef RAFTD_HOST_BASE_JOIN_LIST_H
#define RAFTD_HOST_BASE_JOIN_LIST_H

#include "raftd/host/base/base.h"
#include "raftd/host/base/message.h"

/*
 * Return the index of an address in a list, or else of one that resolves to the
 * same socket address.  Return -ENOENT if there is none, or -EAGAIN if the
 * answer needs a lookup that has not ended.
 */
int join_find_address(const struct host *, const char (*list)[HOST_ADDR_MAX],
    unsigned count, const char *address);
/*
 * Return true if the configuration has other members, and `join` is known to
 * list none of them.  With an empty disk, this server would refuse them all.
 */
bool join_lacks_members(const struct host *, const struct config_entry *);

#endif
