/*
 * recover_running.h - ask a running server about its replicas.  The server
 * needs no leader for that.
 */
#ifndef RAFTCTL_COMMAND_RECOVER_RECOVER_RUNNING_H
#define RAFTCTL_COMMAND_RECOVER_RECOVER_RUNNING_H

#include "raftctl/cli/cli.h"
#include "raftctl/lib/program/replica_dirs.h"

/*
 * Request the status of a server's replica.  Group 0 is the one that the user
 * has selected.  Return false if the server has certainly no such replica.
 * The caller releases the result.
 */
bool running_ask_status(const struct cli *, const char *address, uint64_t group,
    struct client_answer *);
/*
 * Add a group to a list if the server has or may have a replica of it.  The
 * path of the replica is the address.  Return false if out of memory.
 */
bool running_add_replica(const struct cli *, const char *address,
    uint32_t group, const struct registry_note *, struct replica_dirs *);
/* Do that for each group that the server knows.  Return false on error. */
bool running_list_replicas(
    const struct cli *, const char *address, struct replica_dirs *);

typedef void running_record_cb(
    struct mp_span key, struct mp_span value, void *ctx);
/* Visit the server's own copy of the registry.  Return false after an error. */
bool running_read_registry(
    const struct cli *, const char *address, running_record_cb *, void *ctx);

#endif
