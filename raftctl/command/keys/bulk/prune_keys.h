/*
 * prune_keys.h - `import --prune`: delete the keys that the input lacks.
 *
 * The module keeps the input's keys in memory, but not their values.
 */
#ifndef RAFTCTL_COMMAND_KEYS_BULK_PRUNE_KEYS_H
#define RAFTCTL_COMMAND_KEYS_BULK_PRUNE_KEYS_H

#include "raftctl/command/keys/bulk/import_changes.h"

struct prune {
	const char *prefix; /* NULL: delete nothing */
	struct import_changes *changes;
	uint64_t deleted; /* fewer than reported if other clients delete, too */
	uint64_t rev;	  /* revision of the last deletion, or 0 */
	/* the input's keys that begin with the prefix, as MessagePack */
	struct mp_buf kept;
	size_t kept_count;
};

/* Protect a key of the input from deletion. */
void prune_keep(struct prune *, struct mp_span key);
/*
 * Delete all other keys that begin with the prefix.  At least one key must be
 * protected.  Return a negative number on success, else the exit status.
 */
int prune_run(struct cli *, struct prune *);
void prune_release(struct prune *);

#endif
