/*
 * args.h - the parts of a request that all state machines share: session
 * options and errors.
 *
 * NOTE: never change an error text in raftd/fsm in these two cases:
 *  - Applying a command of the first release can produce the text.  Sessions
 *    store such texts, and the digest of that release includes them
 *    (counted_error_texts in old_rules.h).
 *  - A manual page documents the text, or session_reason.c or
 *    raftctl/lib/wire/old_errors.c has a pattern for it.
 */
#ifndef RAFTD_FSM_ARGS_H
#define RAFTD_FSM_ARGS_H

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

enum session_option { /* bits of session_args.given */
	SESSION_HAS_ID = 1 << 0,
	SESSION_HAS_SEQ = 1 << 1,
	SESSION_HAS_SINCE = 1 << 2,
};

/* The session options of a write, see session.h. */
struct session_args {
	unsigned given; /* options in the request: enum session_option */
	struct mp_span session; /* ID of the session; points into the params */
	uint64_t seq, ack, since;
};

/* Set *err, unless `err` is NULL, and return the status. */
enum wire_status kvargs_fail(struct wire_error *err, enum wire_status,
    const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* Do the same for an error that has a reason. */
enum wire_status kvargs_fail_for(struct wire_error *err, enum wire_status,
    enum wire_reason, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
enum wire_status kvargs_no_memory(struct wire_error *err);

#endif
