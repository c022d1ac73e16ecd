/*
 * earlier_state.h - reconstruct the state of a server at an earlier moment:
 * load the newest snapshot before that moment, and replay the log from there
 * (raftwal/archive/archive_view.h).
 */
#ifndef RAFTSNAP_STATE_EARLIER_STATE_H
#define RAFTSNAP_STATE_EARLIER_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/state/state.h"
#include "raftwal/file/disk.h"

/*
 * Parse a moment: "10m" (ago), "@1700000000.5", "2026-12-20T07:00:00Z",
 * "rev:5", "index:7" or "before:KEY".  The time zone can also be written as
 * +01:00; without a zone, the date is in local time.  The moment borrows the
 * key.  Return -EINVAL if the moment is invalid, or -ERANGE if it is in the
 * future.
 */
int earlier_state_parse(const char *, uint64_t now_ms, struct moment *);

/*
 * Reconstruct the state of a group from a data directory.  This also works
 * while a server is using the directory.
 *
 * On success, the caller must release `s`.  Even on success, the error text may
 * contain a warning: the time is ambiguous, or entries that are not known to be
 * committed were omitted or included.
 *
 * MOMENT_END and MOMENT_BEFORE include such entries, as a recovery does.  A
 * server notes a commit only after the write was acknowledged, so a crash
 * leaves acknowledged writes among them.
 *
 * Return -ENOENT if the log ends before the moment, or no longer reaches back
 * to it.  Return -EBADMSG if necessary data is damaged.  For MOMENT_END and
 * MOMENT_BEFORE, return -EBUSY if a server kept replacing the files.
 */
int earlier_state_load(struct disk *, uint32_t group, const struct moment *,
    struct state *s, struct errtext *);

/* Return true if the log is intact, and has no entry after `index`. */
bool earlier_state_is_last(struct disk *, uint32_t group, uint64_t index);

#endif
