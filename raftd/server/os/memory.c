/*
 * memory.c - find how much memory this process can use.
 */
#include "raftd/server/os/memory.h"

#include <limits.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>

#include "raftd/server/os/control_group.h"

static uint64_t
get_machine_memory(const char *root)
{
	char path[PATH_MAX], line[256];
	unsigned long long kb = 0;
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s/proc/meminfo", root);
	f = fopen(path, "re");
	if (f == NULL)
		return 0;
	while (fgets(line, sizeof(line), f) != NULL)
		if (sscanf(line, "MemTotal: %llu kB", &kb) == 1)
			break;
	(void)fclose(f);
	return (uint64_t)kb * 1024;
}

static uint64_t
read_memory_limit(const char *dir)
{
	return cgroup_min(cgroup_read(dir, "memory.limit_in_bytes"),
	    cgroup_min(cgroup_read(dir, "memory.max"),
		cgroup_read(dir, "memory.high")));
}

/* Return a limit of getrlimit(2), or 0 if it is not set. */
static uint64_t
get_process_limit(int resource)
{
	struct rlimit r;

	if (getrlimit(resource, &r) < 0 || r.rlim_cur == RLIM_INFINITY)
		return 0;
	return r.rlim_cur;
}

uint64_t
memory_limit_below(const char *root)
{
	return cgroup_min(get_machine_memory(root),
	    cgroup_limit(root, "memory", read_memory_limit));
}

uint64_t
memory_limit(void)
{
	uint64_t limit = memory_limit_below("");
	struct sysinfo machine_is;

	/* Also use sysinfo(2), because the systemd setting ProcSubset= can hide
	 * /proc/meminfo from a service, see systemd.exec(5). */
	if (sysinfo(&machine_is) == 0)
		limit = cgroup_min(
		    limit, (uint64_t)machine_is.totalram * machine_is.mem_unit);
	/* Since Linux 4.7, RLIMIT_DATA also limits private mappings. */
	limit = cgroup_min(limit, get_process_limit(RLIMIT_DATA));
	return cgroup_min(limit, get_process_limit(RLIMIT_AS));
}
