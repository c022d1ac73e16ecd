/*
 * check_listeners.h - find servers that lack a Kafka listener or share its
 * address, for `doctor`.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_LISTENERS_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_LISTENERS_H

#include "raftctl/command/inspect/checks/find_problems.h"

void check_listeners(struct findings *, const struct member_answers *);

#endif
