/*
 * record.h - the format of one record, which is the same in the log and in
 * messages to followers.
 *
 * A leader encodes an entry once.  It writes these bytes to its log and sends
 * them to its followers.  The followers write them to their logs, and each
 * server applies the entry from its own log.  The leader's checksum therefore
 * protects an entry from end to end.
 *
 * A record consists of a header of RECORD_HEADER_LEN bytes, little-endian, and
 * len bytes of payload.  Zeroes fill the gap up to the next multiple of
 * RECORD_ALIGN, where the next record starts.  See also raftwal(5).
 *
 *	offset size
 *	     0    4 crc	   crc32c of bytes 4..RECORD_HEADER_LEN+len
 *	     4    4 len	   payload bytes
 *	     8    4 group
 *	    12    1 kind   enum record_kind
 *	    13    3 zero
 *	    16    8 index  of the entry; 0 if the record is not an entry
 *	    24    8 term   of the entry
 *	    32    8 stamp  milliseconds of replicated time; 0 if none
 */
#ifndef RAFTWAL_LOG_RECORD_H
#define RAFTWAL_LOG_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define RECORD_HEADER_LEN 40
#define RECORD_ALIGN 8
#define RECORD_PAYLOAD_MAX (64u * 1024 * 1024 + 128u * 1024)

/* Kinds below RECORD_STATE are Raft entries. */
enum record_kind {
	RECORD_INVALID = 0,
	RECORD_NOOP = 1, /* start of a term (section 8 of the paper) */
	/* Payload: method and parameters as the client sent them, two
	 * consecutive MessagePack values. */
	RECORD_COMMAND = 2,
	RECORD_CONFIG = 3, /* payload: members, raftwal(5) */
	/* Hard state.  `term` is the current term.  Payload: u64 vote, a server
	 * id or 0 for no vote. */
	RECORD_STATE = 16,
	/* Information about a peer.  Payload: u64 id, u64 boot counter, 16
	 * bytes uuid.  Four more u64 are optional: nonce, acknowledged term,
	 * acknowledged index, and `life` (see identity.h). */
	RECORD_PEER = 17,
	/* Damage note: says that the group has lost durable entries, or that
	 * its log is complete again.  See raftwal(5). */
	RECORD_DAMAGE = 18,
	/* Payload: u64 index that is known to be committed.  After a restart,
	 * the server can apply the entries up to this index while it replays
	 * the log. */
	RECORD_COMMIT = 19,
	/* The log begins after a snapshot.  `term` is the term of the
	 * snapshot's last entry.  Payload: u64 index of that entry, u64 index
	 * of the configuration, and the configuration. */
	RECORD_START = 20,
	/* Like RECORD_START, but also invalidates all earlier entries. */
	RECORD_RESET = 21,
};

struct record {
	uint32_t group;
	enum record_kind kind;
	uint64_t index;
	uint64_t term;
	uint64_t stamp;
	const uint8_t *payload; /* borrowed */
	uint32_t len;
};

static inline bool
record_is_entry(enum record_kind k)
{
	return k > RECORD_INVALID && k < RECORD_STATE;
}

/*
 * Return true for the kinds whose payload begins with a number that recovery
 * needs.  The head of the batch contains a copy of this number.
 */
static inline bool
record_has_number(enum record_kind k)
{
	return k == RECORD_STATE || k == RECORD_DAMAGE || k == RECORD_START ||
	       k == RECORD_RESET;
}

/* Return the size of a record with len bytes of payload, including padding. */
static inline size_t
record_size(uint32_t len)
{
	return (RECORD_HEADER_LEN + (size_t)len + RECORD_ALIGN - 1) &
	       ~(size_t)(RECORD_ALIGN - 1);
}

/*
 * Write the header, the padding and the checksum of the record at dst.  The
 * caller has already written r->len bytes of payload at dst +
 * RECORD_HEADER_LEN; r->payload is ignored.  dst has space for
 * record_size(r->len) bytes.
 */
void record_seal(uint8_t *dst, const struct record *);
/*
 * Append a sealed record with its payload to the buffer.  If memory runs out,
 * the buffer is marked as failed.
 */
struct mp_buf;
void record_put(struct mp_buf *, const struct record *);

/*
 * Read the record at the start of data[0..avail).  Return its size including
 * padding.  Return 0 if the record is incomplete or invalid: wrong length, kind
 * or checksum, or padding that is not zero.
 */
size_t record_read(const uint8_t *data, size_t avail, struct record *);
/*
 * Read a record without checking it, and return its size including padding.
 * The caller knows that the record is valid.
 */
size_t record_decode(const uint8_t *data, struct record *);
/* Return the stamp of a record.  The caller knows that the record is valid. */
uint64_t record_stamp(const uint8_t *data);

#endif
