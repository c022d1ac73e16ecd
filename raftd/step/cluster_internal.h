/*
 * cluster_internal.h - functions that the files of the simulated cluster share.
 */
#ifndef RAFTD_STEP_CLUSTER_INTERNAL_H
#define RAFTD_STEP_CLUSTER_INTERNAL_H

#include "raftd/step/cluster.h"

/* Exit the program if the pointer is NULL. */
void *cluster_check_alloc(void *);
/*
 * Send a message.  If the message has `wait` set, hold it until all earlier
 * writes are durable.
 */
void cluster_send(struct cluster *, struct cluster_node *, struct cluster_msg);
/* Add a write that is not durable yet. */
struct cluster_batch *cluster_add_batch(struct cluster_node *);

/* ---- cluster_check.c --------------------------------------------------- */

void cluster_set_broken(struct cluster *, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
bool cluster_entries_equal(
    const struct cluster_entry *, const struct cluster_entry *);
void cluster_check_sent(struct cluster *, const struct cluster_msg *);
void cluster_check_server(struct cluster *, unsigned id);

/* ---- cluster_snapshot.c ------------------------------------------------ */

/*
 * Execute the snapshot requests of a server's last step.  `x` is the message
 * that the server received in this step.
 */
void cluster_snapshot_step(
    struct cluster *, struct cluster_node *, const struct cluster_msg *x);
/*
 * Replace the log on the disk with the snapshot.  Call this when the write that
 * replaces the log is durable.
 */
void cluster_snapshot_to_disk(struct cluster_disk *, uint64_t index);
/*
 * Replace the log with the snapshot if cluster_replaces_log() returns true.
 * Call this when a server starts.
 */
void cluster_snapshot_boot(struct cluster_disk *);

#endif
