/*
 * descendants.h - the descendants of a process, in any process group or
 * session.
 */
#ifndef RAFTCTL_COMMAND_PROCESS_DESCENDANTS_H
#define RAFTCTL_COMMAND_PROCESS_DESCENDANTS_H

#include <sys/types.h>

/*
 * Send a signal to all descendants of the process `root`, but not to `root`
 * itself.  A process that is forked during the call may be missed, so repeat
 * the call until there are no more descendants.  Processes of other users, such
 * as those that sudo(8) starts, do not get the signal.  Neither does the
 * process group `spared_group`, unless it is 0.
 */
void descendants_signal(pid_t root, pid_t spared_group, int sig);

#endif
