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
 * A first pass only checks that all entries are available.  The second pass
 * reads them again, and appends them.  If it fails, undo_append.h removes them.
 */
#ifndef RAFTWAL_TOOL_REPLICA_STRANDED_H
#define RAFTWAL_TOOL_REPLICA_STRANDED_H

#include "raftwal/repair/repair.h"

/*
 * Implements repair_options.collect.  The disk must be the plain directory, not
 * an archive view.
 */
int stranded_collect(struct disk *, const struct repair_options *,
    uint64_t from, const struct repair_sink *, struct repair_entries *,
    struct errtext *);

#endif
