/*
 * repeated_fields.h - refuse writes in which a map has a field twice.
 *
 * Several checks read a write before it enters the log: access rules, the limit
 * for the store, and the share of request IDs.  If a field occurs twice, a
 * check and the state machine can use different values.  The state machine must
 * still apply such writes, because the logs of earlier releases can contain
 * them.
 */
#ifndef RAFTD_HOST_DISPATCH_REPEATED_FIELDS_H
#define RAFTD_HOST_DISPATCH_REPEATED_FIELDS_H

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

/*
 * Check all maps in the parameters, which must have passed mp_scan().  Return
 * WIRE_OK, or WIRE_USAGE with the reason in *err.
 */
enum wire_status fields_check_unique(
    struct mp_span params, struct wire_error *err);

#endif
