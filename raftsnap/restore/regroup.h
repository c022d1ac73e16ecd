/*
 * regroup.h - assign the additional groups to the servers of a new cluster.
 */
#ifndef RAFTSNAP_RESTORE_REGROUP_H
#define RAFTSNAP_RESTORE_REGROUP_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/fsm.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/restore/new_members.h"
#include "raftwal/snapshot/snapshot.h"

/*
 * Choose the members that get a replica of a group.  Separate runs of raftsnap
 * make the same choices if they call regroup_choose() for all groups in the
 * same order.
 */
struct regroup {
	const struct new_member *member;
	unsigned count;
	unsigned replicas[TOOL_MEMBERS_MAX]; /* replicas per member so far */
};
void regroup_choose(struct regroup *, const struct snap_meta *first,
    const struct snap_meta *group, bool has[TOOL_MEMBERS_MAX]);
struct new_config {
	struct mp_buf stored;
	struct mp_buf plain; /* without attributes, for the cluster ID */
};
void new_config_release(struct new_config *);
/*
 * Write the new configuration of a group, with member i if has[i] is true, or
 * with all members if `has` is NULL.  A member keeps the name, the zone and the
 * priority that the server with its ID had in that group.
 */
void regroup_put_config(const struct regroup *, const struct snap_meta *first,
    const struct snap_meta *group, const bool *has, struct new_config *);
/* If the old cluster had zones, return a member that it lacked, or else 0. */
uint64_t regroup_find_zoneless(
    const struct regroup *, const struct snap_meta *first);
/*
 * Read the record of a group from the store of the first group.  Return -ENOENT
 * if the group does not exist.
 */
int regroup_find(const struct fsm *, uint32_t group, struct registry_group *);
int regroup_rewrite(struct fsm *, const struct registry_group *);
typedef void regroup_lost_cb(const char *name);
/*
 * Mark the groups that were not restored: replace the addresses in their
 * records, so that these groups are unreachable.  The array `restored` lists
 * the other groups.  Run the callback, unless it is NULL, for each marked
 * group.  Add the number of marked groups to *lost.
 */
int regroup_mark_lost(struct fsm *, const uint32_t *restored, unsigned count,
    regroup_lost_cb *, unsigned *lost);

#endif
