/*
 * member_list.h - read the members of a cluster from the leader.
 */
#ifndef RAFTCTL_COMMAND_MEMBERS_VOTERS_MEMBER_LIST_H
#define RAFTCTL_COMMAND_MEMBERS_VOTERS_MEMBER_LIST_H

#include "raftctl/cli/cli.h"
#include "raftctl/lib/placement/tolerance.h"

#define MEMBERS_MAX 16
#define MEMBERS_CHANGES_MAX 64
#define MEMBERS_LAG_MAX 256 /* largest lag that counts as caught up */

struct member {
	uint64_t id, match, lag, priority;
	/* time since the member's last message; UINT64_MAX: no message yet */
	uint64_t contact_ms;
	/* bytes of the snapshot that the member is receiving; 0: none */
	uint64_t snapshot_sent, snapshot_total;
	char address[128];
	char name[64], zone[32];
	char link_error[200]; /* why the leader cannot connect, or "" */
	/* the server that the leader finds at the address instead, or 0 */
	uint64_t other_id;
	bool voter, in_sync, leader, leaving, quarantined;
	bool can_lead;	 /* the leader would hand over to it without need */
	bool knows_room; /* and `room`, as in struct plan_server */
	uint64_t room;
	bool will_vote; /* a learner that the leader will promote by itself */
	/* as in struct tolerance_member */
	bool works;
	unsigned halves;
};

struct members {
	struct member member[MEMBERS_MAX];
	unsigned count;
	bool joint;
	uint64_t min_insync;
	struct tolerance_links links;
	uint64_t bytes; /* of the leader's files; 0: unknown */
	/* The newest configuration: its index, its age, and whether it is
	 * committed.  The age is UINT64_MAX if unknown. */
	uint64_t config_index, config_age_ms;
	bool config_committed;
	/* Time since each recent membership change began, newest first. */
	uint64_t change_ms[MEMBERS_CHANGES_MAX];
	unsigned changes;
};

/* Read the members.  Return WIRE_OK, or the error without printing it. */
enum wire_status read_members(
    struct cli *, struct members *, struct wire_error *);
/* Like read_members(), for a result that the caller has already received. */
enum wire_status parse_members(
    struct mp_span result, struct members *, struct wire_error *);
static inline bool
member_has_caught_up(const struct member *m)
{
	return m->in_sync && m->lag <= MEMBERS_LAG_MAX &&
	       m->snapshot_total == 0;
}
/* Return a member, or NULL. */
const struct member *find_member(const struct members *, uint64_t id);
/* Return the member with this peer address, or NULL. */
const struct member *find_member_at(const struct members *, const char *);

#define MEMBER_NAME_MAX 48
/*
 * Name a member in a message.  People know servers, so name its server instead,
 * unless that is 0 or has the same ID.
 */
const char *member_name(
    uint64_t id, uint64_t server, char text[MEMBER_NAME_MAX]);

#define MEMBER_COMMAND_MAX 200
/*
 * Return the command that replaces a voter, for an error message.  The command
 * names the new server if that server already runs at the voter's address.
 */
const char *member_replace_command(
    const struct member *, char text[MEMBER_COMMAND_MAX]);

#endif
