/*
 * import_changes.h - count and print the keys that `import` adds, changes and
 * deletes.
 */
#ifndef RAFTCTL_COMMAND_KEYS_BULK_IMPORT_CHANGES_H
#define RAFTCTL_COMMAND_KEYS_BULK_IMPORT_CHANGES_H

#include "raftctl/cli/cli.h"
#include "raftctl/command/keys/bulk/write_in_parts.h"

enum import_action { IMPORT_ADD, IMPORT_CHANGE, IMPORT_DELETE, IMPORT_KEEP };

struct import_changes {
	bool dry_run;
	bool prints_records; /* --changes */
	bool is_reader; /* the client of a dry run may write no key at all */
	uint64_t count[IMPORT_KEEP + 1];
	struct output_table table;
};

/* Set the two flags before this call. */
void import_changes_begin(struct cli *, struct import_changes *);
/* Report a change that was made, or that a dry run would make. */
void import_changes_add(struct cli *, struct import_changes *,
    enum import_action, struct mp_span key);
void import_changes_end(struct import_changes *);
/*
 * Begin the parameters of a transaction.  The caller appends `count`
 * operations, and a map of options.  In a dry run, the condition is always
 * false: the server checks its limits and the client's rights, but executes no
 * operation.  `key` is the key of any operation.
 */
void import_begin_txn(const struct import_changes *, struct mp_buf *,
    struct mp_span key, uint32_t count);
/*
 * Send a round of such transactions like round_send().  A dry run of a client
 * that may only read succeeds with a warning and empty results.
 */
unsigned import_send_round(
    struct cli *, struct import_changes *, struct write_round *);

#endif
