/*
 * unpack.h - decompress records that Kafka clients have written.  `raftctl
 * tail` needs the records uncompressed, and so do clients that do not support
 * batches.
 *
 * Snappy data is either a single block or in the snappy-java format: a header
 * followed by length-prefixed blocks.  The checksum in the header of an LZ4
 * frame is ignored, because old clients compute it incorrectly.  Data in
 * gzip or Zstandard format can consist of several concatenated streams.
 *
 * raftctl loads this module, unpack.so, only when it reads compressed records,
 * because linking the decompression libraries into raftctl would slow down its
 * startup.
 */
#ifndef RAFTCTL_LIB_UNPACK_UNPACK_H
#define RAFTCTL_LIB_UNPACK_UNPACK_H

#include <stddef.h>

#include "raftctl/lib/wire/mp.h"

/*
 * The mask CODEC_BITS selects the codec from the attributes of a Kafka batch or
 * message.
 */
enum codec { CODEC_NONE, CODEC_GZIP, CODEC_SNAPPY, CODEC_LZ4, CODEC_ZSTD };
#define CODEC_BITS 7

/*
 * Decompress data into out, which must be empty.  Return 0; -EFBIG if the
 * result is longer than len_max bytes; -ENOTSUP for an unknown codec; -EBADMSG
 * if the data is damaged; or -ENOMEM.  After an error, out can contain a part
 * of the result.
 */
int unpack(
    enum codec, struct mp_span packed, size_t len_max, struct mp_buf *out);

/* The symbol that unpack.so exports. */
#define UNPACK_MODULE "unpack_module"
struct unpack_module {
	int (*unpack)(enum codec, struct mp_span, size_t, struct mp_buf *);
};
extern const struct unpack_module unpack_module;

#endif
