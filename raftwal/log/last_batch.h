/*
 * last_batch.h - the position of the batch that was written last.
 */
#ifndef RAFTWAL_LOG_LAST_BATCH_H
#define RAFTWAL_LOG_LAST_BATCH_H

#include "raftwal/log/wal.h"

/*
 * Return the offset of the first record in wal_last_segment().  Call this right
 * after a successful wal_write(), with the same records.
 */
uint64_t wal_last_records(const struct wal *, const struct iovec *, int iovcnt);

#endif
