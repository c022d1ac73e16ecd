/*
 * check_links.h - report the connections between servers that fail, for
 * `doctor`, `health` and `status`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECK_LINKS_H
#define RAFTCTL_COMMAND_INSPECT_CHECK_LINKS_H

#include "raftctl/command/inspect/find_problems.h"

/*
 * Add the findings from the status of one server: members that it cannot reach,
 * members that do not reach it, connections that it refuses, and suspicious
 * settings.  If the server is not ready, add the working connections too.
 */
void check_links(struct findings *, json_t *status);
/*
 * Add the slow links that the servers report.  Name the end that has more of
 * them, because the cause is probably there.
 */
void check_slow_links(struct findings *, const struct member_answers *);

#endif
