/*
 * lease_ranges.h - the ranges of keys in which a request may use leases.
 *
 * A guard normally contains all ranges of the user, and raftd compares them
 * with the keys of the leases.  If the user has too many ranges for a guard, a
 * survey reads the leases and selects the ranges that contain their keys.
 *
 * The request must have been checked against the gateway's current table.
 */
#ifndef RAFTD_GATEWAY_AUTH_LEASE_RANGES_H
#define RAFTD_GATEWAY_AUTH_LEASE_RANGES_H

#include "raftctl/lib/client/client.h"

struct exchange;
struct lease_survey;

/*
 * Append the user's ranges as a set for a guard.  If they are too many, use the
 * ranges that the survey has selected.  Return false if the survey is NULL, or
 * if these ranges are also too many.
 */
bool lease_put_ranges(
    struct mp_buf *, const struct exchange *, const struct lease_survey *);

/*
 * Read one lease, or with `lease` 0 all leases of the request.  The callback
 * gets WIRE_DENIED if the user lacks the right for a key.  The result is void
 * if the table has changed in the meantime.  Return NULL if out of memory.
 */
struct lease_survey *lease_survey_start(struct exchange *, uint64_t lease,
    uint32_t timeout_ms, client_cb *, void *ctx);
/* Free a survey after its callback, or when the process stops. */
void lease_survey_free(struct lease_survey *);

#endif
