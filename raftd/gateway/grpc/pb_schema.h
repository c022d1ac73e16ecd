/*
 * pb_schema.h - macros that define the fields of messages (pb.h).
 */
#ifndef RAFTD_GATEWAY_GRPC_PB_SCHEMA_H
#define RAFTD_GATEWAY_GRPC_PB_SCHEMA_H

#include "raftd/gateway/grpc/pb.h"

#define SCHEMA(variable, ...)               \
	const struct pb_schema variable = { \
	    (const struct pb_rule[]){__VA_ARGS__, {.name = NULL}}}
#define FIELD(n, num, t)                            \
	{                                           \
		.name = n, .number = num, .type = t \
	}
#define LIST(n, num, t)                                                  \
	{                                                                \
		.name = n, .number = num, .type = t, .is_repeated = true \
	}
#define CHOICE(n, num, words)                                             \
	{                                                                 \
		.name = n, .number = num, .type = PB_ENUM, .names = words \
	}
#define PART(n, num, schema)                                  \
	{                                                     \
		.name = n, .number = num, .type = PB_MESSAGE, \
		.message = &(schema)                          \
	}
#define PARTS(n, num, schema)                                 \
	{                                                     \
		.name = n, .number = num, .type = PB_MESSAGE, \
		.is_repeated = true, .message = &(schema)     \
	}

#endif
