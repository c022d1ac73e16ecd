/*
 * health_service.h - gRPC's health service (grpc.health.v1.Health), which
 * checks that raftd serves requests.
 */
#ifndef RAFTD_GATEWAY_ETCD_HEALTH_SERVICE_H
#define RAFTD_GATEWAY_ETCD_HEALTH_SERVICE_H

#include "raftd/gateway/grpc/etcd_messages.h"
#include "raftd/gateway/http/exchange.h"

/* Return the time limit of a check. */
uint32_t health_limit_ms(const struct exchange *);

/* The methods Check and Watch, see rpc.h. */
void health_check(struct exchange *, struct pb);
void health_watch(struct exchange *, struct pb);
void health_close(struct exchange *);

#endif
