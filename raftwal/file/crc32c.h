/*
 * crc32c.h - the checksum of all data that raftkit writes: CRC-32C (Castagnoli,
 * RFC 3720 appendix B.4).
 *
 * crc32c() uses the CRC instruction if the processor has one.
 */
#ifndef RAFTWAL_FILE_CRC32C_H
#define RAFTWAL_FILE_CRC32C_H

#include <stddef.h>
#include <stdint.h>

/*
 * Calculate the CRC of data, in one call or in parts.  For the first part,
 * `seed` is 0; for each later part, it is the result of the previous call.
 */
uint32_t crc32c(uint32_t seed, const void *, size_t len);
/*
 * Calculate the same result as crc32c(), but without the CRC instruction of the
 * processor.  Tests compare the two functions.
 */
uint32_t crc32c_portable(uint32_t seed, const void *, size_t len);

#endif
