/*
 * session_reason.h - the reason of an error that a session has stored.
 */
#ifndef RAFTD_FSM_SESSION_REASON_H
#define RAFTD_FSM_SESSION_REASON_H

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

/*
 * Derive the reason from the status and the text, which are all that a session
 * stores.  Return WIRE_REASON_NONE if the error has none.
 */
enum wire_reason session_reason(enum wire_status, struct mp_span text);

#endif
