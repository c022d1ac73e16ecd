/*
 * check_failures.h - say which failures the groups survive, for `doctor` and
 * `health --can-stop`.
 *
 * A member counts only if its leader and the member itself say that it works.
 * The same holds for a link between two members.
 */
#ifndef RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_FAILURES_H
#define RAFTCTL_COMMAND_INSPECT_CHECKS_CHECK_FAILURES_H

#include "raftctl/command/inspect/checks/find_problems.h"
#include "raftctl/command/members/groups/placement.h"

/* The servers and zones that a user wants to stop together. */
struct stop_request {
	uint64_t server[MEMBERS_MAX];
	const char *zone[MEMBERS_MAX];
	unsigned servers, zones;
};

/*
 * The progress that a member must show after a question about a stop.  A leader
 * calls a member in sync even if it was just cut off, or still lags a little.
 */
struct stop_proof {
	uint64_t contact_ms; /* it and its peers have responded since then */
	uint64_t match;	     /* it has this entry */
};

/* A group.  Its members can be unknown only for failures_check_stop(). */
struct checked_group {
	const struct placement *placement;
	const struct placed_group *group; /* NULL: group 1 */
	json_t *status[MEMBERS_MAX];	  /* of each member; NULL: unknown */
	const struct stop_proof *proof;	  /* NULL: none is needed */
	/* Bits of placement.servers: those that do not respond to this client,
	 * and those that have said that they run a replica, or run none. */
	uint32_t silent, running, idle;
	const char *error; /* why the members are unknown */
};

/*
 * Update a proof, which is zero at first, from a list of members that was
 * requested `age_ms` after the question.  Return true if a later list may show
 * more.  The group must have been located; NULL is group 1.
 */
bool failures_await_proof(struct stop_proof *, const struct placement *,
    const struct placed_group *, uint64_t age_ms);

/* Return false, and add a finding, if a server or a zone does not exist. */
bool failures_check_request(
    struct findings *, const struct placement *, const struct stop_request *);
/* Add a finding that says whether the request can harm the group. */
void failures_check_stop(struct findings *, const struct checked_group *,
    const struct stop_request *);

/* Add a group to `notes`, an object that lists the groups of each verdict. */
void failures_note_group(json_t *notes, const struct checked_group *);
void failures_add_notes(struct findings *, json_t *notes);

#endif
