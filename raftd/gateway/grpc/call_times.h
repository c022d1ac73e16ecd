/*
 * call_times.h - counters for the calls of etcd's methods.  The page
 * /metrics shows these counters, which never decrease.
 *
 * A method is identified by its index in the table of method_table.c.
 */
#ifndef RAFTD_GATEWAY_GRPC_CALL_TIMES_H
#define RAFTD_GATEWAY_GRPC_CALL_TIMES_H

#include <stddef.h>
#include <stdint.h>

#define CALLS_METHODS_MAX 64
#define CALLS_CODES 17 /* gRPC status codes 0 to 16 */
#define CALLS_BOUNDS 11

struct rpc_method;

/*
 * Upper bounds of the latency buckets, as in etcd.  One more bucket follows,
 * which has no upper bound.
 */
extern const uint32_t calls_bound_ms[CALLS_BOUNDS];

struct calls_time {
	uint64_t bucket[CALLS_BOUNDS + 1];
	uint64_t sum_ns;
};

struct calls {
	/* the table of methods, see method_table_init_calls() */
	const struct rpc_method *methods;
	size_t method_count;
	uint64_t started[CALLS_METHODS_MAX];
	uint64_t ended[CALLS_METHODS_MAX][CALLS_CODES];
	struct calls_time took[CALLS_METHODS_MAX];
	uint64_t in_bytes, out_bytes; /* sizes of all messages */
};

void calls_add_time(struct calls_time *, uint64_t ns);

#endif
