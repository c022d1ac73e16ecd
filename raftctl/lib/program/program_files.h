/*
 * program_files.h - find files that belong to this program.
 */
#ifndef RAFTCTL_LIB_PROGRAM_PROGRAM_FILES_H
#define RAFTCTL_LIB_PROGRAM_PROGRAM_FILES_H

#include <limits.h>
#include <stdbool.h>

/*
 * Find another raftkit program.  Look in the directory of this program, then in
 * bin/ of the source tree.  If the program is not found, copy `name` to `path`
 * and return false.  execvp(3) then searches PATH for the name.
 */
bool self_program(const char *name, char path[PATH_MAX]);
/* Get the path of a file in lib/raftkit.  Return false if it does not exist. */
bool self_library(const char *name, char path[PATH_MAX]);

#endif
