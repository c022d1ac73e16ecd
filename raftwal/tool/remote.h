/*
 * remote.h - requests that raftwal sends to running servers; see raftrpc(5).
 */
#ifndef RAFTWAL_TOOL_REMOTE_H
#define RAFTWAL_TOOL_REMOTE_H

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/wire/mp.h"
#include "raftwal/repair/repair.h"

#define REMOTE_TIMEOUT_MS 10000

struct remote;

/*
 * Connect to one of the servers in `endpoints`, a comma-separated list.
 * `group` is as in struct client_config.  Return 0, or an exit status with an
 * error text.
 */
int remote_open(const char *endpoints, const char *group, struct remote **,
    struct errtext *);
void remote_close(struct remote *);
/*
 * Read the id of the server's cluster, as 32 hex digits.  Set *status as
 * remote_call() does.
 */
int remote_cluster(
    struct remote *, char text[33], int *status, struct errtext *);
/*
 * Call a method without parameters.  The result is valid until the next call.
 * After an error, *status is the exit status for the tool.
 */
int remote_call(struct remote *, const char *method, struct mp_span *result,
    int *status, struct errtext *);
/* Call "compact" like remote_call(), and wait while the snapshot advances. */
int remote_compact(
    struct remote *, struct mp_span *result, int *status, struct errtext *);
/* Implements repair_fetch for a struct remote. */
int remote_fetch(void *remote, uint32_t group, uint64_t from, uint64_t to,
    struct repair_entries *, struct errtext *);

#endif
