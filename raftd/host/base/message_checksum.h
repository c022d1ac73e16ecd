/*
 * message_checksum.h - the checksum of messages between servers.
 *
 * The 16-bit checksum of TCP does not detect all corruption caused by a faulty
 * host or switch.  A changed term or index could look like a vote or an
 * acknowledgement that no server gave.  Each message therefore contains a
 * CRC-32C of the bytes before the CRC.  The CRC is followed only by timings and
 * by bulk data that has its own checksums.
 */
#ifndef RAFTD_HOST_BASE_MESSAGE_CHECKSUM_H
#define RAFTD_HOST_BASE_MESSAGE_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/mp.h"

/*
 * Begin a notification that has `params` parameters in addition to its
 * checksum.  Return the offset at which the checksummed bytes begin.
 */
size_t checksum_begin(struct mp_buf *, const char *method, uint32_t params);
/* Append the checksum of all bytes after offset `start`. */
void checksum_put(struct mp_buf *, size_t start);
/*
 * Read a checksum, and verify it against the bytes between `start` and the
 * checksum.  Return 0 or -EPROTO.
 */
int checksum_read(struct mp_cur *, const uint8_t *start);
/* Check a value that ends with its checksum.  Return 0 or -EPROTO. */
int checksum_check(struct mp_span value);

#endif
