/*
 * stored_rules.h - the access rules in this server's replica of group 1.
 *
 * The replica is the server's only copy of the rules.  A server that began
 * empty, or that has lost data, cannot tell whether the cluster has rules.  It
 * knows them when it has caught up with a leader, see host_current_rev().
 *
 * A start applies the log only up to the commit index on the disk.  Rules are
 * therefore durable only when that index includes them.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_HOST_STORED_RULES_H
#define RAFTD_HOST_STORED_RULES_H

#include "raftd/host/host.h"

#define RULES_UNKNOWN UINT64_MAX /* in place of a version */

struct stored_rules {
	uint64_t version; /* 0: there are no rules; or RULES_UNKNOWN */
	bool is_durable;
};

/* Examine the state after the replay of the log.  host_open() calls this. */
void stored_rules_open(struct host *);
/* Call this after each turn.  The host must serve group 1. */
struct stored_rules host_stored_rules(struct host *);
/* Return the text of the rules, which is valid until the next turn. */
struct mp_span host_stored_rules_text(const struct host *);
/* Return true unless the host has given up waiting for a leader. */
bool host_expects_leader(const struct host *);
/* Set the version that the status reports.  It begins as RULES_UNKNOWN. */
void host_set_enforced_rules(struct host *, uint64_t version);
/* Borrow the digest of the access file for the status; "": there is none. */
void host_set_access_file(struct host *, const char *digest);
/* Set whether the last reload has failed, for the status. */
void host_set_reload_refused(struct host *, bool);
/* Return the revision of the table of etcd's users, or 0. */
uint64_t host_users_rev(const struct host *);

#endif
