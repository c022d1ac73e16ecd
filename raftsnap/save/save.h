/*
 * save.h - the command save, and a function that writes a file atomically.
 */
#ifndef RAFTSNAP_SAVE_SAVE_H
#define RAFTSNAP_SAVE_SAVE_H

#include "raftsnap/io/output.h"

int snapcmd_save(int argc, char **argv);

/* A callback that writes the content of a file and returns an exit status. */
typedef int (*save_fill)(void *ctx, struct tool_output *);
/* Write a file atomically.  Return an exit status. */
int snaptool_save(const char *to, save_fill, void *ctx);

#endif
