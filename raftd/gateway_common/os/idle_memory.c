/*
 * idle_memory.c - free the buffers of idle connections, and return free memory
 * to the kernel.
 */
#include "raftd/gateway_common/os/idle_memory.h"

#include <malloc.h>

#include "raftctl/lib/base/heap_trim.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"

static void
release_buffers(struct process *d, uint64_t since_ns)
{
	struct caller *caller;
	struct conn *c;

	LIST_FOREACH (caller, &d->callers, link)
		if (caller->handle != NULL)
			client_release_buffers(caller->handle, since_ns);
	TAILQ_FOREACH (c, &d->conns, link)
		if (c->active_ns < since_ns && !c->is_dirty &&
		    conn_output_len(c) == 0)
			mp_buf_release(&c->out);
}

/*
 * Return the resident bytes that are not allocated.  Only changes of the result
 * matter, because allocated pages need not be resident.
 */
static int64_t
measure_unused(void)
{
	const struct mallinfo2 heap = mallinfo2();

	return (int64_t)idle_resident_bytes() -
	       (int64_t)(heap.uordblks + heap.hblkhd);
}

static void
period_cb(void *ctx)
{
	struct idle_memory *m = ctx;
	int64_t unused;

	release_buffers(m->timer.process, m->period.now_ns);
	if (!idle_end_period(&m->period, process_now(m->timer.process)))
		return;
	unused = measure_unused();
	if (unused >= m->least_unused + HEAP_TRIM_MIN) {
		heap_trim();
		m->least_unused = measure_unused();
	} else if (unused < m->least_unused) {
		m->least_unused = unused;
	}
}

bool
idle_memory_start(struct idle_memory *m, struct process *d)
{
	*m = (struct idle_memory){};
	timer_init(&m->timer, d, period_cb, m);
	period_cb(m);
	return timer_repeat(&m->timer, IDLE_PERIOD_NS);
}

void
idle_memory_stop(struct idle_memory *m)
{
	timer_stop(&m->timer);
}
