/*
 * server_snapshot.h - send requests to a running server, and read snapshots.
 */
#ifndef RAFTSNAP_IO_SERVER_SNAPSHOT_H
#define RAFTSNAP_IO_SERVER_SNAPSHOT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/mp.h"

struct download;

/*
 * Set *endpoints to the default servers from the environment or from the client
 * settings.  Set it to NULL if no server is set.  Return an exit status.
 */
int download_default(const char **endpoints);
/* Get the default group in the same way.  NULL means group 1. */
int download_default_group(const char **group);
/*
 * Request a snapshot of a group from a server.  If `group` is NULL, use
 * RAFT_GROUP or the first group.  With --newest, the server sends an existing
 * snapshot.  Otherwise it takes a snapshot that includes the entry `index`.
 * Return 0, or an exit status after the error was printed.
 */
int download_open(const char *endpoints, const char *group, uint64_t index,
    struct download **, uint64_t *total);
/* The two steps of download_open().  Both strings must stay valid. */
int download_new(const char *endpoints, const char *group, struct download **);
int download_begin(struct download *, uint64_t index, uint64_t *total);
/*
 * After a step has failed with this exit status, send further requests to the
 * servers that have not failed yet.  Return false if none is left, or if the
 * status shows that no other server can help.
 */
bool download_fail_over(struct download *, int status);
/*
 * Make all later downloads use the cluster of this one, which reads group 1.
 * NULL allows any cluster again.
 */
void download_pin_cluster(struct download *);
/* Allow download_fail_over() to choose any server again. */
void download_forget_failures(struct download *);
/*
 * The next five functions return 0, or -errno after they have set
 * download_status() and download_error().
 *
 * Send a read.  Its result must be a map, which is valid until the next call.
 * `params` can be NULL.
 */
int download_call(struct download *, const char *method,
    const struct mp_buf *params, struct mp_map *);
/*
 * Get an index and a revision of any group, which include all acknowledged
 * writes.  Return as download_call().
 */
int download_index(struct download *, uint64_t *index, uint64_t *rev);
/* Send all further requests to the server that sent the last response. */
int download_stay(struct download *);
/* Let download_get() read the snapshot that a result describes. */
int download_select(struct download *, const struct mp_map *, uint64_t *total);
/* Call `each` for all groups except group 1, until it returns other than 0. */
int download_list_groups(struct download *, bool is_stale,
    int (*each)(const struct registry_group *, void *ctx), void *ctx);
int download_set_error(struct download *, int status, const char *why);
int64_t download_get(struct download *, void *, size_t);
/*
 * Return 1 if the cluster has groups other than group 1, otherwise 0 or -errno.
 * The remote must have been opened for group 1.
 */
int download_has_others(struct download *);
int download_status(const struct download *); /* exit status after an error */
const char *download_error(const struct download *);
void download_close(struct download *);

#endif
