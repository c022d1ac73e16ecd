/*
 * member_change.h - parse a request to change the members, and compute the
 * target configuration and the steps that lead there.  All functions are pure.
 *
 * Voters change through a joint configuration.  change_enter() computes the
 * joint configuration.  change_leave() computes the final configuration, which
 * is proposed after the joint one is committed.  The joint configuration
 * contains everything that the second step needs, so that any leader can take
 * that step.
 */
#ifndef RAFTD_HOST_GROUP_MEMBER_CHANGE_H
#define RAFTD_HOST_GROUP_MEMBER_CHANGE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/host/base/message.h"

enum change_op {
	/* add a learner; promote it later unless the field `learner` is set */
	CHANGE_ADD,
	CHANGE_PROMOTE, /* give a learner a vote */
	CHANGE_DEMOTE,	/* make a voter a permanent learner */
	CHANGE_REMOVE,
	CHANGE_REPLACE, /* remove a voter and give its vote to a learner */
	/* set the voters, and remove members that are not listed */
	CHANGE_SET,
	CHANGE_TUNE, /* change name, zone or priority */
};

/*
 * Safety mode of a change.  The default depends on the unsafe options with
 * which the leader was started.
 */
enum change_mode {
	CHANGE_AS_STARTED,
	/* New voters must have caught up, and voters change through a joint
	 * configuration.  This holds even if unsafe options are set. */
	CHANGE_SAFE,
	/* unsafe: a learner may vote before it has caught up */
	CHANGE_EARLY_VOTE,
	CHANGE_NO_JOINT, /* unsafe: without a joint configuration */
};

struct change {
	enum change_op op;
	enum change_mode mode;
	uint64_t id;
	/* REPLACE: ID of the learner that gets the vote */
	uint64_t with;
	uint64_t ids[RAFT_MEMBERS_MAX]; /* SET: IDs of the voters, ascending */
	uint32_t id_count;
	/* SET: IDs of the members that become or stay learners */
	uint64_t keep[RAFT_MEMBERS_MAX];
	uint32_t keep_count;
	char address[HOST_ADDR_MAX]; /* ADD: address of the new member */
	bool learner;		     /* ADD: never promote the new learner */
	bool dry_run;
	bool keeps_replicas; /* remove servers that other groups need */
	/* send the answer as soon as the change has begun, without waiting for
	 * it to complete */
	bool entered;
	bool has_name, has_zone, has_priority;
	struct member_info info; /* ADD, TUNE: name, zone and priority */
};

/*
 * Decode the parameter of member.change, raftrpc(5).  Return WIRE_OK, or return
 * WIRE_USAGE and store the reason in the wire_error.
 */
enum wire_status change_read(
    struct mp_span params, struct change *, struct wire_error *);

/*
 * Compute the configuration that results from the change.  Return an error if
 * the change is not possible.
 */
enum wire_status change_target(const struct config_entry *now,
    const struct change *, struct config_entry *target, struct wire_error *);
/*
 * Compute the first step to the target: the target itself or, if the voters
 * differ, a joint configuration.  Return -ENOBUFS if the old and new
 * configurations together have more than RAFT_MEMBERS_MAX members.
 */
int change_enter(const struct config_entry *now,
    const struct config_entry *target, struct config_entry *step);
void change_leave(const struct config_entry *joint, struct config_entry *step);

/* Return the position of a member, or -1 if no member has this ID. */
int config_find_member(const struct config_entry *, uint64_t id);
/*
 * Return true if this ID belonged to a member that was removed.  This ID can
 * never be used again.
 */
bool config_was_removed(const struct config_entry *, uint64_t id);

#endif
