/*
 * main.c - faults: inject faults into a test cluster, and end them.
 */
#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#include "faults/fault_commands.h"
#include "raftctl/lib/program/output/flush_output.h"
#include "raftctl/lib/program/standard_streams.h"

int
main(int argc, char **argv)
{
	int status, error;

	streams_init();
	status = faults_main(argc, argv);
	/* Check for write errors, because a truncated scenario looks like a
	 * complete one. */
	error = flush_output();
	if (error == 0)
		return status;
	(void)fprintf(stderr, "faults: cannot write: %s\n", strerror(-error));
	return status == 0 ? EX_IOERR : status;
}
