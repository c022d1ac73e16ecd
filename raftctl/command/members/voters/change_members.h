/*
 * change_members.h - membership changes, shared by several commands.
 *
 * The leader checks and performs each change.  Some commands need several
 * changes, or wait until a server has caught up.  Each step of such a command
 * is idempotent.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_VOTERS_CHANGE_MEMBERS_H
#define RAFTCTL_COMMAND_MEMBERS_VOTERS_CHANGE_MEMBERS_H

#include "raftctl/command/members/voters/member_list.h"

/*
 * Unless its comment says otherwise, each of these functions returns a negative
 * number if the command should continue, else the exit status.
 */

/* Read the ID of a server. */
int member_parse_id(struct cli *, const char *text, uint64_t *id);
/* Read ID=ADDR. */
int member_parse(struct cli *, const char *text, struct member *);
/* Store the argument of --name, --zone or --priority in `change`. */
int member_parse_attribute(struct cli *, const char *option, json_t *change);

struct change_args {
	bool wait, dry_run;
	bool keep; /* remove servers even if they have replicas */
};
/* Parse the options listed in cmd_change_options or cmd_leave_options. */
int change_parse_options(
    struct cli *, int argc, char **argv, struct change_args *);
/* Call change_parse_options(), and then parse the ID of a server. */
int change_parse_args(
    struct cli *, int argc, char **argv, struct change_args *, uint64_t *id);

/*
 * If `voter` is true, wait until the member has a vote.  Otherwise, wait until
 * the member is in sync.
 */
int member_wait(struct cli *, uint64_t id, bool voter);
/* Report that such a wait has taken too long; see member_name(). */
int member_fail_timeout(struct cli *, uint64_t id, uint64_t server, bool voter);
/*
 * Add the server as a learner if it is not a member, and wait until it is in
 * sync.
 */
int member_add_learner(
    struct cli *, const struct members *now, const struct member *);

/*
 * Call member.change, see raftrpc(5).  `change` may contain integers, booleans,
 * strings and lists of integers.  On success, return 0 and set *answer, which
 * the caller releases.  After an error, print it and return the exit status.
 */
int change_members(struct cli *, const json_t *change, json_t **answer);
/* Same as change_members(), but return the error instead of printing it. */
enum wire_status try_change_members(
    struct cli *, const json_t *change, json_t **answer, struct wire_error *);
/* Make one attempt of try_change_members(), with additional client_flags. */
enum wire_status change_members_once(struct cli *, const json_t *change,
    unsigned flags, json_t **answer, struct wire_error *);
/* If an attempt with this error should be repeated, pause and return true. */
bool change_pause_for_retry(const struct cli *, const struct wire_error *);

/* How long to retry a change that the leader refuses. */
enum retry_limit {
	RETRY_NEVER,
	/* Retry until the leader reports the newly added members as in sync.
	 * They have already caught up, but a new leader might not know this
	 * yet. */
	RETRY_NEW_MEMBERS,
	/* Retry until the leader considers the change safe (option -w). */
	RETRY_UNTIL_SAFE,
};
enum retry_limit change_retry_limit(const struct change_args *);
/*
 * Request the change, release `change`, and print the response.  Return the
 * exit status.
 */
int change_run(
    struct cli *, json_t *change, enum retry_limit retry, bool dry_run);
/*
 * Change one member.  The name of the command is used as the operation of
 * member.change.
 */
int change_run_one(struct cli *, uint64_t id, const struct change_args *);
/*
 * Print the response of the server if the user has asked for JSON or for
 * selected fields, or if the response is the plan of a dry run.  Then release
 * the response.  Return the exit status.
 */
int change_print(struct cli *, json_t *answer, bool dry_run);
/* Report that no member has this ID.  Return the exit status. */
int change_fail_no_member(struct cli *, uint64_t id);

#endif
