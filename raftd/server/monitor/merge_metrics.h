/*
 * merge_metrics.h - one page with the metrics of all groups of a server.  Each
 * sample has a label with the name of its group.
 *
 * The process of the first group asks each other group for its metrics page.  A
 * group can be slow to respond, so a separate thread waits for the pages,
 * merges them, and responds to the client.  A group that does not respond in
 * time is left out, and its raftd_group_up is 0.
 *
 * Limits: at most MERGE_METRICS_AT_ONCE merges run at the same time.  All
 * groups must respond within MERGE_METRICS_TIME_MS.  The page of each group is
 * limited to MERGE_METRICS_PAGE_MAX bytes.
 */
#ifndef RAFTD_SERVER_MONITOR_MERGE_METRICS_H
#define RAFTD_SERVER_MONITOR_MERGE_METRICS_H

#include <stdbool.h>
#include <stddef.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/registry.h"

#define MERGE_METRICS_PATH "/groups/metrics"
#define MERGE_METRICS_AT_ONCE 4
#define MERGE_METRICS_TIME_MS 4000 /* less than HTTP_TIME_MS */
#define MERGE_METRICS_PAGE_MAX (1u << 20)

struct merge_metrics_part {
	char name[REGISTRY_NAME_MAX + 1]; /* name of the group, or its number */
	int fd;		    /* socket to read the metrics from, or -1 */
	struct mp_buf text; /* metrics of the group */
};

/*
 * Request the metrics of a group.  `channel` is the channel to the process of
 * that group.  Return a descriptor for merge_metrics_part.fd, or -1.
 */
int merge_metrics_request(int channel);

/*
 * Merge the parts on a separate thread, and send the page to the client on
 * `fd`.  The caller still owns `fd`.  The parts are freed, even after an error.
 * Return false if too many merges are in progress, or if no memory, descriptor
 * or thread is left.
 */
bool merge_metrics_send(
    int fd, bool with_body, struct merge_metrics_part *, unsigned count);

/*
 * Merge the pages into one: sort the samples by metric, and add the label of
 * the group to each sample.  This function changes only *out.
 */
void merge_metrics(
    const struct merge_metrics_part *, unsigned count, struct mp_buf *out);

#endif
