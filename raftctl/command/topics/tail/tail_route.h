/*
 * tail_route.h - protect a reader without -g when the name of its topic changes
 * its meaning, see topic_route.h.
 *
 * A reader stays in the group of its position.  Writers do not know of it, so
 * the reader fails if they may have appended to the other topic of that name.
 *
 * A function that returns an int returns a negative number if the command
 * should continue, else the exit status.
 */
#ifndef RAFTCTL_COMMAND_TOPICS_TAIL_TAIL_ROUTE_H
#define RAFTCTL_COMMAND_TOPICS_TAIL_TAIL_ROUTE_H

#include "raftctl/command/keys/watch/watch_changes.h"
#include "raftctl/command/topics/route/topic_route.h"

/* Return true if the reader has a cursor file with the ID of an entry. */
bool has_entry_cursor(const struct watch *);
/* Choose between group 1 and a Kafka topic.  `w` names the stored position. */
int choose_reader_route(struct topic_route *, const struct watch *w);
/* Report that group 1 now hides the Kafka topic that is being read. */
int fail_hidden_topic(const struct topic_route *);
/*
 * Check a reader of group 1, if its topic may have been empty.  *offset is 0 at
 * first, and then tells how far the Kafka topic was searched.
 */
int check_stray_records(struct watch *, const char *topic, uint64_t *offset);

#endif
