/*
 * backup_writer.h - write the entries of a backup (backup_format.h).
 *
 * An int result is 0, or an exit status after the error was printed.
 */
#ifndef RAFTSNAP_IO_BACKUP_WRITER_H
#define RAFTSNAP_IO_BACKUP_WRITER_H

#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftsnap/io/output.h"
#include "raftsnap/io/read_source.h"
#include "raftwal/snapshot/backup_format.h"
#include "raftwal/snapshot/snapshot.h"

struct backup_writer {
	struct tool_output *out;
	uint64_t time_s;
	struct mp_buf list; /* text of the last entry, see backup_note() */
};

/* Write an entry with its content. */
int backup_write_entry(
    struct backup_writer *, const struct backup_entry *, const struct mp_buf *);
/*
 * Copy a snapshot to in->copy, and verify it.  `use` can read the state
 * meanwhile, and set in->omits.  Return 0 or -errno; the copy then has no
 * footer.
 */
int backup_copy_snapshot(struct tool_input *, snap_use use, void *ctx,
    struct snap_sum *, struct errtext *);
/* Write an entry with such a copy.  in->total must be known. */
int backup_write_snapshot(struct backup_writer *, const struct backup_entry *,
    struct tool_input *, snap_use use, void *ctx, struct snap_sum *);
/* Write the entry "complete", and the end of the file. */
int backup_write_end(struct backup_writer *);

#endif
