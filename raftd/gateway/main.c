/*
 * main.c - raftd-gateway, which raftd starts for HTTP and etcd clients.
 */
#include <signal.h>

#include "raftctl/lib/program/standard_streams.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/startup.h"
#include "raftd/gateway_common/os/os_process.h"

int
main(void)
{
	struct gateway g = {.input_bytes = 0};

	streams_init();
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGXFSZ, SIG_IGN);
	/* Ignore SIGUSR1: the signal is meant for raftd, but may be sent to all
	 * processes of the service. */
	(void)signal(SIGUSR1, SIG_IGN);
	return os_process_run(&g.process, &gateway_service);
}
