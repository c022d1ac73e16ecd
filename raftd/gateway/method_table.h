/*
 * method_table.h - the table of etcd's methods, and the lookup by path.
 *
 * Unsupported methods return Unimplemented.  Documented in raftkit-etcd(7).
 */
#ifndef RAFTD_GATEWAY_METHOD_TABLE_H
#define RAFTD_GATEWAY_METHOD_TABLE_H

struct calls;
struct exchange;
struct handler;
struct rpc_method;

/* Return the method that has this gRPC path, or NULL. */
const struct rpc_method *rpc_find_method(const char *path);
/*
 * Return the handler for a gRPC call or a JSON request, or NULL if there is
 * none.
 */
const struct handler *rpc_find_grpc(struct exchange *);
const struct handler *rpc_find_json(struct exchange *);

/* Initialize the counters for the methods of the table. */
void method_table_init_calls(struct calls *);

#endif
