/*
 * state.h - the state of a key-value group in memory.
 */
#ifndef RAFTSNAP_STATE_STATE_H
#define RAFTSNAP_STATE_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/fsm/fsm.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"
#include "raftwal/snapshot/snapshot.h"

struct state {
	struct fsm *fsm;
	struct snap_meta meta;
	struct snap_sum sum;
	enum backup_omits omits;
	uint8_t *config; /* memory for meta.config */
};

/*
 * Load a whole snapshot from an open source and verify it.  Return 0 or an exit
 * status.
 */
int state_read(struct tool_input *, struct state *);
/* Create an empty state with the current time. */
int state_new(struct state *);
void state_release(struct state *);
/* Update `meta` after the state was changed. */
void state_update_meta(struct state *);
/* Return the revision of a key's last change, or 0 if the key is absent. */
uint64_t state_key_rev(const struct state *, const char *key);
/*
 * Write the state.  This is a callback for snap_save(); ctx is a struct state.
 */
int state_fill(void *ctx, struct snap_writer *);
/*
 * Write the state as a complete snapshot.  Return 0, or an exit status after
 * the error was printed.
 */
int state_write(struct state *, struct tool_output *);
/* Convert the digest of a state to the form in the header of a snapshot. */
void state_digest(const struct fsm_ops *, const struct fsm *, uint8_t out[16]);

/* A member in the configuration of a snapshot. */
#define TOOL_OLD_MEMBERS_MAX 64
struct tool_member {
	uint64_t id;
	bool voter;
	uint64_t priority;
	struct mp_span address, name, zone; /* point into the configuration */
};
unsigned tool_members(
    const struct snap_meta *, struct tool_member[TOOL_OLD_MEMBERS_MAX]);

#endif
