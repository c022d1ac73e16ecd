/*
 * main.c - raftd, the consensus daemon: raftd(8).
 */
#include "raftctl/lib/program/large_pages.h"
#include "raftctl/lib/program/standard_streams.h"
#include "raftd/server/conf/load.h"
#include "raftd/server/start.h"

int
main(int argc, char **argv)
{
	static struct conf conf;
	int status;

	streams_init();
	heap_init(argv);
	status = conf_load(&conf, argc, argv);
	if (status < 0)
		status = server_run(&conf, argc, argv);
	return status;
}
