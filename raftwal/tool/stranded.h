/*
 * stranded.h - read intact entries that follow damage in the log of a stream
 * group.
 *
 * A repair appends the peer's entries from the damage onwards, which replaces
 * all later entries.  If a snapshot covers some of those, no leader sends them
 * again, although they hold records.  The repair must therefore append them,
 * too.  The snapshot proves that they are committed, and has their terms.
 */
#ifndef RAFTWAL_TOOL_STRANDED_H
#define RAFTWAL_TOOL_STRANDED_H

#include "raftctl/lib/wire/mp.h"
#include "raftwal/repair/repair.h"

/*
 * Read consecutive entries from wal/ into the buffer, beginning with `from`,
 * and describe them.  Return 0, -ENOENT if entry `from` is not there or if no
 * snapshot covers it, or -errno.
 */
int stranded_read(struct disk *, uint64_t from, struct mp_buf *,
    struct repair_entries *, struct errtext *);

#endif
