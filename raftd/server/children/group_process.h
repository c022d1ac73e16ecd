/*
 * group_process.h - startup and cleanup of a process that serves one group.
 *
 * start_groups.c starts such a process for each group except the first.  The
 * process is raftd with the arguments of the server, followed by --group ID.
 * Its descriptor GROUP_PROCESS_FD is a channel to the first process (fdpass.h).
 * The first message on this channel is a struct group_setup, which overrides
 * the command line.
 */
#ifndef RAFTD_SERVER_CHILDREN_GROUP_PROCESS_H
#define RAFTD_SERVER_CHILDREN_GROUP_PROCESS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/server/children/replica_files.h"
#include "raftd/server/os/fdpass.h"

#define GROUPS_DIR "groups" /* directory of all groups, in the data directory */
#define GROUP_PROCESS_FD 3
#define GROUP_PROCESS_SETUP_S 10 /* seconds to wait for the first message */

struct group_process {
	int channel;
	int shared_reads_fd; /* from the first message, or -1 */
	uint32_t group;
	struct group_setup setup;	  /* FDPASS_LEVEL updates its level */
	char name[REGISTRY_NAME_MAX + 1]; /* "": unknown */
	bool has_tcp_clients;		  /* the server has any */
	char client[CONF_CLIENTS_MAX][HOST_ADDR_MAX];
	unsigned client_count;
	uint64_t born, former_rev;    /* from the file REGISTRY_NOTE */
	struct group_notice notice;   /* the last one */
	struct fdpass_message policy; /* the last one; no data: none yet */
};

/*
 * Read the first message, and adapt the configuration to the group.  Return -1
 * if the server can start.  Return an exit status if there is nothing to serve,
 * or after logging an error.
 */
int group_process_begin(struct group_process *, struct conf *);
/* Reason to delete the files of a group. */
enum erase_reason {
	ERASE_GROUP_REMOVED,
	ERASE_MEMBER_REMOVED, /* record the removal in REPLICA_LEFT */
	ERASE_NEVER_ADDED     /* the replica was never added to the group */
};
/* Delete the files of the group after the server has stopped. */
void group_process_erase(const struct conf *, enum erase_reason);

/*
 * The names that a server creates in an archive, which can also have others.
 * The list ends with NULL.
 */
extern const char *const group_archive_names[];

#endif
