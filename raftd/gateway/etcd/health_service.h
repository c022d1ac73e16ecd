/*
 * health_service.h - check that raftd serves requests.  The check is used by
 * /health and by gRPC's health service (grpc.health.v1.Health).
 */
#ifndef RAFTD_GATEWAY_ETCD_HEALTH_SERVICE_H
#define RAFTD_GATEWAY_ETCD_HEALTH_SERVICE_H

#include "raftd/gateway/grpc/etcd_messages.h"
#include "raftd/gateway/http/exchange.h"

struct client_reply;

/*
 * Check raftd by reading a key.  `read` is the consistency, as in raftd's
 * option "read".  The callback also receives errors.
 */
void health_query(struct exchange *, const char *read, exchange_reply_cb *);
bool health_is_served(const struct client_reply *);

/* The methods Check and Watch, see rpc.h. */
void health_check(struct exchange *, struct pb);
void health_watch(struct exchange *, struct pb);
void health_close(struct exchange *);

#endif
