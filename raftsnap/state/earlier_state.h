/*
 * earlier_state.h - reconstruct the state of a server at an earlier moment:
 * load the newest snapshot before that moment, and replay the log from there
 * (raftwal/archive/archive_view.h).
 */
#ifndef RAFTSNAP_STATE_EARLIER_STATE_H
#define RAFTSNAP_STATE_EARLIER_STATE_H

#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/state/state.h"
#include "raftwal/file/disk.h"

/*
 * Parse a moment: "10m" (ago), "@1700000000.5", "2026-12-20T07:00:00Z", "rev:5"
 * or "index:7".  The time zone can also be written as +01:00; without a zone,
 * the date is in local time.  Return -EINVAL if the moment is invalid, or
 * -ERANGE if it is in the future.
 */
int earlier_state_parse(const char *, uint64_t now_ms, struct moment *);

/*
 * Reconstruct the state of a group from a data directory.  This also works
 * while a server is using the directory.
 *
 * On success, the caller must release `s`.  Even on success, the error text may
 * contain a warning: the time is ambiguous, or entries were omitted because
 * they are not known to be committed.
 *
 * Return -ENOENT if the log ends before the moment, or no longer reaches back
 * to it.  Return -EBADMSG if necessary data is damaged.
 */
int earlier_state_load(struct disk *, uint32_t group, const struct moment *,
    struct state *s, struct errtext *);

#endif
