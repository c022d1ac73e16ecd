/*
 * erase_group.h - the requests with which `erase` removes the deleted data of
 * one group from all of its replicas.
 */
#ifndef RAFTCTL_COMMAND_ERASE_ERASE_GROUP_H
#define RAFTCTL_COMMAND_ERASE_ERASE_GROUP_H

#include "raftctl/cli/cli.h"
#include "raftctl/lib/records/registry.h"

#define ERASE_POLL_MS 200

struct erasure {
	char number[12];
	char name[REGISTRY_NAME_MAX + 1]; /* group 1 has only its number */
	bool streams;
	uint64_t index; /* the deletions up to this entry must go */
	/* The group could not begin, or its members are unknown. */
	struct wire_error error;
	/* For each member: its `id`, `server` and `endpoint`, and either an
	 * `error` with the enum wire_status `status`, or the keys of its last
	 * response. */
	json_t *replicas;
	json_t *compaction; /* last result of "erase.compact", or NULL */
};

/* Return a client of a group, with a new time limit.  Close its `sync`. */
struct cli erasure_select_group(const struct cli *, const char *group);
/* Fill `replicas` with the status of each member. */
void erasure_read_status(struct cli *, struct erasure *);
/* Set `compaction` from the leader in `replicas`.  Index 0 orders nothing. */
void erasure_ask_leader(struct cli *, struct erasure *, uint64_t index);
/*
 * Make all deletions complete, and set `index` or `error`.  Wait for the
 * compactions until they have made no progress for `patience_ms`.
 */
void erasure_begin(struct cli *, struct erasure *, uint64_t patience_ms);
/* Return true if a compaction waits for a long min.compaction.lag.ms. */
bool erasure_is_held_by_lag(const struct erasure *);
/* Order the erasure on each member, and fill `replicas` with the results. */
void erasure_poll(struct cli *, struct erasure *);

#endif
