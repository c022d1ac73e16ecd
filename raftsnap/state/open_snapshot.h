/*
 * open_snapshot.h - open a source of snapshots.
 */
#ifndef RAFTSNAP_STATE_OPEN_SNAPSHOT_H
#define RAFTSNAP_STATE_OPEN_SNAPSHOT_H

#include "raftsnap/io/read_source.h"
#include "raftsnap/state/state.h"

/*
 * Open a source.  `name` is a file, "-", s3://BUCKET/KEY, or a data directory.
 * From a data directory, the newest valid snapshot is used, and without
 * --newest also the log after it.  If `name` is NULL, the source is
 * set by --dir (and --at) or by --endpoints.  Return 0, or an exit status after
 * the error was printed.
 */
int snaptool_open(const char *name, struct tool_input *);
/*
 * Like snaptool_open(), but do not select a group of a backup unless --group is
 * set.  The caller can then read all groups with backup_walk().
 */
int snaptool_open_whole(const char *name, struct tool_input *);
/* Return true if an operand names a directory. */
bool snaptool_is_dir(const char *name);
/* Open a group of a data directory.  NULL selects the directory's own group. */
int snaptool_open_dir(struct tool_input *, const char *dir, const char *group);
/* Open the source `name` and call state_read(). */
int state_load(const char *name, struct state *);

#endif
