/*
 * main.c - raftd-kafka, which raftd starts to serve Kafka clients.
 */
#include <signal.h>

#include "raftctl/lib/program/standard_streams.h"
#include "raftd/gateway_common/os/os_process.h"
#include "raftd/kafka/kafka.h"

int
main(void)
{
	struct kafka k = {.input_bytes = 0};

	streams_init();
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN);
	/*
	 * Ignore SIGUSR1: if it is sent to all processes of the service, it is
	 * meant for raftd.
	 */
	(void)signal(SIGUSR1, SIG_IGN);
	return os_process_run(&k.process, &kafka_service);
}
