/*
 * recover.h - make a data directory part of a new cluster, following a recovery
 * plan; see raftkit-recover(5).
 *
 * The plan names one server as the donor, which keeps its log and becomes the
 * only voter.  All other members start without data.
 *
 * Every step can be repeated: after a crash or an error, the same call
 * continues the work.  Replaced data is kept in quarantine/recover-EPOCH/.
 */
#ifndef RAFTWAL_REPAIR_RECOVER_H
#define RAFTWAL_REPAIR_RECOVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/records/registry.h"
#include "raftwal/directory/identity.h"
#include "raftwal/file/disk.h"
#include "raftwal/log/wal.h"

#define RECOVER_FORMAT 1
#define RECOVER_FORMAT_ALL 2 /* a plan for all groups */
#define RECOVER_PLAN_LEN_MAX (16u << 20)
#define RECOVER_GROUPS_MAX 4096
#define RECOVER_MEMBERS_MAX 16
#define RECOVER_REMOVED_MAX 64
#define RECOVER_PATH_LEN 128

struct recover_member {
	uint64_t id, priority;
	char address[128], name[64], zone[32];
};

struct recover_plan {
	uint8_t cluster[IDENTITY_ID_LEN];
	uint8_t new_cluster[IDENTITY_ID_LEN];
	uint64_t epoch, term;
	uint32_t group;
	uint64_t donor, donor_last, donor_last_term;
	uint64_t missing; /* number of old entries that the donor may lack */
	bool has_uuid;
	uint8_t donor_uuid[IDENTITY_ID_LEN];
	struct recover_member member[RECOVER_MEMBERS_MAX];
	unsigned members;
	uint64_t removed[RECOVER_REMOVED_MAX]; /* in ascending order */
	unsigned removed_count;
	/* For group 1: the groups to add to its registry.  Not owned. */
	const struct registry_group *unlisted;
	size_t unlisted_count;
	/* The content of the plan file.  The caller owns this memory.
	 * recover_run() writes a copy to quarantine/. */
	const char *text;
	size_t len;
};

/*
 * Parse a plan.  -EBADMSG: the text is not a valid plan; the error text says
 * why.
 */
int recover_plan_read(
    const char *text, size_t len, struct recover_plan *, struct errtext *);

enum recover_action {
	RECOVER_CARRY_OUT,
	RECOVER_KEEP,	/* the group has a majority */
	RECOVER_IGNORE, /* the group was removed */
	RECOVER_REFUSE, /* the group needs a plan, and has none */
};

/* One group in a plan for all groups. */
struct recover_group {
	uint32_t id;
	char name[REGISTRY_NAME_MAX + 1]; /* "": group 1, or unknown */
	uint64_t born;
	enum recover_action action;
	bool is_here;		  /* the plan saw a replica on this server */
	bool is_left_out;	  /* that replica is not a member in the plan */
	char problem[256];	  /* the last one, or "" */
	struct recover_plan plan; /* only for RECOVER_CARRY_OUT */
};

/* A plan for all groups, as it applies to one server. */
struct recover_server_plan {
	uint8_t cluster[IDENTITY_ID_LEN];
	bool has_server;	     /* the server remains in the cluster */
	struct recover_group *group; /* group 1 is the first */
	size_t count;
	struct registry_group *unlisted; /* for the plan of group 1 */
};

/* Parse a plan for all groups.  The errors are those of recover_plan_read(). */
int recover_server_plan_read(const char *text, size_t len, uint64_t server,
    struct recover_server_plan *, struct errtext *);
void recover_server_plan_release(struct recover_server_plan *);

enum recover_role { RECOVER_DONOR, RECOVER_MEMBER };

struct recover_job {
	enum recover_role role;
	bool done;   /* the directory needs no more changes */
	uint64_t id; /* server id */
	/* For the donor only: index of the first entry in the new cluster. */
	uint64_t index;
	char quarantine[RECOVER_PATH_LEN];
};

/* Return true if the plan lists a member with this ID. */
bool recover_has_member(const struct recover_plan *, uint64_t id);
/*
 * Determine what the plan requires for this directory.  Change nothing on disk.
 * -EBADMSG: the plan does not match the directory; the error text says why.
 */
int recover_check(struct disk *, const struct recover_plan *,
    struct recover_job *, struct errtext *);
/*
 * Carry out the plan in this directory.  Only the fields `nonce` and
 * `segment_size` of wal_options are used.  `uuid` must be random; it becomes
 * the new uuid if the directory starts without data.  now_ms is the wall clock
 * in ms since 1970.
 */
int recover_run(struct disk *, const struct recover_plan *,
    const struct wal_options *, const uint8_t uuid[IDENTITY_ID_LEN],
    uint64_t now_ms, struct recover_job *, struct errtext *);
/*
 * Move the log, the snapshots and the archive to quarantine/NAME, and copy the
 * identity there.  Repeat the call after a crash or an error.  Once all data
 * has been moved, calling the function again only deletes the unfinished new
 * log in wal/.
 */
int recover_move_away(struct disk *, const char *name);

#endif
