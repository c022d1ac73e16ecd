/*
 * restore.h - the command restore.
 */
#ifndef RAFTSNAP_RESTORE_RESTORE_H
#define RAFTSNAP_RESTORE_RESTORE_H

#include "raftsnap/io/read_source.h"
#include "raftsnap/restore/regroup.h"

int snapcmd_restore(int argc, char **argv);
/*
 * Do all steps of a restore, but create no directory.  Run the callback for
 * each group that the input may lack.  If it is NULL, any group may be missing.
 * Return an exit status.
 */
int restore_dry_run(struct tool_input *, regroup_lost_cb *);

#endif
