/*
 * lease_client.c - connect a command that keeps a lease alive to the cluster.
 */
#include "raftctl/command/process/lease_client.h"

#include "raftctl/cli/home_cluster.h"
#include "raftctl/lib/client/tasks/lease_times.h"

int
lease_client_open(struct cli *cli, struct event_base *base, uint64_t ttl_ms,
    bool seeks_leader, struct client_set **set, struct client **client)
{
	struct client_config config = {.endpoints = cli->endpoints,
	    .group = cli->group,
	    .finds_replicas = true,
	    .traceparent = cli->traceparent,
	    .connect_ms = lease_stall_ms(ttl_ms),
	    .stall_ms = lease_stall_ms(ttl_ms),
	    .seeks_leader = seeks_leader,
	    .delay = cli_link_delay()};
	struct errtext et = {""};
	int r;

	if (config.endpoints == NULL || config.endpoints[0] == '\0')
		return cli_fail(cli, WIRE_USAGE,
		    "no server given: use --endpoints or set RAFT_ENDPOINTS");
	home_require();
	cli_guard_cluster(cli, &config);
	r = client_set_new(base, &config, set, &et);
	if (r < 0)
		return cli_fail(cli, cli_client_status(r), "%s",
		    et.text[0] != '\0' ? et.text : strerror(-r));
	*client = client_new(*set, 0);
	return *client == NULL ? cli_fail(cli, WIRE_BUG, "out of memory") : -1;
}
