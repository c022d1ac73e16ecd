/*
 * version.h - release and commit from which this program was built.
 */
#ifndef RAFTCTL_LIB_PROGRAM_VERSION_H
#define RAFTCTL_LIB_PROGRAM_VERSION_H

/*
 * The release and the commit, for example "1.13.0+6f8e929".  The suffix
 * "-dirty" means that files differed from the commit.  If the commit is
 * unknown, the text contains only the release.
 */
extern const char raftkit_version[];

#endif
