/*
 * save_groups.h - save several groups in one file.
 */
#ifndef RAFTSNAP_SAVE_SAVE_GROUPS_H
#define RAFTSNAP_SAVE_SAVE_GROUPS_H

#include "raftsnap/io/output.h"
#include "raftwal/snapshot/snapshot.h"

/*
 * Save all key-value groups at --endpoints, and with --streams also the stream
 * groups.  Return an exit status.
 */
int backup_save(struct tool_output *);
/* Warn if a snapshot has a higher revision than a restore assumes. */
void backup_check_revision(const struct snap_meta *);

#endif
