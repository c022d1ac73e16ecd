/*
 * hmac.h - HMAC with SHA-256 (RFC 2104), without the cost of loading OpenSSL.
 */
#ifndef RAFTCTL_LIB_BASE_HMAC_H
#define RAFTCTL_LIB_BASE_HMAC_H

#include <stddef.h>
#include <stdint.h>

#define HMAC_LEN 32

/* Sign the data.  `out` may be the key. */
void hmac_sha256(const void *key, size_t key_len, const void *data, size_t len,
    uint8_t out[HMAC_LEN]);

#endif
