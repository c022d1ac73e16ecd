/*
 * route.h - choose the handler of a request.
 */
#ifndef RAFTD_GATEWAY_ROUTE_H
#define RAFTD_GATEWAY_ROUTE_H

#include "raftd/gateway/http/exchange.h"

extern const struct exchange_router gateway_router;

#endif
