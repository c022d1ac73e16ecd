/*
 * check_rules.h - find servers that enforce other access rules, for `doctor`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_RULES_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_RULES_H

#include "raftctl/command/inspect/checks/find_problems.h"

/* `replicas` comes from check_groups(). */
void check_rules(
    struct findings *, const struct member_answers *, const json_t *replicas);

#endif
