/*
 * restore.h - the command restore.
 */
#ifndef RAFTSNAP_RESTORE_RESTORE_H
#define RAFTSNAP_RESTORE_RESTORE_H

int snapcmd_restore(int argc, char **argv);

#endif
