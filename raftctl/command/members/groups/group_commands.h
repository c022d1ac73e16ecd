/*
 * group_commands.h - `raftctl group`: manage additional Raft groups and the
 * placement of their replicas on the servers.
 *
 * raftctl writes the registry (registry.h), and the servers start and stop the
 * groups accordingly.  They also move the replicas, see run_moves.h.  To change
 * the settings of one group, raftctl sends the request to that group itself.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_GROUPS_GROUP_COMMANDS_H
#define RAFTCTL_COMMAND_MEMBERS_GROUPS_GROUP_COMMANDS_H

#include "raftctl/command/members/groups/placement.h"
#include "raftctl/command/members/voters/change_members.h"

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
	bool dry_run, force;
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
 * Fail if a stream group has partitions of a Kafka topic, or offsets for the
 * topics of other groups.  Each call has the given timeout.  Return as above.
 */
int group_check_topics(
    struct cli *, const struct placed_group *, uint32_t timeout_ms);

/*
 * The part of `raftctl replace` that concerns the other groups.  The server
 * `old` may have left group 1 already.  The functions return a negative number
 * on success, else the exit status.
 *
 * replicas_check() checks that each group can do without the old server.
 * replicas_hand_over() gives the replicas to the new server, which must be a
 * member unless this is a dry run.  replicas_wish() lets the servers do the
 * whole replacement, also in group 1, and waits for that.
 */
int replicas_check(struct cli *, uint64_t old, const struct member *with);
int replicas_hand_over(
    struct cli *, uint64_t old, const struct member *with, bool dry_run);
int replicas_wish(
    struct cli *, uint64_t old, const struct member *with, bool is_patient);

/*
 * Prepare the removal of servers, unless `keep` is set.  Refuse if one has a
 * replica that a command has asked for, and move the other replicas away.  A
 * dry run sets `keep` instead, so that the leader ignores them.  Return a
 * negative number on success, else the exit status.
 */
int replicas_release(struct cli *, struct change_args *,
    const uint64_t *leaving, unsigned count);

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
int group_changes(struct cli *, const struct group_args *);
int group_cancel(struct cli *, const struct group_args *);

#endif
