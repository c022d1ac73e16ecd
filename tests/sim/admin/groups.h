/*
 * groups.h - the members of the groups, as their leaders know them.
 *
 * A parameter `group` is a role, see admin.h.
 */
#ifndef TESTS_SIM_ADMIN_GROUPS_H
#define TESTS_SIM_ADMIN_GROUPS_H

#include "raftctl/lib/placement/plan.h"
#include "tests/sim/admin/admin.h"

struct group_member {
	uint64_t id;
	unsigned address;
	int node; /* that has this member's files, or -1 */
	bool is_voter, will_vote;
};

struct group_members {
	struct group_member member[HOST_MEMBERS_MAX];
	unsigned count, voters;
};
#define FOR_EACH_MEMBER(m, all)                              \
	for (const struct group_member *(m) = (all)->member; \
	     (m) < (all)->member + (all)->count; (m)++)

struct server *group_leader(const struct admin *, uint32_t group);
/* Return false without a leader, or during a change of the voters. */
bool group_read(const struct admin *, uint32_t group, struct group_members *);
/* Return a member, or NULL. */
const struct group_member *group_find_member(
    const struct group_members *, uint64_t id);
const struct group_member *group_find_address(
    const struct group_members *, unsigned address);
/* Return the nodes of the cluster that have a replica. */
uint32_t group_nodes(const struct admin *, uint32_t group);
/* Return the node that has the files of a member, or -1. */
int group_find_node(const struct admin *, uint32_t group, uint64_t id);
/* Return true if the run must keep the group's data. */
bool group_is_durable(const struct admin *, uint32_t group);
/* Note that the revisions or offsets of a group may go back. */
void group_forget_position(struct admin *, uint32_t group);

/* Return the registry of the leader of group 1, or NULL without a leader. */
const struct plan *groups_plan(const struct admin *);
/* Return the record of a group in that registry, or NULL. */
const struct replica_set *group_record(const struct admin *, uint32_t group);
/* Return true if that record names a server that has lost its data. */
bool group_has_lost_server(const struct admin *, uint32_t group);
/* Return true if each durable group has at least this many voters. */
bool groups_have_voters(const struct admin *, unsigned count);

#endif
