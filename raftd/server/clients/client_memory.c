/*
 * client_memory.c - return the memory of past clients to the kernel.
 */
#include "raftd/server/clients/client_memory.h"

#include "raftctl/lib/base/heap_trim.h"
#include "raftctl/lib/program/idle_time.h"
#include "raftd/server/clients/connections/connection.h"

#define CONNECTION_BYTES 5000 /* measured, with a user and a watch */

/* Like the heap, these belong to the process. */
static struct idle_period period;
static size_t peak; /* bytes since the heap was trimmed */

void
client_memory_tick(const struct service *s)
{
	const size_t bytes = (size_t)s->open * CONNECTION_BYTES +
			     s->output_bytes + s->input_bytes;

	if (bytes > peak)
		peak = bytes;
	if (s->turn_ns - period.now_ns < IDLE_PERIOD_NS ||
	    !idle_end_period(&period, s->turn_ns))
		return;
	/* A large heap takes long to trim, which must be worth the time. */
	if (peak - bytes >= HEAP_TRIM_MIN &&
	    peak - bytes >= idle_resident_bytes() / 4) {
		heap_trim();
		peak = bytes;
	}
}
