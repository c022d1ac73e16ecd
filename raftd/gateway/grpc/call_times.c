/*
 * call_times.c - latency histograms of calls, for the page /metrics.
 */
#include "raftd/gateway/grpc/call_times.h"

#include "raftctl/lib/base/time_units.h"

const uint32_t calls_bound_ms[CALLS_BOUNDS] = {
    5, 10, 25, 50, 100, 250, 500, 1000, 2500, 5000, 10000};

void
calls_add_time(struct calls_time *t, uint64_t ns)
{
	size_t i = 0;

	while (i < CALLS_BOUNDS && ns > calls_bound_ms[i] * MS_NS)
		i++;
	t->bucket[i]++;
	t->sum_ns += ns;
}
