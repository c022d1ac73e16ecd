/*
 * workers.h - run the passes of all RaftClusters, each in a new process.
 *
 * A cluster that does not respond therefore delays no other cluster.  A cluster
 * has at most one pass at a time.  This module only remembers when the next
 * pass of each cluster is due.
 */
#ifndef RAFTD_OPERATOR_WORKERS_H
#define RAFTD_OPERATOR_WORKERS_H

#include <jansson.h>

#define WORKERS_MAX 16
#define WORKER_SECONDS_MAX 300

/* Set the list of resources.  A changed spec makes the next pass due. */
void workers_set_clusters(const json_t *resources);
/* Collect the passes that have ended, and start those that are due. */
void workers_run(json_t *templates);
/* Kill all passes. */
void workers_stop(void);

#endif
