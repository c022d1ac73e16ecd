/*
 * check_links.h - report the connections between servers that fail, for
 * `doctor`, `health` and `status`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_LINKS_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_LINKS_H

#include "raftctl/command/inspect/checks/find_problems.h"

/*
 * Add the findings from the status of one server: members that it cannot reach,
 * members that do not reach it, connections that it refuses, and suspicious
 * settings.  If the server is not ready, add the working connections too.
 */
void check_links(struct findings *, json_t *status);
/*
 * Return true if a server is busy, and none is sick.  No server is then known
 * to cause the delays, so they are notes, not problems.
 */
bool cluster_is_busy(const struct member_answers *);
/*
 * Add the sick servers and the slow links.  Name the end of a link that has
 * more slow links, because the cause is probably there.
 */
void check_slow_links(struct findings *, const struct member_answers *);

#endif
