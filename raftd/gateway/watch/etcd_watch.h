/*
 * etcd_watch.h - the connections to raftd that carry watches, see watch_feed.c.
 */
#ifndef RAFTD_GATEWAY_WATCH_ETCD_WATCH_H
#define RAFTD_GATEWAY_WATCH_ETCD_WATCH_H

#include <stdbool.h>

struct upstream;

/*
 * Free the connections of an upstream.  Before this call, all clients must have
 * ended their watches.
 */
void etcd_watch_free_feeds(struct upstream *);
bool etcd_watch_is_used(const struct upstream *);

#endif
