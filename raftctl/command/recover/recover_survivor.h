/*
 * recover_survivor.h - inspect a server that survived the loss of a majority.
 * The information comes from its data directory or from the running server.
 */
#ifndef RAFTCTL_COMMAND_RECOVER_RECOVER_SURVIVOR_H
#define RAFTCTL_COMMAND_RECOVER_RECOVER_SURVIVOR_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "raftctl/cli/cli.h"
#include "raftwal/directory/judge_replica.h"

#define SURVIVORS_MAX 16

struct survivor {
	const char *where;
	bool is_dir;
	uint64_t id, epoch, group, term;
	struct identity identity; /* only the fields for judge_replica.h */
	/* first and last usable entry of the log, and the term of the last
	 * one */
	uint64_t first, last, last_term;
	/* last entry that the server ever had */
	uint64_t last_known;
	uint64_t commit;    /* last committed entry in the log */
	uint64_t committed; /* last committed entry, even if the log lacks it */
	char cluster[40], uuid[40];
	/* peer address, if a running server or group 1 reports it */
	char address[128];
	json_t *config; /* last configuration in the log; NULL: none */
	/* information about the other servers, from the log of this server */
	json_t *peers;
	bool ok; /* can be a member of the new cluster */
	bool has_leader;
	bool is_given_up;   /* its server does not remain in the cluster */
	bool is_unreadable; /* the content of the replica is unknown */
	/* durable entries are missing, so the server cannot vote */
	bool damaged;
	/* The log does not begin with the first entry, and no snapshot contains
	 * the entries before it, so the server cannot vote. */
	bool no_snapshot;
	/* Index of a snapshot that replaces the log at the next start, or 0. */
	uint64_t replacing_index;
	/* The server has restarted with an empty or old directory, so it cannot
	 * vote. */
	bool lost_data;
	/* Shell command that repairs one of these problems, or NULL. */
	char *repair;
	/* The next fields describe the directory of a stream group, see
	 * "stream" in the output of `raftwal stat`. */
	uint64_t base, needs;
	json_t *missing; /* ranges of needed entries; NULL: not checked */
	/* An old entry or the snapshot at the base is missing, so a new replica
	 * cannot copy the group from this server. */
	bool is_incomplete;
	bool lacks_base_snapshot;
	/* A running server lacks records, but does not say which. */
	bool has_unknown_gap;
	/* Shell command that restores some of these, or NULL. */
	char *refill;
	char detail[256];
};

/*
 * Read the data of the survivors without changing it.  The caller must first
 * set each survivor's `where` field to a data directory or a server address.
 * The caller can also set `lost_data`, and the `group` to ask a server for.
 */
void read_survivors(struct cli *, struct survivor *, unsigned count);
void survivor_release_all(struct survivor *, unsigned count);
/*
 * Return true if the log of survivor `with` contains all committed entries of
 * survivor `s`.  Only the range where the two logs overlap is compared.  Return
 * false if `with` belongs to a new cluster that began with empty directories.
 */
bool survivor_continues(const struct survivor *with, const struct survivor *s);

/* Return false if damage has destroyed all records of the members in a log. */
bool survivor_knows_members(const struct survivor *);

/*
 * Return true if the group has gone on without a survivor, according to its
 * record in group 1.
 */
bool survivor_is_outdated(const struct survivor *, const struct replica_set *);

/* Return the command that repairs or refills a survivor, or NULL. */
const char *survivor_repair(const struct survivor *);
/*
 * Return the committed records with a prefix from the directory of a key-value
 * group, as `raftsnap ls -j` prints them.  Return NULL after an error.
 */
json_t *survivor_read_keys(const struct survivor *, const char *prefix);

/* Append a word, quoted for a shell. */
void survivor_quote(struct mp_buf *, const char *word);

#endif
