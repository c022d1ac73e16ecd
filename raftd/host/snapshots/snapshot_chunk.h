/*
 * snapshot_chunk.h - messages that transfer a snapshot from one server to
 * another.
 *
 *	[2, "snapshot", [group, term, index, log_term, id, total, offset,
 *	    sum, data]]
 *	[2, "snapshot.ack", [group, index, id, offset, sum]]
 *
 * `id` is the hash of the whole file.  `index` and `log_term` identify the last
 * entry in the snapshot.  A chunk without data asks how many bytes the receiver
 * already has.  The receiver answers every chunk with an ack that contains the
 * offset of the next byte to send.
 */
#ifndef RAFTD_HOST_SNAPSHOTS_SNAPSHOT_CHUNK_H
#define RAFTD_HOST_SNAPSHOTS_SNAPSHOT_CHUNK_H

#include <stdint.h>

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/mp.h"
#include "raftwal/snapshot/snapshot.h"

#define CHUNK_LEN_MAX (256u * 1024)

struct chunk {
	uint32_t group;
	uint64_t term; /* term of the leader that sends the chunk */
	uint64_t index, log_term;
	uint8_t id[SNAP_ID_LEN];
	uint64_t total, offset;
	struct mp_span data;
};
/* Append the frame without its data.  The caller must append data.len bytes. */
void chunk_put(struct mp_buf *, const struct chunk *);
int chunk_read(const struct frame *, struct chunk *);

struct chunk_ack {
	uint32_t group;
	uint64_t index;
	uint8_t id[SNAP_ID_LEN];
	uint64_t offset;
};
/* Append a whole frame. */
void chunk_ack_put(struct mp_buf *, const struct chunk_ack *);
int chunk_ack_read(const struct frame *, struct chunk_ack *);

#endif
