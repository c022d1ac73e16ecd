/*
 * last_batch.h - the position of the batch that was written last.
 */
#ifndef RAFTWAL_LOG_LAST_BATCH_H
#define RAFTWAL_LOG_LAST_BATCH_H

#include "raftwal/log/wal.h"

struct last_batch {
	/* offsets of the batch and its first record in wal_last_segment() */
	uint64_t offset, records;
	uint32_t check; /* checksum of its head */
};

/* Call this right after a successful wal_write(), with the same records. */
struct last_batch wal_last_batch(
    const struct wal *, const struct iovec *, int iovcnt);

#endif
