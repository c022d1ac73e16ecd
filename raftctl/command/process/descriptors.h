/*
 * descriptors.h - close the descriptors that a forked process has inherited.
 * Another program may be waiting for a pipe or a socket to close.
 */
#ifndef RAFTCTL_COMMAND_PROCESS_DESCRIPTORS_H
#define RAFTCTL_COMMAND_PROCESS_DESCRIPTORS_H

#include <stddef.h>

/* Close all descriptors except those in `keep`. */
void descriptors_close_others(const int *keep, size_t count);
/* Do the same, but also keep those that a command would inherit. */
void descriptors_close_private(const int *keep, size_t count);

#endif
