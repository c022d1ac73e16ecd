/*
 * startup.h - start raftd-gateway.
 */
#ifndef RAFTD_GATEWAY_STARTUP_H
#define RAFTD_GATEWAY_STARTUP_H

#include "raftd/gateway_common/process.h"

/* The process of this service must be part of a struct gateway. */
extern const struct process_service gateway_service;

#endif
