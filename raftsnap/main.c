/*
 * main.c - the program raftsnap: inspect and copy snapshots, and start a
 * cluster from a snapshot.
 */
#include "raftctl/lib/program/large_pages.h"
#include "raftctl/lib/program/standard_streams.h"
#include "raftsnap/snaptool.h"

int
main(int argc, char **argv)
{
	streams_init();
	/* Set up the heap as raftd does, because a restored state needs as much
	 * memory here as in raftd. */
	heap_init(argv);
	return snaptool_main(argc, argv);
}
