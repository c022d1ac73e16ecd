/*
 * stream_search.h - find a stream group that has a topic.
 *
 * Only Kafka's topics have a record in group 1, so the search must ask every
 * stream group.  It asks them at the same time.  The command can do without the
 * search, so the search never fails, and uses none of the command's time limit.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_ROUTE_STREAM_SEARCH_H
#define RAFTCTL_COMMAND_TOPICS_ROUTE_STREAM_SEARCH_H

#include "raftctl/cli/cli.h"
#include "raftctl/lib/records/registry.h"

/*
 * Return true, and store its name, if a stream group has partition 0 of the
 * topic.  Warn of the groups that fail, and skip them.  Search only if the
 * server confirms that the client may read the topic in all groups.
 *
 * The cli must be connected to group 1.
 */
bool search_stream_groups(struct cli *cli, const char *topic, unsigned flags,
    char name[REGISTRY_NAME_MAX + 1]);

#endif
