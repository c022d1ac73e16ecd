/*
 * streamrestore.h - fill a new topic with the records of a backup.
 *
 * A command can have the option `restore`, a number that identifies the source
 * of the records.  stream.create with this option creates a hidden topic, and
 * stream.configure with it completes the topic.
 *
 * A hidden topic cannot be read, and accepts only stream.delete and commands
 * with its number.  An append also names the end that it expects, so a repeated
 * or reordered append has no effect.  A complete topic keeps its number, so
 * that a repeated restore recognizes its own result.
 *
 * An append with the option `aborted` fills offsets that have no records.  With
 * `gap`, too, these offsets are a gap of that size, see streamgaps.h.
 */
#ifndef RAFTD_FSM_STREAM_STREAMRESTORE_H
#define RAFTD_FSM_STREAM_STREAMRESTORE_H

#include "raftd/fsm/stream/state/streamstate.h"

/* Refuse a command that does not fit the state of its topic's restore. */
enum wire_status streamrestore_check(
    const struct fsm *, const struct stream_args *, struct wire_error *);
/* Set the error for a request to a hidden topic, and return `status`. */
enum wire_status streamrestore_refuse(
    struct mp_span topic, enum wire_status status, struct wire_error *);

#endif
