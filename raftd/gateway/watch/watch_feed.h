/*
 * watch_feed.h - the connections to raftd that carry watches.
 */
#ifndef RAFTD_GATEWAY_WATCH_WATCH_FEED_H
#define RAFTD_GATEWAY_WATCH_WATCH_FEED_H

#include <stdbool.h>

struct upstream;

/*
 * Free the connections of an upstream.  Before this call, all clients must have
 * ended their watches.
 */
void etcd_watch_free_feeds(struct upstream *);
bool etcd_watch_is_used(const struct upstream *);

#endif
