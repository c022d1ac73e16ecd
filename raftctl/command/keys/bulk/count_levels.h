/*
 * count_levels.h - count the keys and bytes of each level below a prefix, for
 * `du` and `doctor`.
 *
 * A level is a beginning of keys that ends with the separator, or a whole key.
 * The server counts page by page, each time at its current revision.  A key
 * that exists during the whole count is counted exactly once.  The memory of
 * the client does not depend on the number of levels.
 */
#ifndef RAFTCTL_COMMAND_KEYS_BULK_COUNT_LEVELS_H
#define RAFTCTL_COMMAND_KEYS_BULK_COUNT_LEVELS_H

#include "raftctl/cli/cli.h"

struct level_query {
	const char *prefix;
	const char *separator; /* 1 to WIRE_SEPARATOR_LEN_MAX bytes */
	unsigned depth;	       /* at most WIRE_DEPTH_MAX */
	struct cli_read read;
};

struct level {
	struct mp_span name; /* p is NULL for the leases without keys */
	unsigned depth;	     /* 0: the prefix itself */
	bool is_key;
	uint64_t keys, bytes, leases;
};

/* The level is valid during the call.  Return false to end the count. */
typedef bool level_cb(const struct level *, void *ctx);

/*
 * Call `cb` for the levels in the order of their keys, but for each after the
 * levels below it.  The last one is thus the total.  The time limit applies to
 * each page.  Set *e, and return its status.
 */
enum wire_status count_levels(struct cli *, const struct level_query *,
    level_cb *cb, void *ctx, struct wire_error *e);

/*
 * Write the name of a level for a person.  Unless it is printable UTF-8, write
 * each byte that is not printable ASCII as \xNN.  Cut a long name with dots.
 */
#define LEVEL_TEXT_MAX 200
void level_text(const struct level *, char text[LEVEL_TEXT_MAX]);

#endif
