/*
 * usage.c - read the traffic of the machine, and the processor time.
 */
#include "raftd/server/os/usage.h"

#include <errno.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "raftd/server/os/control_group.h"

int
usage_read_traffic(const char *root, uint64_t *received, uint64_t *sent)
{
	char path[PATH_MAX], line[512];
	unsigned long long in, out;
	FILE *f;

	/* The systemd setting ProcSubset= can hide /proc/net. */
	(void)snprintf(path, sizeof(path), "%s/proc/self/net/dev", root);
	if ((f = fopen(path, "re")) == NULL)
		return -errno;
	*received = *sent = 0;
	/* A name is followed by eight counters for each direction. */
	while (fgets(line, sizeof(line), f) != NULL) {
		if (sscanf(line, "%*[^:]:%llu %*u %*u %*u %*u %*u %*u %*u %llu",
			&in, &out) != 2)
			continue;
		*received += in;
		*sent += out;
	}
	(void)fclose(f);
	return 0;
}

uint64_t
usage_cpu_ns(pid_t pid)
{
	struct timespec t;
	clockid_t clock;

	if (clock_getcpuclockid(pid, &clock) != 0 ||
	    clock_gettime(clock, &t) < 0)
		return 0;
	return (uint64_t)t.tv_sec * 1000000000 + (uint64_t)t.tv_nsec;
}

static uint64_t
read_quota(const char *dir)
{
	uint64_t quota = cgroup_read(dir, "cpu.max", 0), period;

	if (quota != 0) {
		period = cgroup_read(dir, "cpu.max", 1);
	} else {
		quota = cgroup_read(dir, "cpu.cfs_quota_us", 0);
		period = cgroup_read(dir, "cpu.cfs_period_us", 0);
	}
	return period != 0 ? quota * 1000 / period : 0;
}

uint64_t
usage_millicores(const char *root)
{
	cpu_set_t set;
	const long cores = sched_getaffinity(0, sizeof(set), &set) == 0
			       ? CPU_COUNT(&set)
			       : sysconf(_SC_NPROCESSORS_ONLN);

	return cgroup_min(cores > 0 ? (uint64_t)cores * 1000 : 0,
	    cgroup_limit(root, "cpu", read_quota));
}
