/*
 * check_erasure.h - report deleted data that is still in the files, for
 * `doctor`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_ERASURE_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_ERASURE_H

#include "raftctl/command/inspect/checks/find_problems.h"

/*
 * Name the oldest deletion that may still be in the files, and fail for each
 * cleaning that is late.  `replicas` is the list from check_groups().
 */
void check_erasure(
    struct findings *, const struct member_answers *, json_t *replicas);
/* Say why a cleaning waits, by the key "erasure" or the result of "erase". */
void describe_erasure_wait(json_t *erasure, char *text, size_t size);

#endif
