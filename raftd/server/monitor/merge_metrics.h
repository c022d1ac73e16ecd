/*
 * merge_metrics.h - one page with the metrics of all groups of a server.
 */
#ifndef RAFTD_SERVER_MONITOR_MERGE_METRICS_H
#define RAFTD_SERVER_MONITOR_MERGE_METRICS_H

#include "raftd/server/monitor/group_pages.h"

/*
 * Merge the pages into one: sort the samples by metric, and add the label of
 * the group to each sample.  A group without a page has raftd_group_up 0.
 */
void merge_metrics(
    const struct group_page *, unsigned count, struct mp_buf *out);

/* Append the head of the metric raftd_group_up, or its sample for a group. */
void group_up_begin(struct mp_buf *);
void group_up_put(struct mp_buf *, const char *group, bool is_up);

#endif
