/*
 * traffic.h - count the bytes on the connections to clients and to peers.
 *
 * The other groups of a server pass their counts to the first process, which
 * needs the sum for judge_server.h.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_OS_TRAFFIC_H
#define RAFTD_SERVER_OS_TRAFFIC_H

#include <stdint.h>

#include "raftd/host/host.h"

void traffic_add(uint64_t sent, uint64_t received);
struct host_traffic traffic_total(void);
/*
 * Pass the new counts to the first process from time to time, see fdpass.h.
 * `placed` is the total of the bytes that were sent through shared_reads.h.
 */
void traffic_report(int channel, uint64_t placed, uint64_t now_ns);

#endif
