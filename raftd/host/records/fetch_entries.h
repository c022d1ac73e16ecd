/*
 * fetch_entries.h - fetch committed entries from another member when the local
 * copies are damaged or missing.
 *
 * The server requests the entries with the client method log.read.  Every
 * release with stream groups supports this method.  The server checks index,
 * term and checksum of each entry, and accepts only committed ones.  It tries
 * the members in turn until one returns the entries.
 */
#ifndef RAFTD_HOST_RECORDS_FETCH_ENTRIES_H
#define RAFTD_HOST_RECORDS_FETCH_ENTRIES_H

#include "raftd/host/base/base.h"

#define FETCH_TIMEOUT_NS UINT64_C(5000000000) /* timeout per member */

/*
 * Handle the answer of a peer.  Return true if the answer belongs to a fetch
 * that host_fetch_entries() started.
 */
bool fetch_handle_answer(struct host *, const struct answer *, uint64_t peer);
/*
 * Send each fetch that has timed out to the next member.  Return the deadline
 * (mono_ns) for the next call.
 */
uint64_t fetch_turn(struct host *);

#endif
