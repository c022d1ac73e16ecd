/*
 * pack.h - compress the records of a batch, in the variant of each codec that
 * all Kafka clients can read.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_PACK_H
#define RAFTD_KAFKA_PROTOCOL_PACK_H

#include "raftctl/lib/unpack/unpack.h"

enum pack_effort {
	PACK_USUAL,    /* the default level of most producers */
	PACK_THOROUGH, /* smaller, but several times slower */
};

/*
 * Write a compressed copy of an uncompressed batch to `out`, which must be
 * empty.  If out of memory, set out->failed.
 */
void pack_batch(
    struct mp_buf *out, struct mp_span batch, enum codec, enum pack_effort);

#endif
