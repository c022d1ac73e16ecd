/*
 * list_kept_files.h - list the files that can have deleted data, and that no
 * cleaning removes: those in quarantine/ and in archives.
 *
 * The disk of an archive can hang, so a thread makes the list.  A request gets
 * the last complete list with its age, and starts the next one.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CHILDREN_LIST_KEPT_FILES_H
#define RAFTD_SERVER_CHILDREN_LIST_KEPT_FILES_H

#include "raftctl/lib/placement/plan.h"
#include "raftctl/lib/wire/mp.h"

/*
 * Append the value of the key "kept" of the method "directories".  The plan
 * names the stream groups, whose archives are part of their logs.
 */
void kept_files_put(const char *dir, const struct plan *, struct mp_buf *);

#endif
