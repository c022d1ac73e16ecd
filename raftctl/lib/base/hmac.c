/*
 * hmac.c - HMAC with SHA-256.
 */
#include "raftctl/lib/base/hmac.h"

#include <sha2.h>
#include <string.h>

void
hmac_sha256(const void *key, size_t key_len, const void *data, size_t len,
    uint8_t out[HMAC_LEN])
{
	uint8_t pad[SHA256_BLOCK_LENGTH] = {0};
	SHA2_CTX c;

	if (key_len > sizeof(pad)) {
		SHA256Init(&c);
		SHA256Update(&c, key, key_len);
		SHA256Final(pad, &c);
	} else if (key_len > 0) {
		memcpy(pad, key, key_len);
	}
	for (size_t i = 0; i < sizeof(pad); i++)
		pad[i] ^= 0x36;
	SHA256Init(&c);
	SHA256Update(&c, pad, sizeof(pad));
	SHA256Update(&c, data, len);
	SHA256Final(out, &c);
	for (size_t i = 0; i < sizeof(pad); i++)
		pad[i] ^= 0x36 ^ 0x5c;
	SHA256Init(&c);
	SHA256Update(&c, pad, sizeof(pad));
	SHA256Update(&c, out, HMAC_LEN);
	SHA256Final(out, &c);
}
