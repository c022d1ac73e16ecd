/*
 * import.h - the command import.
 */
#ifndef RAFTSNAP_IMPORT_H
#define RAFTSNAP_IMPORT_H

int snapcmd_import(int argc, char **argv);

#endif
