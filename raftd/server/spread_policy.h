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

#include "raftd/server/children/policy.h"

struct fdpass_message;
struct server;

/* Set the first policy.  Call this before the server reads from a client. */
void spread_policy_start(struct server *);
/* The first process calls this after each turn.  Return the next deadline. */
uint64_t spread_policy_tick(struct server *, uint64_t now_ns);
/* Handle FDPASS_POLICY in the process of a group, and take its data. */
void spread_policy_receive(struct server *, struct fdpass_message *);

#endif
