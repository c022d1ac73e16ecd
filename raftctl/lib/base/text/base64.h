/*
 * base64.h - encode and decode base64.
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_BASE64_H
#define RAFTCTL_LIB_BASE_TEXT_BASE64_H

#include <stddef.h>
#include <stdint.h>

/* Number of characters that len bytes have in base64. */
#define BASE64_LEN(len) (((len) + 2) / 3 * 4)
/* Buffer size for the result of decoding len characters. */
#define BASE64_ROOM(len) ((len) / 4 * 3 + 3)

/*
 * Encode bytes in base64 (RFC 4648), in the standard alphabet and with padding.
 * Write BASE64_LEN(len) characters to `to`, and no NUL.
 */
void base64_encode(const uint8_t *data, size_t len, char *to);

/*
 * Decode base64 (RFC 4648) in the standard or the URL alphabet, with or without
 * line breaks and padding.  Return 0 and set *out_len, or return -EINVAL if the
 * text is not base64 or is truncated within a byte.
 */
int base64_decode(const char *text, size_t len, uint8_t *out, size_t *out_len);

#endif
