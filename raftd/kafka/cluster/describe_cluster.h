/*
 * describe_cluster.h - the fields that DescribeCluster shares with Metadata.
 */
#ifndef RAFTD_KAFKA_CLUSTER_DESCRIBE_CLUSTER_H
#define RAFTD_KAFKA_CLUSTER_DESCRIBE_CLUSTER_H

#include <stdbool.h>
#include <stdint.h>

#define NO_OPERATIONS INT32_MIN /* the allowed operations are not reported */

struct request;

/*
 * Write the list of usable brokers to the response.  The flags select the
 * fields Rack, the server's zone or null, and IsFenced, which is always false.
 */
void brokers_put(struct request *, bool has_racks, bool has_fences);

#endif
