/*
 * workers.h - run the passes of all RaftClusters, each in a new process.
 *
 * A cluster that does not respond therefore delays the others only if all
 * workers are busy.  A name has at most one pass at a time.  This module only
 * remembers when the next pass of a resource is due, and forgets that if the
 * name gets a new resource.
 */
#ifndef RAFTD_OPERATOR_WORKERS_H
#define RAFTD_OPERATOR_WORKERS_H

#include <jansson.h>

#include "raftctl/lib/wire/mp.h"

#define WORKERS_MAX 16
/* The slow clusters of one namespace must leave room for the others. */
#define WORKERS_PER_NAMESPACE_MAX 12
#define WORKER_SECONDS_MAX 300

/*
 * Set the list of resources, page by page.  A changed spec makes the next pass
 * due.  Only the end of a list removes the resources that it lacks.
 */
void workers_begin_list(void);
void workers_add_page(const json_t *resources);
void workers_end_list(void);
/* Set the budgets of all clusters.  A change ends an idle cluster's pause. */
void workers_note_budgets(const json_t *budgets);
/* Collect the passes that have ended, and start those that are due. */
void workers_run(json_t *templates);
/* Kill all passes. */
void workers_stop(void);
void workers_put_metrics(struct mp_buf *);

#endif
