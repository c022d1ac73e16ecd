/*
 * idle_time.c - find the times at which a process can return its memory.
 */
#include "raftctl/lib/program/idle_time.h"

#include <stdio.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"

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
	FILE *f = fopen("/proc/self/statm", "re");
	size_t pages = 0, shared = 0;

	if (f == NULL)
		return 0;
	if (fscanf(f, "%*u %zu %zu", &pages, &shared) != 2)
		pages = 0;
	(void)fclose(f);
	return (pages - shared) * (size_t)getpagesize();
}
