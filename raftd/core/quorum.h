/*
 * quorum.h - majorities of a plain or joint configuration.
 *
 * A member is identified by its position in raft_config.member: bit i of a mask
 * and element i of an array belong to member i.  While the configuration is
 * joint, a decision needs a majority in each half: among the old voters and
 * among the new voters (diss. 4.3).  A half without voters has no majority, so
 * no election can be won and no entry can be committed.
 */
#ifndef RAFTD_CORE_QUORUM_H
#define RAFTD_CORE_QUORUM_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/core/raft.h"

enum quorum_vote {
	QUORUM_PENDING,
	QUORUM_WON,
	QUORUM_LOST, /* a majority is no longer possible */
};

bool quorum_reached(const struct raft_config *, uint32_t yes);
enum quorum_vote quorum_vote(
    const struct raft_config *, uint32_t yes, uint32_t no);
/*
 * Return the largest N such that a quorum of members has value[i] >= N, or 0 if
 * there are no voters.
 */
uint64_t quorum_index(
    const struct raft_config *, const uint64_t value[RAFT_MEMBERS_MAX]);

#endif
