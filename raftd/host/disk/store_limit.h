/*
 * store_limit.h - the limit on the size of the store, see store_limit.c.
 */
#ifndef RAFTD_HOST_DISK_STORE_LIMIT_H
#define RAFTD_HOST_DISK_STORE_LIMIT_H

#include "raftd/host/base/base.h"

enum quota_state { QUOTA_OK, QUOTA_LOW, QUOTA_FULL };
/*
 * Return the smallest known store limit among the members, in bytes.  Return 0
 * if there is no limit.
 */
uint64_t store_limit(const struct host *);
/*
 * Raise the default limit if the store has outgrown it, report a changed limit
 * to the peers, and log whether the store is full.  Call this in each turn.
 */
void store_limit_update(struct host *);
/* Put this server's store limit into its hello message. */
void store_limit_fill_hello(const struct host *, struct host_hello *);
/* Save the store limit from a peer's hello message. */
void store_limit_read_hello(
    struct host *, struct peer *, const struct host_hello *);
/* Handle the message "store".  Return 0 or -EPROTO. */
int store_limit_handle_report(
    struct host *, struct peer *, const struct frame *);
enum quota_state store_limit_state(const struct host *);
/* Leader only: refuse waiting commands for which the store has no room. */
void store_limit_refuse_writes(struct host *);

#endif
