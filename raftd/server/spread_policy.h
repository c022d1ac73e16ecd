/*
 * spread_policy.h - pass the blocked clients and the access rules from the
 * store of group 1 to all processes of this server.
 *
 * The process of a group treats the rules as unknown until its first message.
 * A gateway gets only their version, and asks for the rules if it needs them.
 * The status reports a version once all processes have confirmed it, and a
 * restart would find it.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_SPREAD_POLICY_H
#define RAFTD_SERVER_SPREAD_POLICY_H

#include <stdint.h>

#include "raftctl/lib/wire/blocks.h"
#include "raftd/server/children/policy.h"
#include "raftd/server/root_users.h"

struct fdpass_message;
struct server;

/* The state of the first process. */
struct spread_policy {
	struct blocks blocks;
	uint64_t blocks_rev;	/* of the stored list; 0: there is none */
	uint64_t rules_version; /* as group 1 has last reported it */
	struct root_users roots;
	struct policy_message message; /* for the groups */
	struct policy_message packet;  /* for the gateways */
};

/* Set the first policy.  Call this before the server reads from a client. */
void spread_policy_start(struct server *);
/* The first process calls this after each turn.  Return the next deadline. */
uint64_t spread_policy_tick(struct server *, uint64_t now_ns);
/* Handle FDPASS_POLICY in the process of a group, and take its data. */
void spread_policy_receive(struct server *, struct fdpass_message *);
void spread_policy_release(struct spread_policy *);

#endif
