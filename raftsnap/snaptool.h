/*
 * snaptool.h - the program raftsnap(8).
 */
#ifndef RAFTSNAP_SNAPTOOL_H
#define RAFTSNAP_SNAPTOOL_H

/* Run the program, and return its exit status. */
int snaptool_main(int argc, char **argv);

#endif
