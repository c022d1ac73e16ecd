/*
 * kafka_fields.h - read and write strings and lists in the encoding of a
 * request.
 *
 * Newer versions of a request use Kafka's compact encoding (kafka_types.h).
 * These functions choose the encoding, so that one handler serves all versions.
 */
#ifndef RAFTD_KAFKA_CLUSTER_KAFKA_FIELDS_H
#define RAFTD_KAFKA_CLUSTER_KAFKA_FIELDS_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

struct request;

struct mp_span field_text(struct request *);
/* Read a string that the response repeats.  Null is read as empty. */
struct mp_span field_name(struct request *);
struct mp_span field_bytes(struct request *);
/*
 * Read the length of a list, or -1 for null.  element_len_min applies to the
 * old encoding.
 */
int32_t field_count(struct request *, size_t element_len_min);
/* Return the length of the next list, and leave it unread. */
int32_t field_peek_count(const struct request *);
/* Skip a list of 32-bit numbers. */
void field_skip_numbers(struct request *);
/* Skip the tagged fields at the end of a structure. */
void field_end(struct request *);
/*
 * Skip the tagged fields at the end of the request.  If the request is invalid
 * or has more bytes, reject it and return false.
 */
bool field_end_request(struct request *);

/* Write a string.  A NULL pointer is written as null. */
void field_put_text(const struct request *, struct mp_buf *, struct mp_span);
void field_put_str(const struct request *, struct mp_buf *, const char *);
void field_put_bytes(const struct request *, struct mp_buf *, struct mp_span);
void field_put_count(const struct request *, struct mp_buf *, uint32_t);
/* Write a list of `count` elements that are already encoded. */
void field_put_list(const struct request *, struct mp_buf *, uint32_t count,
    const struct mp_buf *elements);
/* End a structure, without tagged fields. */
void field_put_end(const struct request *, struct mp_buf *);

#endif
