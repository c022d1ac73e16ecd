/*
 * move_steps.h - the changes of members that carry out one move.
 *
 * The next step follows from the members alone, so any leader can continue a
 * move.  If the servers cannot do that, raftctl takes the same steps.  The
 * leader checks each step like any other change.  All functions are pure.
 */
#ifndef RAFTCTL_LIB_PLACEMENT_MOVE_STEPS_H
#define RAFTCTL_LIB_PLACEMENT_MOVE_STEPS_H

#include "raftctl/lib/records/replica_set.h"

/* A member of a configuration that is committed and not joint. */
struct move_member {
	uint64_t id;
	const char *address;
	bool is_voter, has_caught_up, is_lost;
};

enum move_action {
	MOVE_DONE,
	MOVE_WAIT,
	MOVE_ADD,
	MOVE_PROMOTE,
	MOVE_REPLACE,
	MOVE_REMOVE,
};

struct move_step {
	enum move_action action;
	uint64_t member; /* to add, promote, replace or remove */
};

/*
 * Name the members of a move.  If the target has a replica already, that one
 * becomes the new member; otherwise `new_member` stays 0.  Return false if the
 * replica to move does not exist.
 */
bool move_find_members(struct replica_move *, const struct replica_set *);
struct move_step move_next_step(
    const struct replica_move *, const struct move_member *, unsigned count);
/* Write the params of member.change for a step that changes the members. */
void move_put_step(
    struct mp_buf *, const struct replica_move *, struct move_step);

/*
 * Update a record to the members that the group's leader has seen.  The wanted
 * number follows the changes that a client has made in the group itself.
 */
void move_follow(struct replica_set *, const struct replica_set *seen);

#endif
