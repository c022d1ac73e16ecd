/*
 * stranded.h - collect the entries that a repair must append so that it hides
 * no record of a stream group.
 *
 * An appended entry replaces all later entries, also for the search of a reader
 * (stream_log.h).  But the intact entries after the damage hold records, and no
 * leader sends them again if the state includes them.  A repair must therefore
 * append all entries up to the last of them, or none.  The state has their
 * terms.
 *
 * The entries are collected in memory, so that the loss of the peer cannot
 * interrupt the append.  They are no larger than wal/ was.
 */
#ifndef RAFTWAL_TOOL_STRANDED_H
#define RAFTWAL_TOOL_STRANDED_H

#include "raftctl/lib/wire/mp.h"
#include "raftwal/repair/repair.h"

/*
 * Implements repair_options.collect, and stores the records in the buffer.  The
 * disk must be the plain directory, not an archive view.
 */
int stranded_collect(struct disk *, const struct repair_options *,
    uint64_t from, struct mp_buf *, struct repair_entries *, struct errtext *);

#endif
