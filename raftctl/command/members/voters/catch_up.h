/*
 * catch_up.h - keep a command waiting while members catch up with the leader.
 *
 * A member advances while it receives or loads a snapshot, and whenever its lag
 * is lower than before.  A member that receives entries more slowly than
 * clients write them does not advance, because it would never catch up.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_VOTERS_CATCH_UP_H
#define RAFTCTL_COMMAND_MEMBERS_VOTERS_CATCH_UP_H

#include "raftctl/command/members/voters/member_list.h"

/* Must be zero at first. */
struct catch_up {
	/* the previous poll, in the order of the list of members */
	struct catch_up_member {
		uint64_t id;
		uint64_t lowest_lag, snapshot_sent, snapshot_total;
		uint64_t loaded_by_ms; /* deadline for loading the snapshot */
	} member[MEMBERS_MAX];
	uint64_t shown; /* the member on the progress meter, or 0 */
	bool shows_snapshot;
	uint64_t printed_lag, printed_ms; /* see catch_up_print_lag() */
};

/*
 * Compare the members with the previous poll, and show their progress.  Restart
 * the time limit if a member has advanced.
 */
void catch_up_poll(struct cli *, struct catch_up *, const struct members *);
/* Return true if a line about a wait is wanted, and make room for it. */
bool catch_up_begin_line(const struct cli *);
/*
 * Print the lag of a member, or NULL, once a second while it changes.  `server`
 * is as for member_name().
 */
void catch_up_print_lag(const struct cli *, struct catch_up *,
    const struct member *, uint64_t server);

#endif
