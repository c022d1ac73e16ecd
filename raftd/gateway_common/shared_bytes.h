/*
 * shared_bytes.h - output that several clients get from one copy.
 *
 * The bytes count once for the process, and once for the user who needed them
 * first.  They do not count for the connections that send them.
 */
#ifndef RAFTD_GATEWAY_COMMON_SHARED_BYTES_H
#define RAFTD_GATEWAY_COMMON_SHARED_BYTES_H

#include "raftctl/lib/wire/mp.h"

struct upstream;

struct shared_bytes {
	unsigned refs;
	struct upstream *user;
	struct mp_buf bytes;
};

/*
 * Take over the buffer, and return one reference.  If out of memory, release
 * the buffer and return NULL.
 */
struct shared_bytes *shared_bytes_new(struct upstream *user, struct mp_buf *);
void shared_bytes_unref(struct shared_bytes *); /* accepts NULL */

#endif
