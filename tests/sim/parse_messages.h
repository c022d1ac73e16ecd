/*
 * parse_messages.h - parse the messages between the servers for the checker.
 */
#ifndef TESTS_SIM_PARSE_MESSAGES_H
#define TESTS_SIM_PARSE_MESSAGES_H

#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "tests/sim/sim.h"

#define WIRE_FRAME_LEN_MAX (WIRE_VALUE_LEN_MAX + WIRE_OVERHEAD_MAX)

/*
 * Parse the frame at the start of data.  Return its length, or 0 if it is
 * incomplete or not a message between servers.
 */
size_t peer_frame_read(const uint8_t *data, size_t len, struct frame *);
/*
 * Return true if Raft tolerates the loss, duplication and reordering of this
 * message.  Other messages rely on an ordered stream.
 */
bool peer_frame_is_raft(const struct frame *);
/* Return true if data consists of complete, valid messages. */
bool peer_messages_valid(const uint8_t *data, size_t len);
/*
 * Pass the messages that a server sends to the checker.  Return true if they
 * include a forwarded request or its response, which must not be delivered
 * twice.
 */
bool peer_messages_check(
    struct sim *, unsigned from, unsigned to, const uint8_t *data, size_t len);

#endif
