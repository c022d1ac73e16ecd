/*
 * reply.h - the data that the host sends to a client: the answer to a request,
 * or an event of a watch.
 *
 * reply_pack() encodes a reply for MessagePack-RPC, raftrpc(5).
 *
 * All pointers are valid until host_env.client_send returns.  That function may
 * take a reference to value.blob.
 */
#ifndef RAFTD_HOST_REQUESTS_REPLY_H
#define RAFTD_HOST_REQUESTS_REPLY_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/host/base/blob.h"
#include "raftd/host/requests/time_report.h"

enum reply_type {
	REPLY_RESULT, /* result of request `msgid`: `value` */
	REPLY_ERROR,  /* failure of request `msgid`: `error` */
	REPLY_EVENT,  /* event of a watch: `value` */
};

struct host_reply {
	enum reply_type type;
	uint64_t msgid;
	struct piece value; /* result or event: one MessagePack value */
	/* RESULT: up to REPLY_REST_MAX pieces that continue this value */
	const struct piece *rest;
	unsigned rest_count;
	const struct wire_error *error;
	struct mp_span method; /* ERROR: the method of the request */
	/* HOST_ERRORS_AS_MAP was set, see host_client_request() */
	bool errors_as_map;
	uint64_t watch; /* EVENT: the ID that the watch request returned */
	bool more;	/* EVENT: more events of this revision follow */
	/* Where the time went.  NULL if neither the client nor the slow-request
	 * log needs the times.  raftd/server/clients/socket_io.c adds the time
	 * that it takes to send the reply. */
	const struct request_times *spent;
};

#define REPLY_HEAD_LEN_MAX 64 /* bytes of a frame before the result */
#define REPLY_HEAD_OBJECTS 4  /* the array, type, msgid and error */
#define REPLY_REST_MAX 17
#define REPLY_PIECES_MAX (2 + REPLY_REST_MAX)

/*
 * Encode a frame of MessagePack-RPC as pieces.  The pieces refer to the reply
 * and to b.  The function overwrites b.  Return the number of pieces, or 0 if
 * out of memory.
 */
unsigned reply_pack(const struct host_reply *, struct mp_buf *b,
    struct piece piece[REPLY_PIECES_MAX]);

/* Return true if a frame with this result is within the limits of clients. */
bool reply_fits(struct mp_span result);

#endif
