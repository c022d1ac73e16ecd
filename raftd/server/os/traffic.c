/*
 * traffic.c - count the bytes on the connections to clients and to peers.
 */
#include "raftd/server/os/traffic.h"

#include "raftd/server/os/fdpass.h"

/* Neither a loaded nor an idle group should often wake the first process. */
#define REPORT_NS 200000000
#define REPORT_BYTES 4096

static struct host_traffic total;
static uint64_t reported_ns, last_placed;

void
traffic_add(uint64_t sent, uint64_t received)
{
	total.sent += sent;
	total.received += received;
}

struct host_traffic
traffic_total(void)
{
	return total;
}

void
traffic_report(int channel, uint64_t placed, uint64_t now_ns)
{
	total.sent += placed - last_placed;
	last_placed = placed;
	if (now_ns < reported_ns + REPORT_NS ||
	    total.sent + total.received < REPORT_BYTES)
		return;
	reported_ns = now_ns;
	(void)fdpass_send(channel, FDPASS_TRAFFIC, -1, &total, sizeof(total));
	total = (struct host_traffic){0};
}
