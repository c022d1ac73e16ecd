/*
 * store_ops.h - operations that concern several keys, topics, locks or leases:
 * conditions on revisions, ranges, transactions, and watches.
 *
 * Each operation is one request with its response.  A client needs several
 * operations to take, use and release a lock.  The same applies to the use of a
 * lease, a topic or a watch.  Between these operations, struct call_state
 * stores the lock, the lease and the read positions of the client.
 */
#ifndef LOADGEN_LOAD_STORE_OPS_H
#define LOADGEN_LOAD_STORE_OPS_H

#include <stdbool.h>
#include <stdint.h>

#include "loadgen/load/stream_ops.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

#define CALL_LOCK_TTL_MS 2000u
#define CALL_WATCH_WAIT_MS 200u
#define CALL_TOPIC_KEY_MAX 128

struct op;
struct ops;

enum call_step {
	CALL_FIRST, /* take the lock, or put the key with a lease */
	CALL_USE,   /* write with the token of the lock, or read the key */
	CALL_RENEW, /* renew the lease */
	CALL_LAST,  /* release the lock */
};

/* The state of a client that uses a lock, or a key with a lease. */
struct call_hold {
	enum call_step step;
	uint64_t key;
	uint64_t token; /* token of the lock */
	uint64_t lease; /* number of the lease, 0: unknown */
	/* number of remaining writes under the lock, or of remaining lease
	 * renewals */
	unsigned uses;
};

struct call_state {
	struct call_hold lock, lease;
	bool is_watching;
	uint64_t since; /* last revision that the watch has reported */
	/* 1 + the number of the current topic; 0: not chosen yet */
	uint64_t topic;
	/* key of the last record that was read */
	char last[CALL_TOPIC_KEY_MAX];
	size_t last_len;
	struct stream_writer writer;
	struct stream_reader reader;
};

/* Return true if the current step of a lease operation is a write. */
bool calls_write(const struct call_state *);

void calls_put_request(
    struct ops *, struct op *, uint32_t msgid, struct mp_buf *out);
enum wire_status calls_read_response(struct ops *, struct op *, struct mp_span);
void calls_failed(struct ops *, struct op *, enum wire_status);

#endif
