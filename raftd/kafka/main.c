/*
 * main.c - raftd-kafka, which raftd starts to serve Kafka clients.
 */
#include <malloc.h>
#include <signal.h>
#include <unistd.h>

#include "raftctl/lib/program/standard_streams.h"
#include "raftctl/lib/wire/shared_reads.h"
#include "raftd/gateway_common/os/os_process.h"
#include "raftd/kafka/kafka.h"

/* malloc keeps freed blocks up to this size, and twice as much in total */
#define HEAP_KEEP (8 << 20)

int
main(void)
{
	struct kafka k = {.input_bytes = 0};
	int status;

	streams_init();
	k.shared_reads = shared_reads_open(SHARED_READS_FD, false);
	if (k.shared_reads != NULL)
		(void)close(SHARED_READS_FD);
	/*
	 * A Fetch of many partitions allocates and frees megabytes.  Keep them,
	 * because the kernel would have to clear them again for each request.
	 */
	(void)mallopt(M_MMAP_THRESHOLD, HEAP_KEEP);
	(void)mallopt(M_TRIM_THRESHOLD, 2 * HEAP_KEEP);
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN);
	/*
	 * Ignore SIGUSR1: if it is sent to all processes of the service, it is
	 * meant for raftd.
	 */
	(void)signal(SIGUSR1, SIG_IGN);
	status = os_process_run(&k.process, &kafka_service);
	shared_reads_close(k.shared_reads);
	return status;
}
