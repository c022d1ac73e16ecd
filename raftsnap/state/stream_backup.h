/*
 * stream_backup.h - read a stream group in a backup: raftsnap(5).
 *
 * The reader loads the base, and applies the log entries with raftd's own state
 * machine.  It therefore accepts only entries that raftd accepts, and needs no
 * knowledge of their methods.  It keeps the state and one part of the log in
 * memory.
 *
 * Unless stated otherwise, an int result is 0, or an exit status after the
 * error was printed.
 */
#ifndef RAFTSNAP_STATE_STREAM_BACKUP_H
#define RAFTSNAP_STATE_STREAM_BACKUP_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/fsm/fsm.h"
#include "raftsnap/io/read_source.h"
#include "raftwal/snapshot/snapshot.h"

struct record; /* of the log */

struct stream_backup {
	struct tool_input *in;
	struct fsm *fsm;
	/* Only check the form of the base and the entries, and leave `fsm`
	 * empty.  save sets this for a group of an unknown feature level. */
	bool is_opaque;
	/* describes the state, with the members at the time of the backup */
	struct snap_meta meta;
	uint8_t nonce[SNAP_ID_LEN]; /* differs in each backup */
	uint64_t base, limit; /* the entries are after base, up to limit */
	struct mp_buf head;
	struct mp_buf entries; /* last part of the log; empty at the end */
	struct snap_sum sum;   /* `id` is valid at the end */
	void *hash;
};

/*
 * Read the head, which is the current entry of the backup, and the base.  The
 * caller closes the reader, even after an error.
 */
int stream_backup_open(struct tool_input *, struct stream_backup *);
/* Read the next part of the log into `entries`, and apply it. */
int stream_backup_next(struct stream_backup *);
void stream_backup_close(struct stream_backup *);

/*
 * The steps of the reader, with which save checks the group that it writes.
 * After stream_backup_init(), the caller sets `limit` and `is_opaque`.
 */
int stream_backup_init(
    struct stream_backup *, struct tool_input *, uint32_t group);
/* Load the base.  Return 0 or -errno. */
int stream_backup_load(struct stream_backup *, struct snap_reader *,
    struct snap_sum *, struct errtext *);
/* Apply `entries`. */
int stream_backup_apply(struct stream_backup *);
/* Return true if all records of the current state are after the base. */
bool stream_backup_has_records(const struct stream_backup *);

/*
 * Skip the producer numbers that the old cluster may have issued later.  Call
 * this before the first entry is applied.
 */
void stream_backup_skip_producers(struct stream_backup *);
/*
 * After the end of the log, make `entries` the entry that `raftwal recover`
 * writes, and apply it.  Each partition then skips the offsets that the old
 * cluster may have assigned until start_ms.
 */
int stream_backup_skip_offsets(struct stream_backup *, uint64_t start_ms);
/* Then add the entry after which the first leader widens this gap. */
int stream_backup_mark_unstarted(struct stream_backup *);
/* Write the current state as a snapshot file.  Return 0 or -errno. */
int stream_backup_snapshot(struct stream_backup *, struct disk *);

/* Read a whole group.  Unless `info` is NULL, describe the group in it. */
int stream_backup_verify(struct tool_input *, struct snap_sum *, json_t *info);
/*
 * Append a snapshot of the state after entry 1 to a buffer.  Return 0 or
 * -errno.
 */
int stream_backup_first_state(
    const struct record *, struct mp_buf *, struct snap_sum *);

#endif
