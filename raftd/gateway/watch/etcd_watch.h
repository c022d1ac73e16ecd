/*
 * etcd_watch.h - etcd's service Watch.
 */
#ifndef RAFTD_GATEWAY_WATCH_ETCD_WATCH_H
#define RAFTD_GATEWAY_WATCH_ETCD_WATCH_H

#include "raftd/gateway/grpc/pb.h"

struct exchange;

void etcd_watch(struct exchange *, struct pb);
/* Refuse the current request to create a watch, and keep the other watches. */
void etcd_watch_refuse(struct exchange *, const char *reason);
void etcd_watch_resume(struct exchange *);
void etcd_watch_close(struct exchange *);
/*
 * Start a watch for the gateway itself.  The callback receives the responses
 * that a client of Watch would get.  The callback must not call raftd or end
 * the watch.  etcd_watch_close() ends the watch.
 */
typedef void etcd_watch_cb(struct exchange *, struct pb response);
void etcd_watch_internal(struct exchange *, struct mp_span key,
    struct mp_span end, uint64_t start, etcd_watch_cb *);

#endif
