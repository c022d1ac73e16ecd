/*
 * group_commands.h - `raftctl group`: manage additional Raft groups and the
 * placement of their replicas on the servers.
 *
 * raftctl writes the registry (registry.h), and the servers start and stop the
 * groups accordingly.  To change the settings of one group, such as its
 * members, raftctl sends the request to that group itself.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_GROUP_COMMANDS_H
#define RAFTCTL_COMMAND_MEMBERS_GROUP_COMMANDS_H

#include "raftctl/command/members/placement.h"

#define GROUP_OPERANDS_MAX 64 /* largest number of groups on a server */
/*
 * largest number of attempts to write the registry when other clients change it
 * concurrently
 */
#define GROUP_TRIES_MAX 20
#define GROUP_POLL_MS 20

extern const struct output_column group_columns[];

struct group_args {
	const char *operand[GROUP_OPERANDS_MAX];
	int operands;
	const char *on;
	uint64_t replicas; /* 0: not given */
	bool dry_run;
	bool streams;
	bool has_keep_ms, has_keep_bytes; /* the option is given */
	uint64_t keep_ms, keep_bytes;	  /* 0: no limit */
};

/*
 * Set the retention time and size of a stream group; 0 means no limit.  Return
 * a negative number on success, else the exit status.
 */
int group_set_keep(
    struct cli *, const char *group, uint64_t ms, uint64_t bytes);

/*
 * Replace a member of a group by one on the server with index `to`.  `begun` is
 * the member that an interrupted move has added there, or NULL.  Return a
 * negative number on success, else the exit status.
 */
int group_move_member(struct cli *, const struct placement *,
    const struct placed_group *, const struct member *old,
    const struct member *begun, int to);
/* Wait until a member of a group is in sync.  The result is as above. */
int group_wait_for_member(
    struct cli *, const struct placed_group *, uint64_t member);

/*
 * The part of `raftctl replace` that concerns the other groups.  The server
 * `old` may have left group 1 already.  Both functions return a negative number
 * on success, else the exit status.
 *
 * replicas_check() checks that each group can do without the old server.
 * replicas_hand_over() gives the replicas to the new server, which must be a
 * member unless this is a dry run.
 */
int replicas_check(struct cli *, uint64_t old, const struct member *with);
int replicas_hand_over(
    struct cli *, uint64_t old, const struct member *with, bool dry_run);

/*
 * Run the subcommands that are implemented outside cmd_group.c.  Return the
 * exit status.
 */
int group_add(struct cli *, const struct group_args *);
int group_keep(struct cli *, const struct group_args *);
int group_grow(struct cli *, const struct group_args *);
int group_move(struct cli *, const struct group_args *);
int group_drain(struct cli *, const struct group_args *);
int group_balance(struct cli *, const struct group_args *);

#endif
