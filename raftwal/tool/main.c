/*
 * main.c - the program raftwal: inspect, check and repair logs.
 */
#include "raftctl/lib/program/standard_streams.h"
#include "raftwal/tool/waltool.h"

int
main(int argc, char **argv)
{
	streams_init();
	return tool_main(argc, argv);
}
