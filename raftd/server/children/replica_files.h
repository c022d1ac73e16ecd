/*
 * replica_files.h - decide from its directory how a replica starts.
 *
 * The process of a group calls replica_prepare() before it opens its host.  The
 * functions reach the files only through struct disk, so the simulator runs
 * them, too.
 */
#ifndef RAFTD_SERVER_CHILDREN_REPLICA_FILES_H
#define RAFTD_SERVER_CHILDREN_REPLICA_FILES_H

#include "raftctl/lib/records/registry.h"
#include "raftd/host/host.h"
#include "raftd/server/conf/conf.h"

#define REPLICA_IDENTITY "identity"
/*
 * File in the directory of a group that lists the member IDs of the replicas
 * removed from this server, one per line.
 */
#define REPLICA_LEFT "left"

/* The parameters that the parent passes to a group's process at startup. */
struct group_setup {
	uint32_t group;
	uint64_t server;	     /* ID of this server */
	char address[HOST_ADDR_MAX]; /* for peers */
	/* addresses for clients, comma-separated */
	char client[CONF_CLIENTS_MAX * HOST_ADDR_MAX];
	/* Its `id` is 0 if the group is unknown.  If the group was removed, the
	 * process only deletes the files. */
	struct registry_group record;
	/* Without files, it may create the group as a first member. */
	bool may_begin;
	/* If a member is adding a replica here, these are the new member's ID
	 * and the adding member's address; otherwise 0 and "". */
	uint64_t to;
	char join[HOST_ADDR_MAX];
	/* the servers that had another address than in the configuration of
	 * group 1 when this server started */
	struct host_move moved[HOST_MEMBERS_MAX];
	unsigned moved_count;
	uint32_t share;	     /* number of groups that share the memory */
	uint32_t level;	     /* feature level of group 1 */
	uint64_t former_rev; /* see registry.h; 0: no earlier group */
	struct host_cluster server_cluster;
};

/* The directory of a group, and the deletions that struct disk cannot do. */
struct replica_files {
	struct disk *disk;
	/* Delete all files except REPLICA_LEFT, and REPLICA_IDENTITY last.
	 * `member` is their removed owner, or 0 for an incomplete replica. */
	void (*clear)(void *ctx, uint64_t member);
	void *ctx;
};

/* The settings of a replica that override the server's settings. */
struct replica_start {
	uint64_t id;
	/* The next four fields are set only for a new replica. */
	struct host_member bootstrap[HOST_MEMBERS_MAX];
	unsigned bootstrap_count;
	char cluster[64];
	char join[HOST_ADDR_MAX];
	uint64_t born, former_rev; /* from the file REGISTRY_NOTE */
};

/*
 * Check the directory of a group that was not removed, and complete an
 * interrupted deletion.  Return -1 if the replica can start, else the exit
 * status.  The text describes each status except EXIT_OK.
 */
int replica_prepare(const struct replica_files *, const struct group_setup *,
    struct replica_start *, struct errtext *);
/*
 * Return false if the files belong to an earlier group that had the same
 * number.
 */
bool replica_is_same_group(struct disk *, const struct registry_group *);
/* Return true if the replica with this member ID was removed from here. */
bool replica_was_removed(struct disk *, uint64_t member);
/*
 * Record that a member was removed.  Call this before any file is deleted, so
 * that the server can complete the deletion after a crash.  Return 0 or -errno.
 */
int replica_record_removal(struct disk *, uint64_t member);

#endif
