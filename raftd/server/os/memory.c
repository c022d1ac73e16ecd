/*
 * memory.c - find how much memory this process can use.
 */
#include "raftd/server/os/memory.h"

#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>

#define LIMIT_PATH_MAX 4096

static uint64_t
min_limit(uint64_t a, uint64_t b)
{
	return b != 0 && (a == 0 || b < a) ? b : a;
}

/*
 * Read a number from a file.  Return 0 if the file is missing or contains
 * "max".
 */
static uint64_t
read_number(const char *path)
{
	FILE *f = fopen(path, "re");
	unsigned long long n = 0;

	if (f == NULL)
		return 0;
	if (fscanf(f, "%llu", &n) != 1)
		n = 0;
	(void)fclose(f);
	return n;
}

static uint64_t
get_machine_memory(const char *root)
{
	char path[LIMIT_PATH_MAX], line[256];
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

/*
 * Return the smallest limit of a control group and its parents.  The parents
 * matter because the limit of a parent also applies to its children.
 */
static uint64_t
get_group_limit(const char *root, const char *top, const char *group,
    const char *const *files)
{
	char dir[LIMIT_PATH_MAX / 2], path[LIMIT_PATH_MAX];
	uint64_t limit = 0;
	size_t base;
	char *slash;

	base =
	    (size_t)snprintf(dir, sizeof(dir), "%s/sys/fs/cgroup%s", root, top);
	if (base + strlen(group) >= sizeof(dir))
		return 0;
	memcpy(dir + base, group, strlen(group) + 1);
	do {
		for (int i = 0; files[i] != NULL; i++) {
			(void)snprintf(
			    path, sizeof(path), "%s/%s", dir, files[i]);
			limit = min_limit(limit, read_number(path));
		}
		slash = strrchr(dir + base, '/');
		if (slash != NULL)
			*slash = '\0';
	} while (slash != NULL);
	return limit;
}

/*
 * Return the smallest limit of this process's control groups.  They are listed
 * in /proc/self/cgroup, in lines such as "NUMBER:CONTROLLERS:/GROUP".  With
 * cgroup v2, CONTROLLERS is empty.
 */
static uint64_t
get_cgroup_limit(const char *root)
{
	static const char *const two[] = {"memory.max", "memory.high", NULL};
	static const char *const one[] = {"memory.limit_in_bytes", NULL};
	char path[LIMIT_PATH_MAX], line[LIMIT_PATH_MAX];
	uint64_t limit = 0;
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s/proc/self/cgroup", root);
	f = fopen(path, "re");
	if (f == NULL)
		return 0;
	while (fgets(line, sizeof(line), f) != NULL) {
		char *names = strchr(line, ':'), *group;

		line[strcspn(line, "\n")] = '\0';
		if (names == NULL || (group = strchr(++names, ':')) == NULL)
			continue;
		*group++ = '\0';
		if (names[0] == '\0')
			limit = min_limit(
			    limit, get_group_limit(root, "", group, two));
		else if (strcmp(names, "memory") == 0)
			limit = min_limit(limit,
			    get_group_limit(root, "/memory", group, one));
	}
	(void)fclose(f);
	return limit;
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
	return min_limit(get_machine_memory(root), get_cgroup_limit(root));
}

uint64_t
memory_limit(void)
{
	uint64_t limit = memory_limit_below("");
	struct sysinfo machine_is;

	/* Also use sysinfo(2), because the systemd setting ProcSubset= can hide
	 * /proc/meminfo from a service, see systemd.exec(5). */
	if (sysinfo(&machine_is) == 0)
		limit = min_limit(
		    limit, (uint64_t)machine_is.totalram * machine_is.mem_unit);
	/* Since Linux 4.7, RLIMIT_DATA also limits private mappings. */
	limit = min_limit(limit, get_process_limit(RLIMIT_DATA));
	return min_limit(limit, get_process_limit(RLIMIT_AS));
}
