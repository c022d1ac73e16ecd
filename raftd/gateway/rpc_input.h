/*
 * rpc_input.h - read the messages of a call, and pass them to its method.
 */
#ifndef RAFTD_GATEWAY_RPC_INPUT_H
#define RAFTD_GATEWAY_RPC_INPUT_H

#include <stdbool.h>

struct exchange;
struct handler;
struct rpc_method;

/*
 * Begin a call of a method in the table of method_table.c.  Return the handler
 * that reads the request: as JSON if `json` is true, otherwise as gRPC.
 */
const struct handler *rpc_start(
    struct exchange *, const struct rpc_method *, bool json);

#endif
