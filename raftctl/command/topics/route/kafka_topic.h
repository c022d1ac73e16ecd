/*
 * kafka_topic.h - find the stream group that contains a partition of a Kafka
 * topic.
 *
 * The metadata of a topic, stored in group 1, assigns each partition to a
 * stream group, see raftkit-kafka(7).  Kafka clients never see records that
 * were appended to the partition in any other group.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_ROUTE_KAFKA_TOPIC_H
#define RAFTCTL_COMMAND_TOPICS_ROUTE_KAFKA_TOPIC_H

#include "raftctl/cli/cli.h"
#include "raftctl/lib/records/registry.h"

/*
 * Check whether -g selects the wrong stream group for the partition.  If so,
 * return 1 and set *home to the correct group.  Return 0 if the selected group
 * is correct, or if the server returns no metadata for the topic.  If the
 * request to the selected group fails, print the error, set cli->status to the
 * exit status, and return a negative number.
 */
int is_in_other_group(struct cli *, const char *topic, uint64_t partition,
    struct registry_group *home);
/*
 * Report that the partition is in the group `home`, and return the exit status.
 */
int fail_other_group(struct cli *, const char *topic, uint64_t partition,
    const struct registry_group *home);
/* Print a note that Kafka clients read the partition from the group `home`. */
void note_other_group(
    const char *topic, uint64_t partition, const struct registry_group *home);
/*
 * Refuse an append that would create a second copy of a Kafka partition.  If
 * the selected group already has such a copy, print only a note.  Return a
 * negative number if the append may proceed, else the exit status.
 */
int check_append_group(struct cli *, const char *topic, uint64_t partition);

#endif
