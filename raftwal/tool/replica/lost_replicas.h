/*
 * lost_replicas.h - find the replicas that group 1 places on a server, but that
 * are not in its data directory.
 *
 * The evidence is the last report of each group (replica_set.h), as far as this
 * server's log has it.  A new group accepts no write before its first report.
 */
#ifndef RAFTWAL_TOOL_REPLICA_LOST_REPLICAS_H
#define RAFTWAL_TOOL_REPLICA_LOST_REPLICAS_H

#include "raftctl/lib/base/errtext.h"
#include "raftwal/directory/identity.h"
#include "raftwal/log/wal.h"
#include "raftwal/tool/waltool.h"

/*
 * Call `cb` for each lost replica.  Group 1 is open in the tool.  Return 0,
 * -errno, or a result of `cb` other than 0.  -ENOENT: a directory is absent,
 * and the files of group 1 cannot tell whether it should exist.
 */
int lost_replicas_find(struct tool *, const struct identity *,
    wal_problem_cb cb, void *ctx, struct errtext *);

#endif
