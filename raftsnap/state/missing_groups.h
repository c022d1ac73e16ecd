/*
 * missing_groups.h - check that an input has all groups of its cluster.
 *
 * Group 1 lists the other groups.  An input may lack a listed group if the user
 * has asked for a part, or if the group was removed during the backup.
 */
#ifndef RAFTSNAP_STATE_MISSING_GROUPS_H
#define RAFTSNAP_STATE_MISSING_GROUPS_H

#include <stdint.h>

#include "raftsnap/io/read_source.h"
#include "raftsnap/state/state.h"

/*
 * Check an input that was read to its end.  `first` is its first group, and
 * `found` has the numbers of the others.  Return 0, or an exit status after the
 * error was printed.
 */
int missing_groups_check(const struct tool_input *, const struct state *first,
    const uint32_t *found, unsigned count);

#endif
