/*
 * offset_commit.h - write the offsets of a consumer group.
 *
 * Each write names the fence (coordinator.h) at which its client was checked.
 */
#ifndef RAFTD_KAFKA_CONSUMERS_OFFSET_COMMIT_H
#define RAFTD_KAFKA_CONSUMERS_OFFSET_COMMIT_H

#include "raftd/kafka/topics/partition_cache.h"

#define OFFSETS_MAX 4096 /* of a consumer group, as in raftd */

struct part;
struct request;

/*
 * Commit the offset of each part whose is_due is true.  The caller has checked
 * the client, and its handler must call offset_commit_release().
 */
void offset_commit_unchecked(struct request *);
void offset_commit_release(struct request *);
/* Write the error of a part to the response. */
void offset_commit_put_error(struct request *, const struct part *);
/*
 * Look up the topics that the client may read.  It can also commit offsets of
 * other topics, but must not learn whether they exist, unless it knows their
 * UUIDs.
 */
void offset_commit_look_up(
    struct request *, enum partitions_lookup, void (*next)(struct request *));
/* Store the IDs of these topics in r->part[], for the commit. */
void offset_commit_take_ids(struct request *);

#endif
