/*
 * memory.c - find how much memory this process can use.
 */
#include "raftd/server/os/memory.h"

#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>

#include "raftctl/lib/base/text/text_file.h"
#include "raftd/server/os/control_group.h"

static uint64_t
get_machine_memory(const char *root)
{
	char text[256];
	const char *field =
	    strstr(text_peek(text, sizeof(text), "%s/proc/meminfo", root),
		"MemTotal:");

	return field == NULL
		   ? 0
		   : strtoull(strchr(field, ':') + 1, NULL, 10) * 1024;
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
