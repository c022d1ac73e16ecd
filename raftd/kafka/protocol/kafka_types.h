/*
 * kafka_types.h - read and write the basic types of the Kafka protocol:
 * numbers, strings and lists.
 *
 * No function reads beyond the input.  After the first error the whole input is
 * invalid, and all further reads return 0 or an empty value.  A caller can
 * therefore read a whole request and check it once with kt_done().
 * kt_count() never returns more elements than fit into the remaining bytes,
 * so that a loop over them ends.
 *
 * Output goes into a struct mp_buf, whose member `failed` is set if memory runs
 * out.
 *
 * Numbers are big-endian.  The format is defined in the Kafka protocol guide.
 * Threads: no shared state.
 */
#ifndef RAFTD_KAFKA_PROTOCOL_KAFKA_TYPES_H
#define RAFTD_KAFKA_PROTOCOL_KAFKA_TYPES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/kafka/kafka_keys.h"
#include "raftctl/lib/wire/mp.h"

#define KT_UUID_LEN 16

struct kt_reader {
	const uint8_t *p, *end;
	bool is_bad;
};

static inline struct kt_reader
kt_reader(struct mp_span s)
{
	/* p and end must not be NULL, even for an empty input. */
	const uint8_t *p = s.p != NULL ? s.p : (const uint8_t *)"";

	return (struct kt_reader){p, p + s.len, false};
}

int8_t kt_i8(struct kt_reader *);
int16_t kt_i16(struct kt_reader *);
int32_t kt_i32(struct kt_reader *);
int64_t kt_i64(struct kt_reader *);
/*
 * Read a string with a 16-bit length prefix, or bytes with a 32-bit length
 * prefix.  Null is returned as {NULL, 0}; an empty value has a non-NULL
 * pointer.
 */
struct mp_span kt_text(struct kt_reader *);
struct mp_span kt_bytes(struct kt_reader *);
/* Return KT_UUID_LEN bytes.  After an error, they are all 0. */
const uint8_t *kt_uuid(struct kt_reader *);
/* Read a value that was written by kt_put_varint(). */
uint64_t kt_varint(struct kt_reader *);
/*
 * Return the number of elements in a list, or -1 for null.  Each element needs
 * at least element_len_min bytes.
 */
int32_t kt_count(struct kt_reader *, size_t element_len_min);
/*
 * Read the compact encoding of newer requests.  Strings, bytes and lists begin
 * with their length plus one, as a varint.  Each structure ends with tagged
 * fields, which kt_skip_tags() skips.
 */
struct mp_span kt_compact(struct kt_reader *);
int32_t kt_compact_count(struct kt_reader *, size_t element_len_min);
void kt_skip_tags(struct kt_reader *);
/* Return true if there was no error, and no bytes are left. */
bool kt_done(const struct kt_reader *);

void kt_put_i8(struct mp_buf *, int8_t);
void kt_put_i16(struct mp_buf *, int16_t);
void kt_put_i32(struct mp_buf *, int32_t);
void kt_put_i64(struct mp_buf *, int64_t);
/* Write a string.  A NULL pointer is written as null. */
void kt_put_text(struct mp_buf *, struct mp_span);
void kt_put_str(struct mp_buf *, const char *);
void kt_put_bytes(struct mp_buf *, struct mp_span);
/*
 * Write numbers as varints, as in Kafka's records and in the compact encoding:
 * seven bits per byte, lowest bits first.  kt_put_zigzag() is for numbers that
 * can be negative.  kt_put_packed() writes the length in zigzag encoding, and
 * then the bytes.
 */
void kt_put_varint(struct mp_buf *, uint64_t);
void kt_put_zigzag(struct mp_buf *, int64_t);
void kt_put_packed(struct mp_buf *, struct mp_span);
/* Write a compact string.  A NULL pointer is written as null. */
void kt_put_compact(struct mp_buf *, struct mp_span);
/* Write an empty list of tagged fields. */
void kt_put_tags(struct mp_buf *);
/* Fill in a number at position `at`, where 0 was written as a placeholder. */
void kt_set_i32(struct mp_buf *, size_t at, int32_t);
void kt_set_i64(struct mp_buf *, size_t at, int64_t);

static inline bool
kt_equal(struct mp_span a, struct mp_span b)
{
	return a.len == b.len && (a.len == 0 || memcmp(a.p, b.p, a.len) == 0);
}

#endif
