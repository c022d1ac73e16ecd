/*
 * take_policy.h - adopt the blocks and the version of the access rules, which
 * raftd sends in one packet.  See raftd/server/children/policy.h.
 */
#ifndef RAFTD_GATEWAY_COMMON_TAKE_POLICY_H
#define RAFTD_GATEWAY_COMMON_TAKE_POLICY_H

#include "raftd/gateway_common/process.h"

/* Return the serial to confirm to raftd, or 0 if the packet is invalid. */
uint64_t process_take_policy(struct process *, const struct mp_map *packet);

#endif
