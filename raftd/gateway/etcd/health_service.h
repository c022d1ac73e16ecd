/*
 * health_service.h - gRPC's health service (grpc.health.v1.Health), which
 * checks that raftd serves requests.
 */
#ifndef RAFTD_GATEWAY_ETCD_HEALTH_SERVICE_H
#define RAFTD_GATEWAY_ETCD_HEALTH_SERVICE_H

#include "raftd/gateway/grpc/etcd_messages.h"
#include "raftd/gateway/http/exchange.h"

#define HEALTH_MS 2000 /* timeout of a check */

/* The methods Check and Watch, see rpc.h. */
void health_check(struct exchange *, struct pb);
void health_watch(struct exchange *, struct pb);
void health_close(struct exchange *);

#endif
