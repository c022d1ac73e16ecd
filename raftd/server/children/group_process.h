/*
 * group_process.h - startup and cleanup of a process that serves one group.
 *
 * start_groups.c starts such a process for each group except the first.  The
 * process is raftd with the arguments of the server, followed by --group ID.
 * Its descriptor GROUP_PROCESS_FD is a channel to the first process (fdpass.h).
 * The first message on this channel contains the group's addresses and members.
 * They override the command line.  The message is a map:
 *	group		number of the group
 *	server		ID of this server
 *	address		peer address of this server
 *	record		record of the group in the registry, or "".  If the
 *			group was removed, the process only deletes the files
 *			of the group.
 *	client		client addresses of this server, comma-separated
 *	to, join	if a member is adding a new replica on this server,
 *			"to" is the replica's member ID and "join" is the
 *			address of the adding member; otherwise 0 and ""
 *	moved		pairs of old and new address, one pair for each server
 *			whose address differed from the first group's
 *			configuration when this server started
 *	share		number of groups that share the memory; FDPASS_SHARE
 *			reports changes
 *	level		feature level of group 1; FDPASS_LEVEL reports changes
 *	former_rev	see registry.h; 0 if there is none
 *	server_cluster	IDs of the cluster of group 1, as in a hello
 */
#ifndef RAFTD_SERVER_CHILDREN_GROUP_PROCESS_H
#define RAFTD_SERVER_CHILDREN_GROUP_PROCESS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/registry.h"
#include "raftd/host/host.h"
#include "raftd/server/conf/conf.h"

#define GROUPS_DIR "groups" /* directory of all groups, in the data directory */
#define GROUP_PROCESS_FD 3
#define GROUP_PROCESS_SETUP_S 10 /* seconds to wait for the first message */
/*
 * File in DIR/groups/ID that lists the member IDs of the replicas removed from
 * this server, one per line.
 */
#define GROUP_PROCESS_LEFT "left"

struct group_process {
	int channel;
	uint32_t group;
	uint64_t server;
	uint64_t share;
	uint32_t first_level;		  /* feature level of group 1 */
	char name[REGISTRY_NAME_MAX + 1]; /* "": unknown */
	char client[CONF_CLIENTS_MAX][HOST_ADDR_MAX];
	unsigned client_count;
	struct host_move moved[HOST_MEMBERS_MAX];
	unsigned moved_count;
	struct host_cluster server_cluster;
	uint64_t born, former_rev;  /* from the file REGISTRY_NOTE */
	struct group_notice notice; /* the last one */
};

/*
 * Read the first message, and adapt the configuration to the group.  Return -1
 * if the server can start.  Return an exit status if there is nothing to serve,
 * or after logging an error.
 */
int group_process_begin(struct group_process *, struct conf *);
/*
 * Return false if the files in the directory belong to an earlier group that
 * had the same number.
 */
bool group_process_is_same_group(
    const char *dir, const struct registry_group *);
/*
 * Return true if the replica with this member ID was removed from this server.
 * `dir` is the directory of the group.
 */
bool group_process_was_removed(const char *dir, uint64_t member);
/* Reason to delete the files of a group. */
enum erase_reason {
	ERASE_GROUP_REMOVED,
	ERASE_MEMBER_REMOVED, /* record the removal in GROUP_PROCESS_LEFT */
	ERASE_NEVER_ADDED     /* the replica was never added to the group */
};
/* Delete the files of the group after the server has stopped. */
void group_process_erase(const struct conf *, enum erase_reason);

#endif
