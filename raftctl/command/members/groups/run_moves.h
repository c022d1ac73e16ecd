/*
 * run_moves.h - carry out the moves that a command has planned.
 *
 * A move becomes a wish in the record of its group, and the servers carry it
 * out, even if the command ends.  They cannot do so if the record lags behind
 * its group, or if the group's leader is on a removed server.  The command then
 * takes the same steps itself, at once.
 *
 * NOTE: if the target of a drain fails, each of its moves can wait for the time
 * limit.  A repetition of the command then chooses another server.
 *
 * Unless its comment says otherwise, each function returns a negative number if
 * the command should continue, else the exit status.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_GROUPS_RUN_MOVES_H
#define RAFTCTL_COMMAND_MEMBERS_GROUPS_RUN_MOVES_H

#include "raftctl/command/members/groups/placement.h"

enum await_goal {
	AWAIT_DONE,
	AWAIT_JOINED, /* the new member has caught up */
	AWAIT_LEADER, /* the record names no leader any more */
	AWAIT_CANCELLED,
};

struct awaited {
	uint32_t group;
	const char *name; /* NULL for group 1 */
	uint64_t from, to;
	enum await_goal goal;
	bool is_patient; /* also wait while a step is refused as unsafe */
	bool stays;	 /* do not withdraw the wish after an error */
	bool takes_any;	 /* another target will do, if this one is gone */
	bool is_interim; /* a later move changes the result */
};

struct wish {
	struct placed_group *group;
	uint64_t from, to; /* servers, as in struct replica_move */
	bool is_transfer;
	bool is_new;		    /* the record did not have this move */
	bool is_unasked, takes_any; /* see struct moves */
};

struct moves {
	struct cli *cli;
	struct placement placement;
	bool dry_run;
	bool takes_any; /* see struct awaited */
	/* If its group is not 0, the servers derive the wishes from this. */
	struct awaited replacement;
	struct wish *wish;
	size_t count, cap;
	int failed;	 /* exit status of the first step that failed, or 0 */
	bool is_unasked; /* the moves count as the cluster's own */
};

/*
 * Load the placement, let `plan` add moves, write the wishes, and wait for
 * them.  Begin again if a record has changed meanwhile.  Return the exit
 * status.
 */
typedef int moves_plan_cb(struct moves *, const void *ctx);
int moves_run(struct cli *, bool dry_run, moves_plan_cb *plan, const void *ctx);

/* Return true if the servers carry out the moves of this group. */
bool moves_are_wishes(const struct moves *, const struct placed_group *);
/* Return true if a move remains to be done after those that the group has. */
bool moves_need(const struct moves *, const struct placed_group *,
    uint64_t from, uint64_t to);
/*
 * Add a move, and count the replicas as after it.  If the group has that move,
 * and no later one undoes it, only wait for it.  Return false if it has failed.
 */
bool moves_add(
    struct moves *, struct placed_group *, uint64_t from, uint64_t to);
bool moves_add_transfer(struct moves *, struct placed_group *, int to);
/* Note the exit status of a step, unless it is negative.  Return false then. */
bool moves_note_failure(struct moves *, int status);

/* ---- own_move.c ---------------------------------------------------------- */

/* Take the steps of a move, and update the group in the placement. */
int own_move_run(struct cli *, struct placement *, struct placed_group *,
    uint64_t from, uint64_t to);
/* Transfer the leadership of a group to its replica on a server. */
int own_move_transfer(
    struct cli *, const struct placed_group *, uint64_t member);

/* ---- await_wish.c -------------------------------------------------------- */

/*
 * Wait for a wish.  The time limit starts again whenever a move advances.  If
 * the wish fails before it has changed the group, withdraw it.
 */
int await_wish(struct cli *, const struct awaited *);
/* Cancel a move, or remove it if it has not begun. */
void cancel_move(struct replica_set *, unsigned at);

#endif
