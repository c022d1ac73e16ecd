/*
 * last_batch.c - the position of the batch that was written last.
 */
#include "raftwal/log/last_batch.h"

#include "raftwal/file/bytes.h"
#include "raftwal/log/wal_private.h"

struct last_batch
wal_last_batch(const struct wal *w, const struct iovec *iov, int iovcnt)
{
	uint32_t count = 0, len = 0, sectors;
	uint64_t offset;

	for (int i = 0; i < iovcnt; i++) {
		const uint8_t *p = iov[i].iov_base;

		for (size_t at = 0; at < iov[i].iov_len; count++)
			at += record_size(get_le32(p + at + 4));
		len += (uint32_t)iov[i].iov_len;
	}
	sectors = batch_head_sectors(count, len);
	offset = w->offset - batch_len(sectors, len);
	return (struct last_batch){.offset = offset,
	    .records = offset + (uint64_t)sectors * SECTOR,
	    .check = w->chain};
}
