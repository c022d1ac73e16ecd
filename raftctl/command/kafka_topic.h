/*
 * kafka_topic.h - find the stream group that contains a partition of a Kafka
 * topic.
 *
 * Kafka clients find the group of a partition in a record of the first group,
 * see raftkit-kafka(7).  If another group also has records of this partition,
 * Kafka clients never see them.
 */
#ifndef RAFTCTL_COMMAND_KAFKA_TOPIC_H
#define RAFTCTL_COMMAND_KAFKA_TOPIC_H

#include "raftctl/cli.h"
#include "raftctl/wire/registry.h"

/*
 * Check whether the partition is in another stream group than the selected one.
 * If it is, return 1 and set *home to that other group.  Return 0 if the
 * partition is in the selected group, or if the server returns no record of a
 * Kafka topic.  After an error of the selected group, print it, set cli->status
 * to the exit status, and return a negative number.
 */
int is_in_other_group(struct cli *, const char *topic, uint64_t partition,
    struct registry_group *home);
/*
 * Report that the partition is in the group `home`, and return the exit status.
 */
int fail_other_group(struct cli *, const char *topic, uint64_t partition,
    const struct registry_group *home);

#endif
