/*
 * module.h - load raftkit's own libraries when they are needed.  Linking them
 * into the programs would slow down startup.
 */
#ifndef RAFTCTL_LIB_PROGRAM_MODULE_H
#define RAFTCTL_LIB_PROGRAM_MODULE_H

#include "raftctl/lib/base/errtext.h"

/*
 * Load the library `file` from lib/raftkit, and return the address of its
 * symbol `name`.  The library stays loaded.  Return NULL after an error, with
 * the reason in et.
 */
const void *module_load(const char *file, const char *name, struct errtext *et);

#endif
