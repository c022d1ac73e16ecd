/*
 * group.h - the configurations of the group, and the servers to link with.
 * member_change.h computes the steps of a change of members.
 */
#ifndef RAFTD_HOST_GROUP_GROUP_H
#define RAFTD_HOST_GROUP_GROUP_H

#include "raftd/host/base/base.h"

/* group_config.c */
/* Return the configuration in force: the newest one in the log. */
const struct config_entry *group_config(const struct host *);
/*
 * Return true if this server can elect itself, according to the newest
 * configuration in its log.
 */
bool group_config_self_is_quorum(const struct host *);
/*
 * Return the configuration in force at an index, or NULL if it is no longer
 * known.
 */
const struct config_at *group_config_at(const struct host *, uint64_t index);
/*
 * Add the configuration of the entry at `index`.  First remove the
 * configurations at this index or higher, because their entries were replaced.
 * Return 0, or -ENOBUFS if too many configurations are uncommitted.
 */
int group_config_add(
    struct host *, uint64_t index, uint64_t stamp, const struct config_entry *);
/*
 * Remove the configurations that are older than the newest committed
 * configuration.  Return true if any were removed.
 */
bool group_config_drop_old(struct host *);
/*
 * Return the peer with this ID, and create it if necessary.  Return NULL if
 * there is no room for another peer.
 */
struct peer *host_add_peer(struct host *, uint64_t id);
void host_update_links(struct host *);
/* Return the address of a member, even one that is being added, or NULL. */
const char *group_find_member_address(const struct host *, uint64_t id);
/* Return true if the configuration in host->st contains this server. */
bool group_has_member(const struct host *, uint64_t peer);

#define GROUP_ENDED_TEXT \
	"the group is being removed: if this lasts, repeat 'raftctl group rm'"

/* Return true if the record in the notice is about this group's history. */
bool group_is_recorded(const struct host *);
/* Describe this replica for the rules of judge_replica.h. */
struct replica_facts group_get_facts(
    const struct host *, const struct raft_status *);
/* Return the address of a server that the notice lists, or NULL. */
const char *group_find_server(const struct host *, uint64_t server);
/* Return the server of the member with this address, or 0 if it is unknown. */
uint64_t group_locate_member(
    const struct host *, uint64_t member, const char *address);
/* Do the same for a message.  Return the member instead of 0. */
uint64_t group_shown_server(
    const struct host *, uint64_t member, const char *address);

#define BOOT_TERM 1 /* term of entry 1, which has the first configuration */

/* Return true if this server has received nothing from its cluster yet. */
static inline bool
group_is_empty(const struct host *h)
{
	return h->group_id == HOST_GROUP_DEFAULT &&
	       group_config(h)->config.count == 0;
}

/* Return the text of the error WIRE_NO_LEADER. */
const char *group_explain_no_leader(const struct host *);

#define GROUP_OUTDATED_TEXT \
	"this replica is out of date: group 1 has newer members for its group"
#define GROUP_UNCONFIRMED_TEXT                                             \
	"this replica may be out of date: the server started with an old " \
	"data directory, and waits for group 1"
#define GROUP_TENTATIVE_TEXT                                                  \
	"this replica may be out of date: it is its group's only voter, and " \
	"waits for a leader of group 1 after a start; see raftkit-groups(7)"

/*
 * Return true if the group may have been removed or moved while the server was
 * down.  With other voters, the replica would learn that from them.
 */
static inline bool
group_is_tentative(const struct host *h)
{
	return h->group.notice.is_tentative && group_config_self_is_quorum(h);
}

/* Return why this server refuses all requests with WIRE_STOPPING, or NULL. */
static inline const char *
group_get_refusal(const struct host *h)
{
	if (h->group.is_ended)
		return GROUP_ENDED_TEXT;
	if (h->group.is_outdated)
		return GROUP_OUTDATED_TEXT;
	if (h->group.is_unconfirmed)
		return GROUP_UNCONFIRMED_TEXT;
	return h->stopping ? "the server is stopping" : NULL;
}

#endif
