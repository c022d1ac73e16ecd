/*
 * main_key.h - find the key by which a person recognizes a request.
 *
 * Pure: no clock, no host.
 */
#ifndef RAFTD_HOST_REQUESTS_MAIN_KEY_H
#define RAFTD_HOST_REQUESTS_MAIN_KEY_H

#include "raftctl/lib/wire/mp.h"

#define MAIN_KEY_MAX 127 /* a longer key is truncated */

struct fsm_ops;

struct main_key {
	uint8_t len; /* 0: the request names no key */
	uint8_t bytes[MAIN_KEY_MAX];
};

/*
 * Store the first parameter if that is a string.  Otherwise store the first key
 * or range that the request can change, or else the first one that it reads.
 */
void main_key_find(const struct fsm_ops *, struct mp_span method,
    struct mp_span params, struct main_key *);

#endif
