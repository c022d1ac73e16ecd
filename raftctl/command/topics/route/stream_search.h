/*
 * stream_search.h - find a stream group that has a topic.
 *
 * Only Kafka's topics have a record in group 1, so the search must ask every
 * stream group.  It asks them at the same time, and waits for a third of the
 * command's remaining time at most.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_ROUTE_STREAM_SEARCH_H
#define RAFTCTL_COMMAND_TOPICS_ROUTE_STREAM_SEARCH_H

#include "raftctl/cli/cli.h"
#include "raftctl/lib/records/registry.h"

/*
 * Store the name of a stream group that has partition 0 of the topic, or "".
 * Skip the groups that the client may not list or read.  Warn of those that
 * fail, and skip them, too.
 *
 * Group 1 must be selected.  After its error, fill in the answer, but print
 * nothing.
 */
enum wire_status search_stream_groups(struct cli *cli, const char *topic,
    unsigned flags, char name[REGISTRY_NAME_MAX + 1], struct client_answer *a);

#endif
