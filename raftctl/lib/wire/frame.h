/*
 * frame.h - read MessagePack-RPC messages from a byte stream, and write their
 * envelopes.
 *
 * In the MessagePack-RPC specification, messages have no length prefix.  Each
 * message is a MessagePack array, directly followed by the next one.  A
 * frame_reader stores the input in a buffer.  If a message arrives in parts,
 * the reader still scans each byte only once.  The reader returns each complete
 * message once, without copying it.
 *
 * Limits: frame_len_max is set before the first byte is read.  A longer message
 * causes -E2BIG.  A message must be an array of 3 or 4 elements and have a
 * known message type; anything else causes -EPROTO.  After an error, the stream
 * is unusable.
 *
 * Format: raftrpc(5).
 */
#ifndef RAFTCTL_LIB_WIRE_FRAME_H
#define RAFTCTL_LIB_WIRE_FRAME_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define FRAME_READ_SIZE (64 * 1024) /* space for each read(2) */

enum frame_type {
	FRAME_REQUEST = 0,
	FRAME_RESPONSE = 1,
	FRAME_NOTIFY = 2,
};

/*
 * A message.  Its spans refer to the reader's buffer and are valid until the
 * next frame_room().
 */
struct frame {
	enum frame_type type;
	uint64_t msgid;	       /* only in requests and responses */
	struct mp_span method; /* only in requests and notifications */
	/* only in requests and notifications: an array, not decoded */
	struct mp_span params;
	/* bytes of the message that contain method and params */
	struct mp_span call;
	/* only in responses: not decoded; nil on success */
	struct mp_span error;
	struct mp_span result; /* only in responses: not decoded */
	/* the message contains an ext value, see frame_reader_lenient() */
	bool has_ext;
};

struct frame_reader {
	uint8_t *data;
	size_t start; /* first byte that was not returned yet */
	size_t end;   /* first unused byte */
	size_t cap;
	size_t frame_len_max;
	struct mp_scan scan;
	bool is_lenient;
};

void frame_reader_init(struct frame_reader *, size_t frame_len_max);
void frame_reader_release(struct frame_reader *);
/*
 * Accept floats and ext values, which some encoders send.  Call this before the
 * first byte is read.  Floats that are whole numbers are converted to
 * integers.  A message with ext values is returned with has_ext set, so that
 * the caller can refuse this message and continue to read.  The functions of
 * mp.h return -EPROTO when they reach an ext value.
 */
void frame_reader_lenient(struct frame_reader *);

/*
 * Return free space at the end of the buffer for the next read, and set *room
 * to its size.  The size is at least FRAME_READ_SIZE, unless the buffer has
 * almost reached its limit of frame_len_max + FRAME_READ_SIZE bytes.  All
 * frames that frame_next() has returned become invalid.
 *
 * Return NULL if memory runs out or if the buffer is full.  To prevent a full
 * buffer, first call frame_next() repeatedly until the result is 0.
 */
uint8_t *frame_room(struct frame_reader *, size_t *room);
/* Do the same with a smaller size in place of FRAME_READ_SIZE. */
uint8_t *frame_room_for(struct frame_reader *, size_t wanted, size_t *room);
/* Add len bytes that were read into the space from frame_room(). */
void frame_filled(struct frame_reader *, size_t len);

/*
 * Get the next message and return 1.  Return 0 if more bytes are needed.  For
 * the errors -E2BIG and -EPROTO, see the top of this file.
 */
int frame_next(struct frame_reader *, struct frame *);

/* Parse a whole message.  Return 0 or -EPROTO. */
int frame_parse(const uint8_t *data, size_t len, struct frame *);
/* Parse a whole message that mp_scan_feed() has already checked. */
int frame_parse_scanned(const uint8_t *data, size_t len, struct frame *);

/* ---- envelopes: the caller appends params or the result ------------------ */

void frame_put_request(struct mp_buf *, uint32_t msgid, const char *method);
void frame_put_notify(struct mp_buf *, const char *method);
/* Begin a response without an error.  The caller appends the result. */
void frame_put_ok(struct mp_buf *, uint64_t msgid);
/*
 * Begin a response with an error.  The caller appends the error, and nil as the
 * result.
 */
void frame_put_error(struct mp_buf *, uint64_t msgid);

#endif
