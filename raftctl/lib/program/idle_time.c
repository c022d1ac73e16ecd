/*
 * idle_time.c - find the times at which a process can return its memory.
 */
#include "raftctl/lib/program/idle_time.h"

#include <stdio.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/text_file.h"

bool
idle_end_period(struct idle_period *p, uint64_t now_ns)
{
	const struct idle_period start = *p;

	*p = (struct idle_period){now_ns, clock_ns(CLOCK_PROCESS_CPUTIME_ID)};
	return start.now_ns != 0 &&
	       p->cpu_ns - start.cpu_ns < (now_ns - start.now_ns) / 10;
}

size_t
idle_resident_bytes(void)
{
	size_t pages, shared;
	char text[128];

	if (sscanf(text_peek(text, sizeof(text), "/proc/self/statm"),
		"%*u %zu %zu", &pages, &shared) != 2)
		return 0;
	return (pages - shared) * (size_t)getpagesize();
}
