/*
 * await_servers.h - wait until the servers enforce a stored change.
 */
#ifndef RAFTCTL_COMMAND_USERS_AWAIT_SERVERS_H
#define RAFTCTL_COMMAND_USERS_AWAIT_SERVERS_H

#include "raftctl/command/members/voters/query_members.h"

/* A server has the change once `key` in the result of `method` reaches rev. */
struct awaited_change {
	const char *method, *key;
	uint64_t rev;
	/* Also wait for a list of all servers, and for those that deny the
	 * question, because they may still have other access rules. */
	bool is_strict;
};

/*
 * Wait until each server that responds has the change, and name the others.
 * Return the exit status.  The caller releases the last answers.
 */
int await_servers(
    struct cli *, const struct awaited_change *, struct member_answers *);

#endif
