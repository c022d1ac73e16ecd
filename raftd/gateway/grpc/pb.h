/*
 * pb.h - read and write Protocol Buffers, with limits.
 *
 * pb_check() validates bytes from clients before any other function reads them.
 * Each length must fit into the remaining bytes, each field must have the wire
 * type that the schema specifies, and at most PB_DEPTH_MAX messages can be
 * nested.  The functions for reading allocate no memory.  Fields that the
 * schema does not contain are skipped.
 *
 * The functions for writing append to a struct mp_buf.  They omit default
 * values, as proto3 does.
 *
 * Threads: no shared state.
 */
#ifndef RAFTD_GATEWAY_GRPC_PB_H
#define RAFTD_GATEWAY_GRPC_PB_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define PB_DEPTH_MAX 16

enum pb_type {
	PB_INT,	 /* int64 or int32, which have the same encoding */
	PB_UINT, /* uint64 */
	PB_UINT32,
	PB_BOOL,
	PB_ENUM,
	PB_BYTES,
	PB_TEXT,
	PB_MESSAGE,
};

struct pb_schema;

struct pb_rule {
	const char *name; /* name in JSON */
	uint32_t number;
	enum pb_type type;
	bool is_repeated;
	/* type of the nested message, for PB_MESSAGE */
	const struct pb_schema *message;
	/* names of the values, for PB_ENUM; ends with NULL */
	const char *const *names;
};

struct pb_schema {
	/* array of rules; ends with a rule whose name is NULL */
	const struct pb_rule *rule;
};

/* Return the rule for a field, or NULL. */
const struct pb_rule *pb_rule_of(const struct pb_schema *, uint32_t number);

/* ---- reading ------------------------------------------------------------- */

/* The unread part of a message. */
struct pb {
	const uint8_t *p, *end;
};

struct pb_field {
	uint32_t number;
	bool is_bytes; /* false: it is a number */
	uint64_t n;
	struct mp_span bytes;
};

static inline struct pb
pb_of(struct mp_span s)
{
	return s.len == 0 ? (struct pb){NULL, NULL}
			  : (struct pb){s.p, s.p + s.len};
}

/*
 * Validate a message.  Return 0, -E2BIG if messages are nested too deeply, or
 * -EPROTO.
 */
int pb_check(struct mp_span, const struct pb_schema *);

/*
 * Read the next field.  Return 1 after reading a field, 0 at the end of the
 * message, or -EPROTO.
 */
int pb_next(struct pb *, struct pb_field *);

/*
 * Read the next number of a packed list.  Return 1 after reading a number, 0 at
 * the end of the list, or -EPROTO.
 */
int pb_next_number(struct pb *, uint64_t *);

/*
 * Return the last field with this number from a validated message.  If the
 * field is missing, return 0, an empty span or false.
 */
uint64_t pb_u64(struct pb, uint32_t number);
struct mp_span pb_bytes(struct pb, uint32_t number);
bool pb_message(struct pb, uint32_t number, struct pb *out);
/*
 * Read the fields numbered below `count` in one pass.  Store field n in out[n].
 */
void pb_fields(struct pb, struct pb_field *out, uint32_t count);

/* ---- writing ------------------------------------------------------------- */

void pb_put_u64(struct mp_buf *, uint32_t number, uint64_t);
void pb_put_bytes(struct mp_buf *, uint32_t number, struct mp_span);
void pb_put_text(struct mp_buf *, uint32_t number, const char *);
/* Append an element of a list, even if the element is empty. */
void pb_put_item(struct mp_buf *, uint32_t number, struct mp_span);
/*
 * Write a nested message.  Its content is everything that is written between
 * pb_begin() and pb_end().  Pass the result of pb_begin() to pb_end().
 */
size_t pb_begin(struct mp_buf *, uint32_t number);
void pb_end(struct mp_buf *, size_t begun);

#endif
