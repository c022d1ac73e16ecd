/*
 * version.c - release and commit from which this program was built.
 *
 * The Makefile passes the commit only to this file, so that no other file needs
 * recompiling after a commit.
 */
#include "raftctl/lib/program/version.h"

#ifndef RAFTKIT_COMMIT
#define RAFTKIT_COMMIT ""
#endif

const char raftkit_version[] = RAFTKIT_VERSION RAFTKIT_COMMIT;
