/*
 * state.h - the configurations of the group, and pending changes.
 */
#ifndef RAFTD_HOST_GROUP_STATE_H
#define RAFTD_HOST_GROUP_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/group/member_change.h"

/* maximum number of uncommitted configurations, plus the committed one */
#define GROUP_CONFIGS_MAX 64
/* number of membership changes that are remembered */
#define GROUP_CHANGES_KEPT 64

struct request;

struct config_at {
	uint64_t index;
	uint64_t stamp; /* time of the proposal; 0: unknown */
	struct config_entry e;
};

/*
 * A change of members.  The server includes the times of these changes in its
 * status, so that clients can limit the rate of changes.
 */
struct changed_at {
	uint64_t index, stamp;
};

/* The change of members that this server carries out as leader. */
struct change_state {
	struct request *request; /* NULL: no client waits for the change */
	struct change change;
	bool linking;	   /* ADD: the link to the new server is not up yet */
	uint64_t until_ns; /* deadline for the link to the new server */
	/* time of the last attempt to transfer leadership for this change */
	uint64_t handover_ns;
	uint64_t index; /* index of the last proposed configuration, or 0 */
	uint64_t term;
};

struct transfer_state {
	struct request *request; /* NULL: no client waits for the transfer */
	/* requested new leader; RAFT_NONE: any server */
	uint64_t to;
	uint64_t term; /* term of the request */
	/* time of the last check for a member with a higher priority */
	uint64_t preferred_ns;
};

struct group_state {
	/* The next entry is committed and removes the group, see
	 * raftd/host/dispatch/group_removal.h. */
	bool is_ended;
	/* The last notice from group 1, and what it says about this replica,
	 * see raftd/host/placement/notices.c. */
	struct group_notice notice;
	bool is_outdated, is_unconfirmed;
	bool may_be_stray; /* by the record alone, see stray_replica.h */
	/* found_cluster.c writes entry 1, which only a restart will read */
	bool is_founding;
	/* Configurations, sorted by index.  The first one is in force at the
	 * commit index. */
	struct config_at config[GROUP_CONFIGS_MAX];
	unsigned config_count;
	struct changed_at changed[GROUP_CHANGES_KEPT]; /* oldest first */
	unsigned changed_count;
	struct change_state change;
	struct transfer_state transfer;
	/* True if each member is at its configured address, see
	 * member_address.c.  The flag is cleared when a configuration or a
	 * hello message arrives. */
	bool addresses_current;
	bool links_stale; /* the list of servers to link with may be stale */
	/* latest linger_until of a removed server, or 0 */
	uint64_t linger_until;
};

#endif
