/*
 * save_stream.h - copy a stream group from a running server to a backup.
 *
 * The entries come from one server at a time, which need not be the leader.
 * The server keeps its log while raftsnap repeats the method backup.hold:
 * raftrpc(5).  If a step fails, another server repeats it, because all servers
 * have the same committed entries.  Their bases differ, however.  raftsnap
 * therefore applies the entries, and checks that the last state needs none
 * before the base.  If the group has a higher feature level than this program,
 * raftsnap copies the entries without applying them.  The steps of a backup are
 * described in stream_cut.h.
 *
 * An int result is 0, or an exit status after the error was printed.
 */
#ifndef RAFTSNAP_SAVE_SAVE_STREAM_H
#define RAFTSNAP_SAVE_SAVE_STREAM_H

#include "raftsnap/io/backup_writer.h"
#include "raftsnap/io/server_snapshot.h"
#include "raftsnap/save/stream_cut.h"

struct stream_source;

/*
 * Choose a server at --endpoints, and make it keep the log.  TOOL_USAGE means
 * that the group does not exist.
 */
int stream_source_open(uint32_t group, struct stream_source **);
void stream_source_close(struct stream_source *);
/* Step 1.  Without this call, all entries count as written after the mark. */
int stream_source_mark(struct stream_source *);
/* Step 3: choose the last entry. */
int stream_source_limit(struct stream_source *);
/* Make the server keep the log.  A failure shows when the log is read. */
void stream_source_hold(struct stream_source *);
/* Write all entries of the group to the backup.  `group` has its name. */
int stream_source_save(struct stream_source *, const struct stream_cut *,
    struct backup_writer *, const struct backup_entry *group);

#endif
